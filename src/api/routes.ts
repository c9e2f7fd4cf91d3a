/**
 * All endpoints. A route holds every fact about its endpoint, and no other file looks at paths to find one out. Only
 * exceptions are written down: usually any server answers reads and the leader answers writes.
 */
import type { ApiRequest } from '../ports/request.ts'
import type { AnsweredBy, NeededPermission } from '../ports/route.ts'
import type { AgentContext } from './agent-context.ts'
import { aclRoutes } from '../features/acl/routes.ts'
import { answerSearch } from '../features/queries/run.ts'
import type { RegistryContext } from './reading/registry-context.ts'
import { answeredHere, del, get, post, put, sharing, type Route } from './route-table.ts'
import * as checks from './v1/agent-checks.ts'
import * as localHealth from './v1/agent-health.ts'
import * as members from './v1/agent-members.ts'
import * as metrics from './v1/agent-metrics.ts'
import { setAgentToken } from './v1/agent-token.ts'
import { monitor } from './v1/agent-monitor.ts'
import * as self from './v1/agent-self.ts'
import * as services from './v1/agent-services.ts'
import * as catalog from './v1/catalog.ts'
import * as cluster from './v1/cluster.ts'
import { listConditions } from './v1/conditions.ts'
import * as coordinates from './v1/coordinates.ts'
import * as events from './v1/events.ts'
import * as health from './v1/health.ts'
import * as internalUi from './v1/internal-ui.ts'
import { keyring } from './v1/keyring.ts'
import * as kv from './v1/kv.ts'
import * as mesh from './v1/mesh.ts'
import * as noMesh from './v1/no-mesh.ts'
import * as operator from './v1/operator.ts'
import * as preparedQueries from '../features/queries/handlers.ts'
import * as registration from './v1/registration.ts'
import { readResident } from './v1/residents.ts'
import { readTokenRights } from './v1/token-rights.ts'
import * as session from './v1/session.ts'
import * as snapshot from './v1/snapshot.ts'
import * as txn from './v1/txn.ts'
import { readUsage } from './v1/usage.ts'
import * as watch from './v1/watch.ts'

/** Transactions that only read need no leader. */
const leaderIfChanging = (request: ApiRequest): AnsweredBy =>
  txn.changesState(request) ? 'leader' : 'any-server'

/** Only the leader knows how much of the log the others hold. */
const leaderUnlessStale = ({ query }: ApiRequest): AnsweredBy =>
  /(^|&)stale\b/.test(query) ? 'any-server' : 'leader'

/** Keys and events are not in the log: any server can pass them on, also while none leads. */
const withoutLeader = { answeredBy: 'any-server', needsNoState: true } as const

/** Callers need these, whatever the request is about. */
const agentRead: NeededPermission = { resource: 'agent', access: 'read', on: 'this-node' }
const agentWrite: NeededPermission = { resource: 'agent', access: 'write', on: 'this-node' }
const nodeWrite: NeededPermission = { resource: 'node', access: 'write', on: 'this-node' }
const operatorRead: NeededPermission = { resource: 'operator', access: 'read' }
const operatorWrite: NeededPermission = { resource: 'operator', access: 'write' }
const keyringRead: NeededPermission = { resource: 'keyring', access: 'read' }
const keyringWrite: NeededPermission = { resource: 'keyring', access: 'write' }
const peeringRead: NeededPermission = { resource: 'peering', access: 'read' }
const peeringWrite: NeededPermission = { resource: 'peering', access: 'write' }
const aclWrite: NeededPermission = { resource: 'acl', access: 'write' }

/** They need these for the name at the end of the path. */
const keyWrite: NeededPermission = { resource: 'key', access: 'write', on: 'name-in-path' }
const eventWrite: NeededPermission = { resource: 'event', access: 'write', on: 'name-in-path' }
const nodeRead: NeededPermission = { resource: 'node', access: 'read', on: 'name-in-path' }
const serviceRead: NeededPermission = { resource: 'service', access: 'read', on: 'name-in-path' }

