/** Assembles the cache of a client agent. */
import { join } from 'node:path'
import { taggedAddressesOf } from '../../agent/membership/tagged-addresses.ts'
import type { AgentConfig } from '../../config/config.ts'
import { settingsOf } from '../../config/feature-settings.ts'
import { aclSettings } from '../acl/settings.ts'
import type { AgentBasics, AgentPorts, ClientPorts, FeatureOnAgent, FeatureOnClient } from '../feature.ts'
import { Cache } from './client/cache.ts'
import { cachedDirectory } from './client/directory.ts'
import type { OwnRecords } from './client/own-records.ts'
import { Pins } from './client/pins.ts'
import { CachedReads } from './client/reads.ts'
import { Saver } from './client/saver.ts'
import { cacheConditions, cacheStats, measureCache } from './client/status.ts'
import { cacheSettings } from './settings.ts'

/** What changes after the start. */
interface Current {
  config: AgentConfig
  local: AgentPorts['local'] | undefined
}

interface Running extends FeatureOnClient {
  reconfigure(): void
  stats(): Readonly<Record<string, string>>
}

export function openCache(agent: AgentBasics): FeatureOnAgent {
  const current: Current = { config: agent.config, local: undefined }
  let running: Running | undefined
  return {
    onClient: async (ports) => (running = await startCache(agent, ports, current)),
    start({ local }) {
      current.local = local
      return () => {}
    },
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
  const { ask, tokens } = ports
  const { datacenter, dataDir } = config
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
  const readParts = { cache, datacenter, defaults: config.queries, bytesMax, clock, random, log, metrics }
  const status = { cache, clock, bytesMax }
  measureCache(status, metrics)
  conditions.add(() => [...cacheConditions(status), ...(saver?.conditions() ?? [])])
  const own = (): OwnRecords => ownRecords(current)
  return {
    beforeForwarder: (forward) => new CachedReads({ ...readParts, forward }).handle,
    directory: (remote, viewer) =>
      cachedDirectory({ cache, clock, remote, viewer, secret, own, settings: () => current.config.dns }),
    reconfigure: pins.update,
    stats: () => cacheStats(status),
    async stop() {
      pins.stop()
      await saver?.stop()
      cache.stop()
    },
  }
}

/** DNS starts after the local services. */
function ownRecords({ config, local }: Current): OwnRecords {
  const { nodeName: name, advertiseHost: address, nodeMeta: meta } = config
  const node = { name, address, taggedAddresses: taggedAddressesOf(config), meta }
  return { node, local: local as AgentPorts['local'] }
}
