/** DNS over TCP: each message follows its length, and a connection carries many messages. */
import { createServer, type Socket } from 'node:net'
import { formatAddress, type Address } from '../../base/address.ts'
import { failure } from '../../base/failure.ts'
import { descriptors, lacksDescriptor } from '../../system/files/descriptors.ts'
import { TurnQueue } from '../../base/steps.ts'
import { questionBytesMax, uint16 } from '../answer/message.ts'
import { ordinaryRemedy, type ServingParts } from './udp.ts'

export const tcpLimits = {
  connections: 1_024,
  /** Idle connections are closed after this time. */
  idleMs: 10_000,
  /** Queries of one connection that wait for servers. No more are read until some of them are answered. */
  waiting: 64,
  /** Queries of one connection that are answered in a row. Then others have their turn. */
  inRow: 16,
} as const

/** Resolves with a function that stops the server. */
export async function serveTcp(
  { responder, log, remedy = ordinaryRemedy }: ServingParts,
  { host, port }: Address,
): Promise<() => Promise<void>> {
  const sockets = new Set<Socket>()
  const turns = new TurnQueue()
  const server = createServer({ noDelay: true, allowHalfOpen: true }, (socket) => {
    // The only way for DNS to reject a connection is to close it. Resolvers then try their next server.
    if (!descriptors.admit(socket, 'dns')) return void socket.destroy()
    sockets.add(socket)
    socket.on('close', () => sockets.delete(socket))
    new Connection(socket, responder, turns).begin()
  })
  server.maxConnections = tcpLimits.connections
  await new Promise<void>((resolve, reject) => {
    server.once('error', (error) => {
      const reason = `cannot answer DNS on ${formatAddress({ host, port })} (TCP): ${error.message}; ${remedy}`
      reject(failure('agent.cannot-start', { reason }))
    })
    server.listen(port, host, resolve)
  })
  server.on('error', (error) => {
    if (lacksDescriptor(error)) descriptors.noteRefusal()
    else log.warn('could not accept a DNS connection', { error: error.message })
  })
  return () => {
    for (const socket of sockets) socket.destroy()
    return new Promise((resolve) => server.close(() => resolve()))
  }
}

class Connection {
  readonly #socket: Socket
  readonly #responder: ServingParts['responder']
  readonly #turns: TurnQueue
  #received: Buffer = Buffer.alloc(0)
  #waiting = 0
  #isQueued = false

  constructor(socket: Socket, responder: ServingParts['responder'], turns: TurnQueue) {
    this.#turns = turns
    this.#socket = socket
    this.#responder = responder
  }

  begin(): void {
    const socket = this.#socket
    socket.setTimeout(tcpLimits.idleMs, () => socket.destroy())
    // A client that disconnects needs no answer. `close` follows.
    socket.on('error', () => socket.destroy())
    socket.on('drain', () => this.#process())
    // The client has sent all of its queries, but may still read.
    socket.on('end', () => this.#process())
    socket.on('data', (chunk: Buffer) => {
      this.#received = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk])
      this.#process()
    })
  }

  /**
   * Answers complete messages, unless the client does not read its replies or too many queries are waiting.
   */
  #process(): void {
    const socket = this.#socket
    if (this.#isQueued || socket.destroyed) return
    for (let answered = 0; this.#received.length >= 2; answered++) {
      if (answered === tcpLimits.inRow) return void this.#continueLater()
      if (socket.writableNeedDrain || this.#waiting >= tcpLimits.waiting) {
        socket.pause()
        return
      }
      const length = uint16(this.#received, 0)
      if (length > questionBytesMax) {
        socket.destroy()
        return
      }
      if (this.#received.length < 2 + length) break
      const packet = this.#received.subarray(2, 2 + length)
      this.#received = this.#received.subarray(2 + length)
      this.#answer(packet)
    }
    if (socket.readableEnded && this.#waiting === 0) socket.end()
    else socket.resume()
  }

  async #continueLater(): Promise<void> {
    this.#isQueued = true
    this.#socket.pause()
    await this.#turns.wait()
    this.#isQueued = false
    this.#process()
  }

  #answer(packet: Buffer): void {
    const reply = this.#responder.answer(packet, true, this.#socket.remoteAddress)
    if (reply === 'later') void this.#answerLater(packet)
    else if (reply) this.#send(reply)
  }

  async #answerLater(packet: Buffer): Promise<void> {
    this.#waiting++
    const reply = await this.#responder.answerLater(packet, true, this.#socket.remoteAddress)
    this.#waiting--
    if (this.#socket.destroyed) return
    this.#send(reply)
    this.#process()
  }

  #send(reply: Buffer): void {
    const message = Buffer.allocUnsafe(2 + reply.length)
    message.writeUInt16BE(reply.length)
    reply.copy(message, 2)
    this.#socket.write(message)
  }
}
