/** Assembles the cache of a client agent. */
import { join } from 'node:path'
import type { AgentConfig } from '../../config/config.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import { aclSettings } from '../acl/settings.ts'
import type { AgentBasics, ClientPorts, FeatureOnAgent, FeatureOnClient } from '../feature.ts'
import { Cache } from './client/cache.ts'
import { cachedDirectory } from './client/directory.ts'
import { OwnNode } from './client/own/own-node.ts'
import { Pins } from './client/pins.ts'
import { CachedReads } from './client/reads.ts'
import { Saver } from './client/saver.ts'
import { cacheConditions, cacheStats, measureCache } from './client/status.ts'
import { cacheSettings } from './settings.ts'

/** What changes after the start. */
interface Current {
  config: AgentConfig
}

interface Running extends FeatureOnClient {
  readonly ownNode: OwnNode
  reconfigure(): void
  stats(): Readonly<Record<string, string>>
}

export function openCache(agent: AgentBasics): FeatureOnAgent {
  const current: Current = { config: agent.config }
  let running: Running | undefined
  return {
    onClient: async (ports) => (running = await startCache(agent, ports, current)),
    start: ({ local }) => running?.ownNode.start(local) ?? (() => {}),
    reconfigure(config) {
      current.config = config
      running?.reconfigure()
    },
    stats: () => (running ? { cache: running.stats() } : {}),
  }
}

async function startCache(agent: AgentBasics, ports: ClientPorts, current: Current): Promise<Running> {
  const { config, conditions } = agent
  const { clock, random, metrics } = agent.tools
  const { ask, tokens, classify } = ports
  const { datacenter, nodeName, dataDir } = config
  const acl = settingsOf(config, aclSettings)
  const log = agent.tools.log.child({ area: 'cache' })
  const settings = () => settingsOf(current.config, cacheSettings)
  const bytesMax = (): number => settings().bytesMax
  const wallNowMs = Date.now
  const cache = new Cache({ ask, clock, random, log, wallNowMs, acl, bytesMax })
  const scope = `${datacenter} ${acl.enabled ? 'with' : 'without'} access control`
  const saver = dataDir
    ? new Saver({ cache, file: join(dataDir, 'cache.jsonl'), scope, clock, wallNowMs, log })
    : undefined
  await saver?.start()

  const secret = (): string => tokens?.get('dns') ?? ''
  const secrets = (): readonly string[] => [tokens?.get('default') ?? '', secret()]
  for (const each of secrets()) cache.unlock(each)
  const pins = new Pins({ cache, clock, patterns: () => settings().services, secrets })
  pins.update()
  const ownSecrets = (): readonly string[] => [tokens?.get('agent') ?? '', secret()]
  const ownNode = new OwnNode({ cache, clock, datacenter, nodeName, classify, secrets: ownSecrets })
  const readParts = {
    cache,
    ownNode,
    datacenter,
    defaults: config.queries,
    bytesMax,
    clock,
    random,
    log,
    metrics,
  }
  const status = { cache, clock, bytesMax }
  measureCache(status, metrics)
  conditions.add(() => [...cacheConditions(status), ...(saver?.conditions() ?? [])])
  return {
    ownNode,
    beforeForwarder: (forward) => new CachedReads({ ...readParts, forward }).handle,
    directory: (remote, viewer) =>
      cachedDirectory({ cache, clock, remote, viewer, secret, ownNode, settings: () => current.config.dns }),
    reconfigure: pins.update,
    stats: () => cacheStats(status),
    async stop() {
      pins.stop()
      await saver?.stop()
      cache.stop()
    },
  }
}
