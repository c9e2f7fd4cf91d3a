/** Starts the agent's host-level work: local services and checks, its network coordinate, and events. */
import type { Listeners } from '../base/listeners.ts'
import { definitionsIn } from '../config/definitions.ts'
import type { Shutdown } from '../base/shutdown.ts'
import { currentBoot } from '../system/boot.ts'
import type { AgentConfig } from '../config/config.ts'
import type { GossipPool } from '../gossip/index.ts'
import type { AgentTokens } from '../ports/agent-tokens.ts'
import type { EventFeed } from '../ports/events.ts'
import type { OwnServer } from '../ports/own-server.ts'
import type { ApiHandler } from '../ports/request.ts'
import type { Tools } from '../ports/tools.ts'
import type { LocalServices } from './local/local-services.ts'
import { openLocalAgent } from './local/open.ts'
import { CoordinateReporter } from './membership/coordinate-reports.ts'
import { onSyncRequest } from './membership/sync-requests.ts'
import { taggedAddressesOf } from './membership/tagged-addresses.ts'
import { followEvents, onNewLeader } from './membership/user-events.ts'
import { executeOrder } from './programs/remote-exec.ts'
import { measureEvents } from './telemetry/members.ts'
import type { Certificates } from './tls/certificates.ts'

export interface HostParts {
  readonly config: AgentConfig
  readonly nodeId: string
  readonly processSecret: string
  readonly tools: Tools
  readonly certificates: Pick<Certificates, 'forChecks'>
  readonly pool: GossipPool
  /** Sends requests to the registry, with the agent's token. */
  readonly catalog: ApiHandler
  /** Undefined if ACLs are disabled. */
  readonly tokens: AgentTokens | undefined
  /** Undefined on a client agent. */
  readonly server: Pick<OwnServer, 'onNewLeader'> | undefined
  /** Gets all other namespaces in which the leader has this node. */
  readonly onListedIn?: (namespaces: readonly string[]) => void
  /** Notified when the agent has moved to another cluster. */
  readonly moves: Pick<Listeners, 'add'>
  readonly onSyncRequestIn?: (namespace: string) => void
}

export interface Host {
  readonly local: LocalServices
  readonly events: EventFeed
}

export function startHost(local: LocalServices, parts: HostParts, shutdown: Shutdown): Host {
  const { config, pool, catalog } = parts
  const { clock, random, log } = parts.tools
  local.start()
  shutdown.push(() => local.stop())
  // The first listeners receive all events since the pool was opened, if they are added in one turn of the event loop.
  const coordinates = new CoordinateReporter({ pool, catalog, clock, random, log })
  syncWithNewServers(local, parts, () => coordinates.reportAgain())
  const events = receiveEvents(local, parts)
  if (config.coordinates) shutdown.push(coordinates.start())
  return { local, events }
}

/** `inside` is undefined for `default`. */
export function openLocal(
  parts: HostParts,
  inside?: { readonly namespace: string; readonly host: LocalServices; readonly isStart: boolean },
): Promise<LocalServices> {
  const { config, nodeId, processSecret, pool, catalog, tokens, onListedIn } = parts
  const hostChecks = inside && (() => inside.host.registrations.hostChecks())
  const clusterSize = (): number => pool.size()
  const ownTls = parts.certificates.forChecks
  return openLocalAgent(
    {
      ...parts.tools,
      wallNowMs: Date.now,
      boot: currentBoot(),
      catalog,
      clusterSize,
      ownTls,
      tokens,
      hostChecks,
      isOutsideDefault: inside !== undefined,
      isStart: inside?.isStart ?? true,
      onListedIn,
    },
    {
      ...config,
      definitions: definitionsIn(config.definitions, inside?.namespace),
      nodeId,
      processSecret,
      address: config.advertiseHost,
      taggedAddresses: taggedAddressesOf(config),
    },
  )
}

/**
 * Compares the catalog entries of this node again when there is a new leader or server, or the leader requests it.
 * `onDoubt` runs if there is a new leader, or the catalog may have lost this node.
 */
function syncWithNewServers(
  local: LocalServices,
  { pool, server, onSyncRequestIn }: HostParts,
  onDoubt: () => void,
): void {
  server?.onNewLeader(() => local.syncSoon())
  onNewLeader(pool, (hasNewState) => {
    onDoubt()
    local.syncSoon({ isPrecaution: !hasNewState })
  })
  onSyncRequest(pool, (namespace) => {
    if (namespace !== undefined) return onSyncRequestIn?.(namespace)
    onDoubt()
    local.syncOnRequest()
  })
  pool.onEvent(({ kind, member }) => {
    if (!server && kind === 'join' && member.tags['role'] === 'consul') local.syncSoon({ isPrecaution: true })
  })
}

/** Commands in events only run if the configuration allows it. */
function receiveEvents(local: LocalServices, { config, tools, pool, catalog, moves }: HostParts): EventFeed {
  const { clock, log, metrics } = tools
  measureEvents(metrics, pool)
  const execution = { api: catalog, nodeName: config.nodeName, clock, log: log.child({ area: 'exec' }) }
  const execute = (order: Buffer): void => void executeOrder(order, execution)
  return followEvents({ pool, local, log, moves, execute: config.remoteExec ? execute : undefined })
}
