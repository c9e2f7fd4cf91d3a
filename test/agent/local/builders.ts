import type { LocalServices } from '../../../src/agent/local/local-services.ts'
import type { LocalAgentParts } from '../../../src/agent/local/settings.ts'
import { openLocalAgent } from '../../../src/agent/local/open.ts'
import type { ChecksConfig } from '../../../src/config/checks.ts'
import type { Definitions } from '../../../src/config/definitions.ts'
import type { CheckAction, CheckDefinition } from '../../../src/ports/local-services.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { seededRandom } from '../../../src/base/random.ts'
import type { CheckData, ServiceData } from '../../../src/state/records.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { MemoryCatalog } from './memory-catalog.ts'

export function aService(id: string, changes: Partial<ServiceData> = {}): ServiceData {
  return {
    id,
    name: id,
    kind: '',
    tags: [],
    address: '',
    port: 80,
    taggedAddresses: undefined,
    meta: undefined,
    weights: { passing: 1, warning: 1 },
    enableTagOverride: false,
    ...changes,
  }
}

export function aCheck(id: string, changes: Partial<CheckData> = {}): CheckData {
  return {
    id,
    name: id,
    status: 'passing',
    notes: '',
    output: '',
    serviceId: '',
    type: 'ttl',
    interval: '',
    timeout: '',
    definition: {},
    ...changes,
  }
}

export const ttl = (ttlMs: number): CheckAction => ({ kind: 'ttl', ttlMs })

export function aDefinition(action: CheckAction, changes: Partial<CheckDefinition> = {}): CheckDefinition {
  return {
    id: '',
    name: '',
    notes: '',
    serviceId: '',
    status: 'critical',
    action,
    successBeforePassing: 0,
    failuresBeforeWarning: 0,
    failuresBeforeCritical: 0,
    outputBytesMax: 0,
    deregisterCriticalAfterMs: undefined,
    ...changes,
  }
}

export const usualChecks: ChecksConfig = {
  scripts: 'none',
  outputBytesMax: 4_096,
  outputsEveryMs: 300_000,
  discardOutput: false,
}

export const sidecarPorts = { min: 21_000, max: 21_002 }

export const nothingDefined: Definitions = { services: [], checks: [] }

export interface World {
  readonly clock: ManualClock
  readonly catalog: MemoryCatalog
  readonly agent: LocalServices
}

/** An agent that is not started yet, with a catalog and a clock of its own unless given. */
export async function aWorld(
  dataDir?: string,
  changes: Partial<LocalAgentParts> & {
    readonly memory?: MemoryCatalog
    readonly checks?: Partial<ChecksConfig>
    readonly definitions?: Definitions
    readonly nodeId?: string
  } = {},
): Promise<World> {
  const clock = new ManualClock()
  const catalog = changes.memory ?? new MemoryCatalog()
  const parts: LocalAgentParts = {
    clock,
    random: seededRandom(1),
    log: silentLogger,
    wallNowMs: () => 1_000_000 + clock.nowMs(),
    catalog: catalog.handle,
    clusterSize: () => 3,
    ...changes,
  }
  const agent = await openLocalAgent(parts, {
    nodeName: 'web-1',
    nodeId: changes.nodeId ?? '5f0c0000-0000-0000-0000-00000000009a',
    datacenter: 'dc1',
    address: '127.0.14.1',
    taggedAddresses: { lan: '127.0.14.1' },
    nodeMeta: { rack: 'r1' },
    dataDir,
    sidecarPorts,
    checks: { ...usualChecks, ...changes.checks },
    definitions: changes.definitions ?? nothingDefined,
  })
  return { clock, catalog, agent }
}
