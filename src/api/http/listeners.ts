/** Starts a listener on every address and socket that the configuration names. */
import type { Socket } from 'node:net'
import type { ClientConnections } from '../../base/net/client-connections.ts'
import { listenerRemedy } from '../../base/net/listener-remedy.ts'
import { listenerPort } from '../../base/rules/namespace.ts'
import type { Shutdown } from '../../base/shutdown.ts'
import type { AgentConfig } from '../../config/config.ts'
import type { Tools } from '../../ports/tools.ts'
import type { RouteTable } from '../routing/route-table.ts'
import { startListener, type Listener, type ListenerParts } from './listener.ts'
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

export async function startListeners(parts: Parts, config: Settings, shutdown: Shutdown): Promise<void> {
  const { handler, routes, audit, log, clients } = parts
  const { clientHosts, httpsHosts, ports, http, limits } = config
  const ui = config.ui ? await loadUiFiles({ path: http.uiPath, folder: http.uiFolder, log }) : undefined
  const bodyLimits = {
    bodyBytesMax: Math.max(limits.kvValueBytesMax, defaultBodyBytesMax),
    ordinaryBodyBytesMax: limits.requestBodyBytesMax,
  }
  const tls = { source: parts.tls, handshakeMs: limits.httpsHandshakeMs, log: log.child({ area: 'tls' }) }
  const rules = { ...http, defaultPolicy: config.acl.defaultPolicy }
  // Threads count and hand over connections with one request at a time.
  const offersHttp2 = http.isHttp2Enabled && !(config.server && http.threads > 0)
  const places = [
    ...clientHosts.map((host) => ({ host, port: ports.http })),
    ...httpsHosts.map((host) => ({ host, port: ports.https, tls, offersHttp2 })),
    ...http.sockets.map((file) => ({ file, rights: http.socketRights })),
  ]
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
  for (const place of places) {
    // Node.js can only move TCP sockets to another thread.
    const handOver =
      threads && 'host' in place ? (socket: Socket) => threads.handOver(socket, 'tls' in place) : undefined
    const settings = { ...place, ...bodyLimits, rules, clients, handOver }
    listeners.push(await startListener({ handler, routes, audit, ...(ui && { ui }) }, settings))
  }
  // These stay on the main thread. A thread's cache cannot tell listeners apart, and would give prod's answer to dev.
  for (const { namespace, protocol, host, port } of config.namespaceListeners) {
    if (protocol === 'dns') continue
    const listener = listenerPort(namespace)
    const own: typeof handler = (request) => handler({ ...request, listener })
    const settings = {
      host,
      port,
      ...bodyLimits,
      rules,
      clients,
      ...(protocol === 'https' && { tls, offersHttp2 }),
    }
    const remedy = listenerRemedy({ namespace, host, port })
    listeners.push(
      await startListener({ handler: own, routes, audit, ...(ui && { ui }) }, { ...settings, remedy }),
    )
  }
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