/** Answered from the replicated state, here or on another agent. */
export const registryRoutes: readonly Route<RegistryContext>[] = [
  ...sharing({ permission: 'by-record' }, [
    get('/v1/kv/', kv.readKv),
    put('/v1/kv/', kv.writeKv, { permission: keyWrite }),
    del('/v1/kv/', kv.deleteKv, { isAllWithoutName: true }),
    put('/v1/txn', txn.runTransaction, { answeredBy: leaderIfChanging, scope: 'cluster' }),
    put('/v1/session/create', session.createSession, { wantsNodeName: true }),
    put('/v1/session/destroy/', session.destroySession),
    put('/v1/session/renew/', session.renewSession, { isRepeatable: true }),
    get('/v1/session/info/', session.readOneSession),
    get('/v1/session/node/', session.listNodeSessions),
    get('/v1/session/list', session.listSessions),
  ]),

  ...sharing({ scope: 'cluster', permission: 'by-record' }, [
    get('/v1/query', preparedQueries.listQueries),
    post('/v1/query', preparedQueries.createQuery),
    get('/v1/query/', preparedQueries.readQuery, {
      wantsCallerAddress: true,
      wantsNodeName: true,
      hasAddresses: true,
      hasDatacenterInReply: true,
    }),
    put('/v1/query/', preparedQueries.updateQuery),
    del('/v1/query/', preparedQueries.deleteQuery),
    get('/v1/internal/query/', preparedQueries.followQuery, {
      wantsNodeName: true,
      exposes: ['/v1/query/*/execute'],
    }),
    get('/v1/internal/search', answerSearch, { exposes: ['/v1/query/', '/v1/health/service/'] }),
  ]),

  ...sharing({ isDiscovery: true, hasAddresses: true, permission: 'by-record' }, [
    get('/v1/health/service/', health.readService),
    get('/v1/health/node/', health.readNodeChecks),
    get('/v1/health/checks/', health.readServiceChecks),
    get('/v1/health/state/', health.readChecksInState),
    get('/v1/health/connect/', noMesh.listNothingOf('service name')),
    get('/v1/health/ingress/', noMesh.listNothingOf('service name')),
    put('/v1/catalog/register', registration.register, { hasDatacenterInBody: true }),
    put('/v1/catalog/deregister', registration.deregister, { hasDatacenterInBody: true }),
    get('/v1/catalog/datacenters', catalog.listDatacenters, {
      needsNoState: true,
      coversAllDatacenters: true,
      scope: 'cluster',
      permission: 'none',
    }),
    get('/v1/catalog/nodes', catalog.listNodes, { scope: 'partition' }),
    get('/v1/catalog/services', catalog.listServices),
    get('/v1/catalog/service/', catalog.readService),
    get('/v1/catalog/node/', catalog.readNode),
    get('/v1/catalog/node-services/', catalog.readNodeServices),
    get('/v1/catalog/connect/', noMesh.listNothingOf('service name')),
    get('/v1/catalog/gateway-services/', noMesh.listNothingOf('gateway name'), { permission: serviceRead }),
  ]),

  ...sharing({ scope: 'partition' }, [
    get('/v1/coordinate/datacenters', coordinates.ifKept(coordinates.listDatacenters), {
      needsNoState: true,
      coversAllDatacenters: true,
      permission: 'none',
    }),
    get('/v1/coordinate/nodes', coordinates.ifKept(coordinates.listNodes), { permission: 'by-record' }),
    get('/v1/coordinate/node/', coordinates.ifKept(coordinates.readNode), { permission: nodeRead }),
    put('/v1/coordinate/update', coordinates.ifKept(coordinates.update), { permission: 'by-record' }),
  ]),

  put('/v1/event/fire/', events.fire, { ...withoutLeader, scope: 'cluster', permission: eventWrite }),
  ...sharing({ permission: 'by-record' }, [
    get('/v1/watch/kv/', watch.watchKeys, { exposes: ['/v1/kv/*'] }),
    get('/v1/watch/service/', watch.watchInstances, { exposes: ['/v1/health/service/*'] }),
    get('/v1/watch/services', watch.watchServices, { exposes: ['/v1/catalog/services'] }),
  ]),

  ...sharing({ scope: 'cluster', isRateExempt: true }, [
    get('/v1/status/leader', cluster.readLeader, { needsNoState: true, failsFast: true, permission: 'none' }),
    get('/v1/status/peers', cluster.readPeers, { needsNoState: true, permission: 'none' }),
    ...sharing({ permission: operatorRead }, [
      get('/v1/operator/raft/configuration', cluster.readRaftConfiguration, {
        answeredBy: leaderUnlessStale,
        needsNoState: true,
      }),
      get('/v1/operator/autopilot/configuration', operator.readAutopilot),
      get('/v1/operator/autopilot/health', operator.readServerHealth, { answeredBy: 'leader' }),
      get('/v1/operator/autopilot/state', operator.readAutopilotState, { answeredBy: 'leader' }),
      get('/v1/operator/usage', readUsage),
    ]),
    ...sharing({ permission: operatorWrite }, [
      del('/v1/operator/raft/peer', operator.removePeer),
      post('/v1/operator/raft/transfer-leader', operator.transferLeader),
      put('/v1/operator/autopilot/configuration', operator.writeAutopilot),
    ]),
    ...sharing({ coversAllDatacenters: true, permission: keyringWrite }, [
      get('/v1/operator/keyring', keyring('list'), { needsNoState: true, permission: keyringRead }),
      post('/v1/operator/keyring', keyring('install'), withoutLeader),
      put('/v1/operator/keyring', keyring('use'), withoutLeader),
      del('/v1/operator/keyring', keyring('remove'), withoutLeader),
    ]),
  ]),

  // There is no service mesh: nothing can be seen or changed here, whoever asks.
  ...sharing({ scope: 'cluster', permission: 'none' }, [
    get('/v1/connect/ca/roots', mesh.listRoots),
    get('/v1/agent/connect/ca/roots', mesh.listRoots),
    get('/v1/connect/intentions', noMesh.listNothing),
    post('/v1/connect/intentions', noMesh.refuseIntention),
    get('/v1/connect/intentions/', noMesh.readIntention),
    put('/v1/connect/intentions/', noMesh.refuseIntention),
    del('/v1/connect/intentions/', noMesh.refuseIntention),
    get('/v1/connect/intentions/match', noMesh.matchIntentions),
    get('/v1/connect/intentions/check', noMesh.checkIntention),
  ]),
  ...sharing({ permission: 'none' }, [
    get('/v1/exported-services', noMesh.listNothing),
    get('/v1/config/', noMesh.readEntries),
    put('/v1/config', noMesh.refuseEntry),
    del('/v1/config/', noMesh.refuseEntry),
  ]),
  ...sharing({ permission: peeringWrite }, [
    get('/v1/peerings', noMesh.listNothing, { permission: peeringRead }),
    get('/v1/peering/', noMesh.readPeering, { permission: peeringRead }),
    del('/v1/peering/', noMesh.refusePeering),
    post('/v1/peering/token', noMesh.refusePeering),
    post('/v1/peering/establish', noMesh.refusePeering),
  ]),

  ...sharing({ isFile: true, scope: 'cluster', permission: aclWrite }, [
    get('/v1/snapshot', snapshot.saveSnapshot),
    // Only the last of two restores matters.
    put('/v1/snapshot', snapshot.restoreSnapshot, { isRepeatable: true }),
  ]),

  ...sharing({ hasAddresses: true, permission: 'by-record' }, [
    get('/v1/internal/ui/services', internalUi.listServices),
    get('/v1/internal/ui/nodes', internalUi.listNodes),
    get('/v1/internal/ui/node/', internalUi.readNode),
  ]),
  get('/v1/internal/raft/timeline', cluster.readTimeline, {
    exposes: ['/v1/operator/raft/configuration'],
    needsNoState: true,
    scope: 'cluster',
    permission: operatorRead,
  }),
  get('/v1/internal/conditions', listConditions, {
    exposes: ['/v1/operator/autopilot/health'],
    needsNoState: true,
    isRateExempt: true,
    scope: 'cluster',
    permission: operatorRead,
  }),
  get('/v1/internal/dns/resident/', readResident, {
    exposes: ['/v1/catalog/nodes', '/v1/catalog/service/'],
    permission: 'by-record',
  }),
  get('/v1/internal/acl/rights', readTokenRights, {
    exposes: ['/v1/acl/token/self', '/v1/acl/policy/'],
    permission: 'by-record',
    failsFast: true,
  }),
  ...aclRoutes,
]

