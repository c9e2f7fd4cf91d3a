/** Starts a listener on every address and socket that the configuration names. */
import type { Socket } from 'node:net'
import type { ClientConnections } from '../../net/client-connections.ts'
import { alsoOnIpv6Loopback, includesIpv6Loopback } from '../../net/ipv6-loopback.ts'
import { listenerRemedy } from '../../net/listener-remedy.ts'
import { listenerPort, type PortRule } from '../../domain/namespace.ts'
import type { Shutdown } from '../../base/shutdown.ts'
import type { AgentConfig } from '../../config/config.ts'
import type { Tools } from '../../ports/tools.ts'
import type { RouteTable } from '../routing/route-table.ts'
import { withIpv6Loopback } from './http-rules.ts'
import type { ListenAddress } from './listen-address.ts'
import { startListener, type Listener, type ListenerParts, type ListenerSettings } from './listener.ts'
import type { LeaseSource } from './threads/leases.ts'
import type { HttpThreads, PoolParts, PoolSettings } from './threads/pool.ts'
import { suggestThreads } from './threads/suggestion.ts'
import type { TlsFrontParts } from './tls-front.ts'
import { loadUiFiles } from './ui-files.ts'

/** The default is larger than any registration. Only a higher limit on value sizes raises it. */
const defaultBodyBytesMax = 4 * 1_048_576

interface Parts extends Pick<ListenerParts, 'handler' | 'audit'>, Pick<Tools, 'clock' | 'log' | 'metrics'> {
  readonly routes: RouteTable
  readonly tls: TlsFrontParts['source']
  /** All listeners count towards the same limit. */
  readonly clients: ClientConnections
  /** Undefined if HTTP threads must not cache responses. */
  readonly leases: LeaseSource | undefined
}

type Settings = Pick<
  AgentConfig,
  'server' | 'clientHosts' | 'httpsHosts' | 'ports' | 'http' | 'limits' | 'ui' | 'acl' | 'namespaceListeners'
>

type Place = ListenAddress & Pick<ListenerSettings, 'tls' | 'offersHttp2'> & { readonly listener?: PortRule }

export async function startListeners(parts: Parts, config: Settings, shutdown: Shutdown): Promise<void> {
  const { handler, routes, audit, log, clients } = parts
  const { clientHosts, httpsHosts, ports, http, limits } = config
  const ui = config.ui ? await loadUiFiles({ path: http.uiPath, folder: http.uiFolder, log }) : undefined
  const bodyLimits = {
    bodyBytesMax: Math.max(limits.kvValueBytesMax, defaultBodyBytesMax),
    ordinaryBodyBytesMax: limits.requestBodyBytesMax,
  }
  const tls = { source: parts.tls, handshakeMs: limits.httpsHandshakeMs, log: log.child({ area: 'tls' }) }
  // Threads count and hand over connections with one request at a time.
  const offersHttp2 = http.isHttp2Enabled && !(config.server && http.threads > 0)
  const places: readonly Place[] = [
    ...clientHosts.map((host) => ({ host, port: ports.http })),
    ...httpsHosts.map((host) => ({ host, port: ports.https, tls, offersHttp2 })),
    ...http.sockets.map((file) => ({ file, rights: http.socketRights })),
    ...config.namespaceListeners
      .filter(({ protocol }) => protocol !== 'dns')
      .map(({ namespace, protocol, host, port }) => ({
        host,
        port,
        listener: listenerPort(namespace),
        remedy: listenerRemedy({ namespace, host, port }),
        ...(protocol === 'https' && { tls, offersHttp2 }),
      })),
  ]
  const addresses = places.filter((place) => 'host' in place)
  const writersFrom = addresses.some(includesIpv6Loopback)
    ? withIpv6Loopback(http.writersFrom)
    : http.writersFrom
  const rules = { ...http, writersFrom, defaultPolicy: config.acl.defaultPolicy }
  const listeners: Listener[] = []
  const threadSettings = {
    count: http.threads,
    ui,
    listener: { ...bodyLimits, rules },
    handshakeMs: tls.handshakeMs,
  }
  const threads = config.server ? await startThreads(parts, threadSettings, shutdown) : undefined
  // Stop all listeners together, because a client that one of them has disconnected would reconnect to another.
  shutdown.push(async () => {
    await Promise.all([threads, ...listeners].map(async (each) => each?.stop()))
  })
  const open = async ({ listener, ...place }: Place): Promise<void> => {
    // Node.js can only move TCP sockets to another thread. Those of namespaces stay too: a thread's cache cannot
    // tell listeners apart, and would give prod's answer to dev.
    const handOver =
      threads && 'host' in place && !listener
        ? (socket: Socket) => threads.handOver(socket, 'tls' in place)
        : undefined
    const own: typeof handler = listener ? (request) => handler({ ...request, listener }) : handler
    const settings = { ...place, ...bodyLimits, rules, clients, handOver }
    listeners.push(await startListener({ handler: own, routes, audit, ...(ui && { ui }) }, settings))
  }
  for (const place of places) await open(place)
  await alsoOnIpv6Loopback(addresses, open, log)
}

async function startThreads(
  parts: PoolParts,
  settings: PoolSettings,
  shutdown: Shutdown,
): Promise<HttpThreads | undefined> {
  if (settings.count > 0) return (await import('./threads/pool.ts')).HttpThreads.start(parts, settings)
  shutdown.push(suggestThreads(parts))
  return undefined
}
