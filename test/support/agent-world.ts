import { openLocalAgent } from '../../src/agent/local/open.ts'
import type { AclSettings } from '../../src/ports/acl.ts'
import type { ReceivedEvent } from '../../src/ports/events.ts'
import type { LocalAgent } from '../../src/ports/local-services.ts'
import type { Member } from '../../src/ports/membership.ts'
import type { ApiHandler } from '../../src/ports/request.ts'
import type { AccessControl } from '../../src/api/rights.ts'
import { createAgentApi, joinApis } from '../../src/api/index.ts'
import { type LogFeed, silentLogger as log } from '../../src/base/logger.ts'
import { aclAgentHandlers } from '../../src/features/acl/agent-token.ts'
import { AgentCertificates } from '../../src/features/mesh/ca/agent/certificates.ts'
import { agentRoutes as certificateRoutes } from '../../src/features/mesh/ca/routes.ts'
import { bindFeatureRoutes } from '../../src/api/routing/route.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { seededRandom } from '../../src/base/random.ts'
import { nothingDefined, sidecarPorts, usualChecks } from '../agent/local/builders.ts'
import { memoryTokens } from './agent-tokens.ts'
import type { LocalRegistry } from './local-registry.ts'
import { registryWorld } from './api-world.ts'
import { classified, routes } from './routes.ts'

const node = {
  nodeName: 'n1',
  nodeId: 'id-1',
  datacenter: 'dc1',
  address: '127.0.0.1',
  taggedAddresses: {},
  nodeMeta: {},
}

const acl: AclSettings = {
  primaryDatacenter: node.datacenter,
  replicatesTokens: false,
  nodeName: node.nodeName,
  defaultPolicy: 'deny',
  downPolicy: 'extend-cache',
  resetFile: { read: async () => undefined, remove: async () => {} },
}

interface Surroundings {
  /** Undefined: off. */
  readonly access?: AccessControl
  readonly members?: readonly Member[]
  readonly events?: readonly ReceivedEvent[]
  readonly logFeed?: LogFeed
}

/** The whole API of an agent that is alone, without sockets. Time stands still: no check ever runs. */
export async function agentWorld(): Promise<ApiHandler> {
  return (await guardedWorld()).api
}

/** The same, with access control, and with what the API changes. */
export async function guardedWorld({
  access,
  members = [],
  events = [],
  logFeed = { follow: () => () => {} },
}: Surroundings = {}): Promise<{
  readonly api: ApiHandler
  readonly registry: LocalRegistry
  readonly local: LocalAgent
}> {
  const { api, clock, registry } = registryWorld({}, access, access && acl)
  let ids = 0
  registry.newId = () => `00000000-0000-4000-8000-${String(++ids).padStart(12, '0')}`
  const local = await openLocalAgent(
    { clock, random: seededRandom(1), log, wallNowMs: () => 0, catalog: api, clusterSize: () => 1 },
    { ...node, dataDir: undefined, checks: usualChecks, definitions: nothingDefined, sidecarPorts },
  )
  const done = async (): Promise<void> => {}
  const self = {
    ...node,
    primaryDatacenter: node.datacenter,
    server: true,
    meta: {},
    debugConfig: {},
    coordinate: () => undefined,
    stats: () => ({}),
    leave: done,
    reload: done,
  }
  const membership = {
    members: () => members,
    join: async () => undefined,
    untilWhole: () => Promise.resolve(),
    forceLeave: done,
  }
  const report = () => ({ beganMs: 0, intervalMs: 1, gauges: [], meters: [] })
  const certificates = new AgentCertificates(
    { clock, random: seededRandom(1), log, metrics: silentMetrics, ask: api, wallNowMs: () => 0 },
    { isEnabled: true, datacenter: node.datacenter },
  )
  const agent = createAgentApi({
    routes,
    self,
    membership,
    wan: undefined,
    local,
    features: [
      (core) => bindFeatureRoutes(certificateRoutes, certificates, core),
      aclAgentHandlers(memoryTokens()),
    ],
    events: { recent: () => events, onUserEvent: () => () => {} },
    clock,
    log,
    access,
    telemetry: { prometheus: false, report },
    logFeed,
  })
  return { api: classified(joinApis({ agent, registry: api })), registry, local }
}
