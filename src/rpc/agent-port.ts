/**
 * The port for other agents. Limits the number of connections, paces new ones, and closes those that send nothing.
 */
import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import type { Server as GrpcServer } from '@grpc/grpc-js'
import { formatAddress, parseAddress, type Address } from '../base/address.ts'
import { ClientConnections } from '../net/client-connections.ts'
import { failure } from '../base/failure.ts'
import { descriptors, shortageText } from '../system/files/descriptors.ts'
import type { Logger } from '../base/logger.ts'
import { plainServer } from '../net/tls/grpc.ts'
import type { Credentials } from './credentials.ts'
import { HandshakeQueue } from './handshake-queue.ts'
import { widenReceiveWindows } from './receive-window.ts'
import { Refusals } from './refusals.ts'
import { TlsGate } from './tls-gate.ts'

/** Serves connections with another protocol. */
export interface OtherProtocol {
  /** Whether a connection that begins with this byte may use it. */
  readonly isMeant: (firstByte: number) => boolean
  /** `start`: the first bytes. The socket is paused. */
  readonly take: (socket: Socket, start: Buffer) => void
}

export interface AgentPortParts {
  readonly grpc: GrpcServer
  /** Serves clients that request a certificate. Undefined if this agent issues none. */
  readonly newcomers?: GrpcServer | undefined
  /** For Consul agents. */
  readonly consul?: OtherProtocol | undefined
  readonly credentials: Credentials
  readonly limits: { readonly rpcConnectionsPerClient: number; readonly rpcHandshakeMs: number }
  readonly log: Logger
  /** The servers of this datacenter, by `host:port`. Connections from their hosts go before those of other agents. */
  readonly servers?: () => Iterable<{ readonly address: string }>
}

/** Length of the first message of every HTTP/2 client. */
const prefaceBytes = 24
/** The listen backlog. When it overflows, callers lose a second or more. The system may set a lower limit. */
const backlog = 4_096
/** How long a connection of another protocol counts as a handshake in progress. */
const otherHandshakeMs = 200

/** Returns a function that stops accepting connections. Rejects with `agent.cannot-start`. */
export async function openAgentPort(parts: AgentPortParts, address: Address): Promise<() => void> {
  const { grpc, newcomers, consul, credentials, limits, log } = parts
  const refusals = new Refusals(log, 'the server port')
  const refuse = (socket: Socket, reason: string): void => {
    refusals.add(socket.remoteAddress ?? '', reason)
    socket.destroy()
  }
  const handshakes = new HandshakeQueue((socket) => refuse(socket, tooManyNew))
  widenReceiveWindows()
  const admitTo = (server: GrpcServer) => server.createConnectionInjector(plainServer()).injectConnection
  const gate = new TlsGate({
    credentials,
    log,
    handshakes,
    handshakeMs: limits.rpcHandshakeMs,
    admit: admitTo(grpc),
    admitNewcomer: newcomers && admitTo(newcomers),
  })
  const take = (socket: Socket, start: Buffer): void => {
    if (!server.listening) socket.destroy()
    else if (consul?.isMeant(start[0] as number)) {
      handshakes.assumeFinished(socket, otherHandshakeMs)
      consul.take(socket, start)
    } else gate.take(socket, start)
  }
  const server = createServer({ noDelay: true }, acceptor(parts, { handshakes, refuse, take }))
  try {
    server.listen(address.port, address.host, backlog)
    await once(server, 'listening')
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const why = code === 'EADDRINUSE' ? 'it is in use, perhaps by another agent' : message
    const reason = `cannot listen on ${formatAddress(address)} for other servers: ${why}; see -server-port and -bind`
    throw failure('agent.cannot-start', { reason })
  }
  // Without a listener, a failed `accept` would crash the process.
  server.on('error', ({ message }) => refusals.add('', message))
  const stop = gate.start()
  return () => {
    stop()
    server.close()
  }
}

const tooManyNew = 'too many agents are connecting at once; it will try again'

interface Intake {
  readonly handshakes: HandshakeQueue
  readonly refuse: (socket: Socket, reason: string) => void
  /** `start`: the first bytes. The socket is paused. */
  readonly take: (socket: Socket, start: Buffer) => void
}

/** Applies the limits to a new connection, and queues it when it has sent something. */
function acceptor(
  { limits, servers = () => [] }: AgentPortParts,
  { handshakes, refuse, take }: Intake,
): (socket: Socket) => void {
  const { rpcConnectionsPerClient: most, rpcHandshakeMs } = limits
  const clients = new ClientConnections(() => most)
  return (socket) => {
    const client = socket.remoteAddress ?? ''
    if (!clients.begin(client)) {
      return refuse(socket, `it has reached limits.rpc_max_conns_per_client (${most})`)
    }
    let isQueued = false
    // 0 means no limit, as in Consul.
    const late =
      rpcHandshakeMs > 0 &&
      setTimeout(() => {
        if (isQueued) refuse(socket, tooManyNew)
        else if (socket.bytesRead < prefaceBytes) socket.destroy()
      }, rpcHandshakeMs)
    socket.on('close', () => {
      if (late) clearTimeout(late)
      clients.end(client)
    })
    const host = client.replace(/^::ffff:/, '')
    const isServer = [...servers()].some(({ address }) => parseAddress(address, 0)?.host === host)
    if (!descriptors.admit(socket, isServer ? 'server' : 'agent')) {
      return refuse(socket, shortageText(descriptors.limit))
    }
    socket.on('error', () => {})
    socket.once('data', (first: Buffer) => {
      socket.pause()
      isQueued = true
      const start = (): void => {
        isQueued = false
        take(socket, first)
      }
      handshakes.add({ socket, isServer, start })
    })
  }
}
