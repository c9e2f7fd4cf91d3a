import { createSocket, type Socket } from 'node:dgram'
import { createServer, type AddressInfo, type Server } from 'node:net'
import { formatAddress, type Address } from '../../base/address.ts'
import { failure } from '../../base/failure.ts'

export interface Sockets {
  readonly udp: Socket
  /** A packet that cannot be sent counts as lost, which the protocol tolerates. */
  readonly send: (to: Address, bytes: Buffer) => void
  /**
   * The local address of our TCP connections, so that they match our
   * packets. Undefined if we listen on all addresses.
   */
  readonly source: string | undefined
  readonly tcp: Server
  readonly port: number
}

/** Packets wait in this buffer while the event loop is busy. */
const receiveBufferBytesMax = 2 * 1_024 * 1_024
const receiveBufferBytesMin = 64 * 1_024
/** With port 0, the system chooses a free TCP port, but the same UDP port may be in use. */
const freePortAttempts = 10

/** Opens both sockets on the same port. The error contains address and port. */
export async function openSockets(wanted: Address): Promise<Sockets> {
  for (let attempt = 1; ; attempt++) {
    const tcp = await listen(wanted)
    const { port } = tcp.address() as AddressInfo
    try {
      const udp = await bind({ host: wanted.host, port })
      const source = ['0.0.0.0', '::'].includes(wanted.host) ? undefined : wanted.host
      return { tcp, port, udp, send: senderOf(udp, familyOf(wanted.host)), source }
    } catch (error) {
      tcp.close()
      if (wanted.port !== 0 || attempt === freePortAttempts) throw error
    }
  }
}

function listen({ host, port }: Address): Promise<Server> {
  // A peer may close its side after the request, but must still receive the answer.
  const server = createServer({ allowHalfOpen: true })
  return new Promise((resolve, reject) => {
    server.once('error', (error) => reject(cannotListen('TCP', { host, port }, error)))
    server.listen({ host, port }, () => {
      server.removeAllListeners('error')
      resolve(server)
    })
  })
}

function bind({ host, port }: Address): Promise<Socket> {
  const family = familyOf(host)
  const socket = createSocket({
    type: family === 6 ? 'udp6' : 'udp4',
    // Only IP addresses are passed here, so skip the lookup.
    lookup: (address, _options, found) => found(null, address, family),
  })
  return new Promise((resolve, reject) => {
    socket.once('error', (error) => {
      socket.close()
      reject(cannotListen('UDP', { host, port }, error))
    })
    socket.bind({ address: host, port }, () => {
      socket.removeAllListeners('error')
      enlargeReceiveBuffer(socket)
      resolve(socket)
    })
  })
}

const familyOf = (host: string): 4 | 6 => (host.includes(':') ? 6 : 4)

function senderOf(udp: Socket, family: 4 | 6): Sockets['send'] {
  const sent = (): void => {}
  return ({ host, port }, bytes) => {
    // A forged message may contain port 0. Node throws if a packet is sent there.
    if (port === 0) return
    // A dual-stack socket needs IPv4 addresses in their IPv6 form.
    udp.send(bytes, port, family === 6 && familyOf(host) === 4 ? `::ffff:${host}` : host, sent)
  }
}

/** Some systems refuse sizes above their limit, others reduce them. */
function enlargeReceiveBuffer(socket: Socket): void {
  for (let bytes = receiveBufferBytesMax; bytes >= receiveBufferBytesMin; bytes /= 2) {
    try {
      return socket.setRecvBufferSize(bytes)
    } catch {
      // Try half the size.
    }
  }
}

function cannotListen(protocol: string, address: Address, error: NodeJS.ErrnoException): Error {
  const reasons: Record<string, string> = {
    EADDRINUSE: 'the port is in use; stop the other process or choose another port',
    EADDRNOTAVAIL: 'this machine has no such address',
    EACCES: 'this process is not allowed to use that port',
  }
  const reason = reasons[error.code ?? ''] ?? error.message
  return failure('gossip.cannot-listen', { protocol, address: formatAddress(address), reason })
}