/** About one agent: itself, its services and checks, the members that it sees. */
export const agentRoutes: readonly Route<AgentContext>[] = answeredHere([
  ...sharing({ scope: 'cluster', permission: agentRead }, [
    get('/v1/agent/self', self.readSelf),
    get('/v1/agent/version', self.readVersion, { permission: 'none' }),
    get('/v1/agent/host', self.readHost, { permission: operatorRead }),
    get('/v1/agent/metrics', metrics.read),
    get('/v1/agent/metrics/stream', metrics.stream),
    get('/v1/agent/monitor', monitor),
    put('/v1/agent/leave', self.leave, { permission: agentWrite }),
    put('/v1/agent/reload', self.reload, { permission: agentWrite }),
    put('/v1/agent/maintenance', services.setNodeMaintenance, { permission: nodeWrite }),
    get('/v1/event/list', events.list, { permission: 'by-record' }),
    post('/v1/agent/connect/authorize', mesh.refuseConnect, { permission: 'none' }),
    get('/v1/agent/connect/ca/leaf/', mesh.refuseConnect, { permission: 'none' }),
  ]),
  ...sharing({ scope: 'partition' }, [
    get('/v1/agent/members', members.list, { permission: 'by-record' }),
    get('/v1/internal/consul-agents', members.listConsulAgents, {
      exposes: ['/v1/agent/members'],
      permission: 'by-record',
    }),
    put('/v1/agent/join/', members.join, { permission: agentWrite }),
    put('/v1/agent/force-leave/', members.forceLeave, { permission: operatorWrite }),
  ]),
  ...sharing({ permission: 'by-record' }, [
    get('/v1/agent/services', services.list),
    get('/v1/agent/service/', services.read),
    put('/v1/agent/service/register', services.register),
    put('/v1/agent/service/deregister/', services.deregister),
    put('/v1/agent/service/maintenance/', services.setMaintenance),
    get('/v1/agent/checks', checks.list),
    put('/v1/agent/check/register', checks.register),
    put('/v1/agent/check/deregister/', checks.deregister),
    put('/v1/agent/check/pass/', checks.pass),
    put('/v1/agent/check/warn/', checks.warn),
    put('/v1/agent/check/fail/', checks.fail),
    put('/v1/agent/check/update/', checks.update),
    get('/v1/agent/health/service/id/', localHealth.readById),
    get('/v1/agent/health/service/name/', localHealth.readByName, { permission: serviceRead }),
  ]),
  put('/v1/agent/token/', setAgentToken, { permission: agentWrite, needsAccessControl: true }),
])

/** What is below these is never passed on to a server, whether there is such an endpoint or not. */
export const agentFolders: readonly string[] = ['/v1/agent/']

/**
 * Logs hide what follows these paths. Callers still put secrets into old endpoints of access control that no release has
 * any more, and by mistake into those that take a secret in their body.
 */
export const pathsBeforeSecret: readonly string[] = [
  ...['create', 'update', 'destroy', 'info', 'clone', 'list'].map((name) => `/v1/acl/${name}/`),
  ...['tokens', 'bootstrap', 'login', 'logout'].map((name) => `/v1/acl/${name}/`),
  '/v1/operator/keyring/',
]

/** An accessor ID or the purpose of a token follows these paths, or by mistake the secret. */
export const pathsBeforeTokenName: readonly string[] = [
  '/v1/acl/token/',
  '/v1/internal/acl/usage/',
  '/v1/internal/acl/suggest/',
  '/v1/agent/token/',
]
