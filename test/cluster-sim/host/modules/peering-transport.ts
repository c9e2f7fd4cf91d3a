/** Replaces TLS and HTTP/2 between peers by frames of our own on a plain connection. A certificate must equal a root. */
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { CallStatus } from '../../../../src/features/peering/protocol/peer-error.ts'
import type {
  AcceptCall,
  CallTarget,
  OpenCall,
} from '../../../../src/features/peering/transport/transport.ts'

const kinds = { control: 0, data: 1, end: 2, ping: 3, pong: 4 } as const
const lingerMs = 2_000

interface Wire {
  readonly stream: Duplex
  control(message: object): void
  ping(): Promise<boolean>
  close(): void
}

function wireOn(socket: Socket, onControl: (message: never) => void): Wire {
  const send = (kind: number, body: Buffer = Buffer.alloc(0)): void => {
    const head = Buffer.of(kind, 0, 0, 0, 0)
    head.writeUInt32BE(body.length, 1)
    if (socket.writable) socket.write(Buffer.concat([head, body]))
  }
  const stream = new Duplex({
    read() {},
    write: (chunk: Buffer, _, done) => (send(kinds.data, chunk), done()),
    final: (done) => (send(kinds.end), done()),
  })
  const pings: ((isAnswered: boolean) => void)[] = []
  let rest = Buffer.alloc(0)
  socket.on('data', (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk])
    while (rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1)) {
      const [kind, body] = [rest[0], rest.subarray(5, 5 + rest.readUInt32BE(1))]
      rest = rest.subarray(5 + body.length)
      if (kind === kinds.control) onControl(JSON.parse(body.toString()) as never)
      else if (kind === kinds.ping) send(kinds.pong)
      else if (kind === kinds.pong) pings.shift()?.(true)
      else stream.push(kind === kinds.data ? body : null)
    }
  })
  socket.on('close', () => stream.push(null)).resume()
  socket.on('close', () => pings.splice(0).forEach((resolve) => resolve(false)))
  return {
    stream: stream.on('error', () => {}),
    control: (message) => send(kinds.control, Buffer.from(JSON.stringify(message))),
    ping: () => new Promise((resolve) => (pings.push(resolve), send(kinds.ping))),
    close() {
      socket.end()
      setTimeout(() => socket.destroy(), lingerMs)
    },
  }
}

export const openCall: OpenCall = (socket, target, signal) =>
  new Promise((resolve, reject) => {
    let status: CallStatus | undefined
    const wire = wireOn(socket, (message: { status?: CallStatus }) => {
      status = message.status
      resolve({ stream: wire.stream, status: () => status, close: wire.close })
    })
    socket.on('close', () => reject(new Error('the handshake has failed')))
    signal.addEventListener('abort', () => reject(signal.reason))
    wire.control(target)
  })

export const acceptCall: AcceptCall = (socket, handler) => {
  const wire = wireOn(socket, ({ serverName, roots, method }: CallTarget) => {
    if (!roots.includes(handler.identityOf(serverName)?.certificate ?? '')) return void socket.destroy()
    wire.control({})
    const close = (status: CallStatus): void => {
      wire.control({ status })
      wire.close()
    }
    handler.serve({
      stream: wire.stream,
      serverName,
      method,
      status: () => undefined,
      admit() {},
      ping: wire.ping,
      close,
    })
  })
}
