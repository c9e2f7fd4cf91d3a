/** Opens the gRPC ports. The server behind them is loaded at the first connection. */
import { once } from 'node:events'
import { createServer, type Server, type Socket } from 'node:net'
import { clearSocketFile, setSocketPermissions } from '../../../api/http/socket-file.ts'
import { descriptors } from '../../../system/files/descriptors.ts'
import { formatAddress, type Address } from '../../../base/address.ts'
import { alsoOnIpv6Loopback } from '../../../net/ipv6-loopback.ts'
import type { AgentConfig } from '../../../config/config.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import { Refusals } from '../../../rpc/refusals.ts'
import type { AgentBasics, ServingPorts } from '../../feature.ts'
import type { XdsServer } from './server.ts'
import { exposureOf, xdsSettings, type GrpcPort } from './settings.ts'
import type { Proxies } from './status/open.ts'
import type { ProxyStatus } from './status/proxy-status.ts'
import { openTlsPort } from './tls-port.ts'

export interface XdsListeners {
  /** -1 for a port that is not open, so that no proxy is pointed at another process. */
  readonly ports: { readonly Plaintext: number; readonly TLS: number }
  streams(): readonly ProxyStatus[]
  stop(): void
}

const connectionsMax = 16_384

const cannotOpen =
  'cannot open a gRPC port, so Envoy gets NO configuration there; free it, or choose another with -grpc-port or -grpc-tls-port'

/** Never rejects: a port that cannot be opened must not take the agent's services down with it. */
export async function openListeners(
  agent: AgentBasics,
  ports: ServingPorts,
  proxies: () => Promise<Proxies>,
): Promise<XdsListeners> {
  const { config, tools } = agent
  const log = tools.log.child({ area: 'xds' })
  const { plain, secure } = settingsOf(config, xdsSettings)
  const refusals = new Refusals(log, 'the gRPC port')
  const listeners: Server[] = []
  const sockets = new Set<Socket>()
  let server: XdsServer | undefined
  let loading: Promise<XdsServer> | undefined

  const serve = (socket: Socket): void => {
    loading ??= Promise.all([import('./server.ts'), proxies()]).then(
      async ([{ startXds }, { roster }]) =>
        (server = await startXds({ ...agent, tools: { ...tools, log } }, ports, roster)),
    )
    loading
      .then((loaded) => loaded.take(socket))
      .catch((error: Error) => {
        log.error('cannot serve xDS', { error: error.message })
        socket.destroy()
      })
  }
  const accept = (socket: Socket, take: (socket: Socket) => void): void => {
    socket.on('error', () => {})
    if (sockets.size >= connectionsMax || !descriptors.admit(socket, 'http')) {
      refusals.add(socket.remoteAddress ?? '', 'too many connections are open')
      return void socket.destroy()
    }
    sockets.add(socket.on('close', () => sockets.delete(socket)))
    take(socket)
  }
  const open = async ({ port, hosts, files }: GrpcPort, take: (socket: Socket) => void): Promise<number> => {
    const before = listeners.length
    const addresses = hosts.map((host) => ({ host, port }))
    const add = async (endpoint: Address | string): Promise<void> => {
      const listener = createServer({ noDelay: true }, (socket) => accept(socket, take))
      await listen(listener, endpoint, config).catch((error: unknown) => {
        listener.close()
        throw error
      })
      listeners.push(listener.on('error', (error) => refusals.add('', error.message)))
    }
    for (const endpoint of [...addresses, ...files]) {
      const address = typeof endpoint === 'string' ? endpoint : formatAddress(endpoint)
      await add(endpoint).catch(({ message }: Error) => log.error(cannotOpen, { address, error: message }))
    }
    if (listeners.length > before) await alsoOnIpv6Loopback(addresses, add, log)
    return listeners.length > before ? port : -1
  }

  const tls = secure.port > 0 ? openTlsPort(ports.grpcTls, { refusals, serve }) : undefined
  const opened = { Plaintext: await open(plain, serve), TLS: tls ? await open(secure, tls) : -1 }
  for (const warning of exposureOf(config)) log.warn(warning)
  return {
    ports: opened,
    streams: () => server?.streams() ?? [],
    stop() {
      for (const listener of listeners) listener.close()
      for (const socket of sockets) socket.destroy()
      server?.stop()
    },
  }
}

async function listen(listener: Server, endpoint: Address | string, { http }: AgentConfig): Promise<void> {
  if (typeof endpoint === 'string') {
    if (http.sockets.includes(endpoint)) throw new Error('addresses.http has the same socket')
    clearSocketFile(endpoint)
  }
  await once(listener.listen(typeof endpoint === 'string' ? { path: endpoint } : endpoint), 'listening')
  if (typeof endpoint === 'string') setSocketPermissions(endpoint, http.socketRights)
}
