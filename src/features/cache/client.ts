/** Assembles the cache of a client agent. */
import { join } from 'node:path'
import { defaultNamespace } from '../../domain/namespace.ts'
import type { RouteTable } from '../../api/routing/route-table.ts'
import type { AgentConfig } from '../../config/config.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import type { DirectoryLayer } from '../../dns/directory/directory.ts'
import type { AgentTokens } from '../../ports/agent-tokens.ts'
import type { ApiHandler } from '../../ports/request.ts'
import type { Layer } from '../../ports/route.ts'
import { aclSettings } from '../acl/settings.ts'
import type { AgentBasics, FeatureOnAgent } from '../feature.ts'
import { Cache } from './client/cache.ts'
import { cachedDirectory } from './client/directory.ts'
import { Offer } from './client/offer.ts'
import { OwnNode } from './client/own/own-node.ts'
import { Pins } from './client/pins.ts'
import { CachedReads, type ReadParts } from './client/reads.ts'
import { Saver } from './client/saver.ts'
import { cacheConditions, cacheStats, measureCache } from './client/status.ts'
import { cacheSettings } from './settings.ts'

interface CachePorts extends Pick<ReadParts, 'onEmpty'> {
  readonly classify: RouteTable['classify']
  /** Sends a request of the cache itself to any server of the datacenter. */
  readonly ask: ApiHandler
  /** Undefined if ACLs are disabled. */
  readonly tokens: AgentTokens | undefined
  /** Undefined in `default`. `share` is the fraction of the configured size that this cache may use. */
  readonly inside?:
    | { readonly namespace: string; readonly share: () => number; readonly root: ClientCache }
    | undefined
}

export interface ClientCache extends FeatureOnAgent {
  /** Serves the HTTP reads that accept cached data. */
  readonly layer: Layer
  readonly directory: DirectoryLayer
  readonly ownNode: OwnNode
  /** Drops everything, when the agent has moved to another cluster. */
  readonly forget: () => void
  stop(options?: { readonly removesFile: boolean }): Promise<void>
}

export async function openCache(agent: AgentBasics, ports: CachePorts): Promise<ClientCache> {
  const current = { config: agent.config }
  const { config, conditions } = agent
  const { clock, random, metrics } = agent.tools
  const { ask, tokens, classify, inside, onEmpty } = ports
  const { datacenter, nodeName, dataDir } = config
  const acl = settingsOf(config, aclSettings)
  const log = agent.tools.log.child({ area: 'cache' })
  const settings = () => settingsOf(current.config, cacheSettings)
  const bytesMax = (): number => Math.ceil(settings().bytesMax * (inside?.share() ?? 1))
  const wallNowMs = Date.now
  const offer = new Offer(clock, () => configuredAgeMsMax(current.config))
  const cache = new Cache({ ask, clock, random, log, wallNowMs, acl, bytesMax, offer })
  const scope = `${datacenter} ${acl.enabled ? 'with' : 'without'} access control`
  const saver = dataDir
    ? new Saver({ cache, file: join(dataDir, 'cache.jsonl'), scope, clock, wallNowMs, log })
    : undefined
  await saver?.start()

  const secret = (): string => tokens?.get('dns') ?? ''
  const secrets = (): readonly string[] => [tokens?.get('default') ?? '', secret()]
  for (const each of secrets()) cache.unlock(each)
  const hasPins = (inside?.namespace ?? defaultNamespace) === config.defaultNamespace
  const pins = new Pins({ cache, clock, patterns: () => (hasPins ? settings().services : []), secrets })
  pins.update()
  const ownSecrets = (): readonly string[] => [tokens?.get('agent') ?? '', secret()]
  const ownNode = new OwnNode({
    cache,
    clock,
    datacenter,
    nodeName,
    classify,
    secrets: ownSecrets,
    dnsSecret: secret,
    inDefault: inside?.root.ownNode,
  })
  const readParts = { ...agent.tools, cache, offer, ownNode, datacenter, bytesMax, log, onEmpty }
  const status = { cache, clock, bytesMax }
  measureCache(status, metrics)
  conditions.add(() => [...cacheConditions(status), ...(saver?.conditions() ?? [])])
  return {
    ownNode,
    forget() {
      cache.clear()
      pins.update()
    },
    start: ({ local }) => ownNode.start(local),
    layer: (forward) => new CachedReads({ ...readParts, defaults: config.queries, forward }).handle,
    directory: (remote, viewer) =>
      cachedDirectory({ cache, clock, remote, viewer, secret, ownNode, settings: () => current.config.dns }),
    reconfigure(next) {
      current.config = next
      pins.update()
    },
    stats: () => ({ [inside ? `cache/${inside.namespace}` : 'cache']: cacheStats(status) }),
    async stop({ removesFile } = { removesFile: false }) {
      pins.stop()
      await saver?.stop()
      cache.stop()
      if (removesFile) await saver?.remove()
    },
  }
}

/** The smallest age at which a setting keeps the cache from answering. */
export function configuredAgeMsMax(config: AgentConfig): number {
  const { enabled, cacheMs } = settingsOf(config, aclSettings)
  const { allowStale, maxStaleMs } = config.dns
  const { discoveryMaxStaleMs } = config.queries
  return Math.min(
    enabled ? cacheMs : Infinity,
    allowStale ? maxStaleMs : Infinity,
    discoveryMaxStaleMs > 0 ? discoveryMaxStaleMs : Infinity,
  )
}
