/** A TCP service to put behind proxies, and its callers. */
import { once } from 'node:events'
import { connect, createServer, type NetConnectOpts, type Server, type Socket } from 'node:net'

/** Greets with its name and a colon, then echoes until the caller has ended its side. */
export class EchoService {
  /** Connections so far. */
  reached = 0
  readonly sockets = new Set<Socket>()
  readonly #server: Server

  constructor(name: string) {
    this.#server = createServer({ allowHalfOpen: true }, (socket) => {
      this.reached++
      this.sockets.add(socket)
      socket.on('error', () => {}).on('close', () => this.sockets.delete(socket))
      socket.write(`${name}:`)
      socket.pipe(socket)
    })
  }

  async listen(address: NetConnectOpts): Promise<this> {
    await once(this.#server.listen(address), 'listening')
    return this
  }

  close(): void {
    this.#server.close()
    for (const socket of this.sockets) socket.destroy()
  }
}

/** Sends the text, ends its side, and resolves with all that arrives. A connection that fails adds `!` and the code. */
export function exchange(socket: Socket, text = 'hello'): Promise<string> {
  let received = ''
  socket.on('data', (chunk) => (received += String(chunk)))
  socket.on('error', ({ code }: NodeJS.ErrnoException) => (received += `!${code}`))
  socket.end(text)
  return closed(socket).then(() => received)
}

export const call = (address: NetConnectOpts, text?: string): Promise<string> =>
  exchange(connect(address), text)

export function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => (socket.closed ? resolve() : socket.once('close', () => resolve())))
}

/** Resolves with a connection that the service has greeted. */
export async function openCall(address: NetConnectOpts): Promise<Socket> {
  const socket = connect(address).on('error', () => {})
  const isGreeted = await Promise.race([once(socket, 'data'), closed(socket)])
  if (!isGreeted) throw new Error('the connection was closed without a greeting')
  return socket
}
