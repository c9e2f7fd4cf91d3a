/** Starts a listener on every address and socket that the configuration names. */
import type { Logger } from '../../base/logger.ts'
import { ClientConnections } from '../../base/net/client-connections.ts'
import type { Shutdown } from '../../base/shutdown.ts'
import type { AgentConfig } from '../../config/config.ts'
import { startListener, type ListenerParts } from './listener.ts'
import type { TlsFrontParts } from './tls-front.ts'
import { loadUiFiles } from './ui-files.ts'

/** Larger than any registration. Only larger values increase it. */
const usualBodyBytesMax = 4 * 1_048_576

interface Parts extends Pick<ListenerParts, 'handler' | 'routes' | 'audit'> {
  readonly tls: TlsFrontParts['source']
  /** The current limit, which all listeners share. */
  readonly connectionsPerClient: () => number
  readonly log: Logger
}

type Settings = Pick<AgentConfig, 'clientHosts' | 'httpsHosts' | 'ports' | 'http' | 'limits' | 'ui' | 'acl'>

export async function startListeners(parts: Parts, config: Settings, shutdown: Shutdown): Promise<void> {
  const { handler, routes, audit, log } = parts
  const { clientHosts, httpsHosts, ports, http, limits } = config
  const ui = config.ui && { ui: await loadUiFiles({ path: http.uiPath, folder: http.uiFolder }) }
  const bodyBytesMax = Math.max(limits.kvValueBytesMax, usualBodyBytesMax)
  const clients = new ClientConnections(parts.connectionsPerClient)
  const tls = { source: parts.tls, handshakeMs: limits.httpsHandshakeMs, log: log.child({ area: 'tls' }) }
  const rules = { ...http, defaultPolicy: config.acl.defaultPolicy }
  const places = [
    ...clientHosts.map((host) => ({ host, port: ports.http })),
    ...httpsHosts.map((host) => ({ host, port: ports.https, tls })),
    ...http.sockets.map((file) => ({ file, rights: http.socketRights })),
  ]
  for (const place of places) {
    const settings = { ...place, bodyBytesMax, rules, clients }
    const listener = await startListener({ handler, routes, audit, ...ui }, settings)
    shutdown.push(() => listener.stop())
  }
}
