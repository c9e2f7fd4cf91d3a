/** One server with cluster services, which leads, without sockets. Its address is 10.1.0.1. */
import { openLocalAgent } from '../../../src/agent/local/open.ts'
import type { AgentContext } from '../../../src/api/agent-context.ts'
import { dispatcher } from '../../../src/api/dispatch.ts'
import type { RegistryContext } from '../../../src/api/reading/registry-context.ts'
import type { AccessControl } from '../../../src/api/rights.ts'
import { agentRoutes } from '../../../src/api/routing/agent-routes.ts'
import { bindRoutes } from '../../../src/api/routing/route.ts'
import { silentLogger as log } from '../../../src/base/logger.ts'
import { silentMetrics as metrics } from '../../../src/domain/metrics.ts'
import { seededRandom } from '../../../src/base/random.ts'
import type { AgentConfig } from '../../../src/config/config.ts'
import { open } from '../../../src/features/cluster-services/on-server.ts'
import { defaultMarker } from '../../../src/features/cluster-services/settings.ts'
import { presencePath } from '../../../src/features/cluster-services/routes.ts'
import { replyOf, type ApiHandler } from '../../../src/ports/request.ts'
import type { ClusterPorts } from '../../../src/server/tasks.ts'
import { nothingDefined, usualChecks as checks } from '../../agent/local/builders.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { classified, routes } from '../../support/routes.ts'
import { repeatOn } from '../../support/task-loop.ts'

const self = { nodeName: 'n1', nodeId: 'id-1', datacenter: 'dc1', address: '10.1.0.1', taggedAddresses: {} }

/** A token is the name of the one service that it may use. Callers without one may do everything. */
const access: AccessControl = {
  nodeName: self.nodeName,
  isListingRestricted: false,
  callers: {
    of: (secret) => ({
      accessorId: secret,
      authorizer: {
        id: secret,
        allows: (resource, _, name) => secret === '' || (resource === 'service' && name === secret),
        allowsAllBelow: () => secret === '',
      },
    }),
  },
}

export async function clusterWorld({ networks = ['10.1.0.0/16', 'fd00::/8'] } = {}) {
  const { registry, clock, api: catalog } = registryWorld()
  const tools = { clock, random: seededRandom(1), log, metrics }
  const local = await openLocalAgent(
    { ...tools, wallNowMs: () => 0, catalog, clusterSize: () => 1 },
    { ...self, nodeMeta: {}, dataDir: undefined, checks, definitions: nothingDefined },
  )
  const config = {
    ...self,
    checks,
    advertiseHost: self.address,
    advertiseWanHost: self.address,
    clusterServices: { externalNodeMeta: defaultMarker },
  } as unknown as AgentConfig
  const feature = open(
    {
      config,
      tools,
      conditions: { add() {} },
      registry,
      namespaces: registry.namespaces,
      tokens: undefined,
      callerOf: async () => undefined,
    },
    networks,
  )
  const parts = { routes, log, access }
  const leader = dispatcher(feature.handlers?.({} as RegistryContext) ?? [], parts)
  // This server gets no share of the probes, because their targets are made up.
  const askLeader: ApiHandler = async (request) =>
    request.path === presencePath ? replyOf(new Error('no probes')) : classified(leader)(request)
  const cluster = { ask: askLeader } as unknown as ClusterPorts
  const core = { self, local, clock } as unknown as AgentContext
  const agent = dispatcher(
    [...bindRoutes(agentRoutes, core), ...(feature.agentHandlers?.(core) ?? [])],
    parts,
  )
  feature.whileServer?.(cluster)
  let resign = feature.whileLeader?.(repeatOn(registry.state, clock))
  const send = (line: string, body: object | string = '', headers: Record<string, string> = {}) =>
    ask(agent, line.replace(' ', ' /v1/agent/'), { body, headers })
  return {
    registry,
    clock,
    local,
    leader,
    /** `send('PUT check/pass/a')` */
    send,
    register: (ID: string, Address: string, more: object = {}, token = '') =>
      send('PUT service/register', { ID, Name: 'shop', Address, ...more }, { 'x-consul-token': token }),
    /** `10.1.0.7/service:a=passing` */
    checks: () =>
      registry.state
        .checksInState('any')
        .run()
        .value.map(({ node, id, status }) => `${node}/${id}=${status}`),
    nodes: () =>
      registry.state
        .nodes()
        .run()
        .value.map(({ name }) => name),
    elect() {
      resign?.()
      resign = feature.whileLeader?.(repeatOn(registry.state, clock))
    },
    pass(ms: number) {
      const endMs = clock.nowMs() + ms
      return clock.advanceUntil(() => clock.nowMs() >= endMs)
    },
  }
}
