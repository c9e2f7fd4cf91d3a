/**
 * The endpoints of the replicated registry; agent-routes.ts and the features have the others. A route holds every fact about its
 * endpoint. Only exceptions are written down: usually any server handles reads and the leader handles writes.
 */
import type { ApiRequest } from '../../ports/request.ts'
import type { AnsweredBy, ClassifiedRequest } from '../../ports/route.ts'
import { replayKeyWrite, replayWrite, type RegistryContext } from '../reading/registry-context.ts'
import {
  aclWrite,
  eventWrite,
  keyWrite,
  keyringRead,
  keyringWrite,
  nodeRead,
  operatorRead,
  operatorWrite,
} from './permissions.ts'
import { del, get, post, put, sharing, stamped, type Route } from './route.ts'
import * as catalog from '../v1/catalog.ts'
import * as cluster from '../v1/cluster.ts'
import { listConditions, takeConditionReport } from '../v1/conditions.ts'
import * as coordinates from '../v1/coordinates.ts'
import * as events from '../v1/events.ts'
import * as health from '../v1/health.ts'
import * as internalUi from '../v1/internal-ui.ts'
import { keyring } from '../v1/keyring.ts'
import * as kv from '../v1/kv.ts'
import { listChanges } from '../v1/kv-changes.ts'
import * as operator from '../v1/operator.ts'
import * as registration from '../v1/registration.ts'
import { readAddressOwner } from '../v1/address-owners.ts'
import * as session from '../v1/session.ts'
import * as snapshot from '../v1/snapshot.ts'
import * as txn from '../v1/txn.ts'
import { readUsage } from '../v1/usage.ts'
import * as watch from '../v1/watch.ts'
import * as agentSync from '../v1/agent-sync.ts'
import { inventoryPath, ticketPath } from '../../ports/agent-sync.ts'

/** Transactions that only read need no leader. */
const leaderIfChanging = (request: ApiRequest): AnsweredBy =>
  txn.changesState(request) ? 'leader' : 'any-server'

/** Only the leader knows how much of the log the others hold. */
const leaderUnlessStale = ({ scope }: ClassifiedRequest): AnsweredBy =>
  scope.consistency === 'stale' && scope.maxStaleMs === Infinity ? 'any-server' : 'leader'

/** Gossip keys and events are not in the log, so any server can handle them, even without a leader. */
const withoutLeader = { answeredBy: 'any-server', needsNoState: true, retry: 'never' } as const

const discovery = { isDiscovery: true, hasAddresses: true } as const

/** Served from the replicated state, here or on another agent. */
export const registryRoutes: readonly Route<RegistryContext>[] = [
  ...sharing({ namespaces: 'each', isShareable: true, permission: 'by-record' }, [
    get('/v1/kv/', kv.readKv, { consumes: { kind: 'key' }, looksUp: 'keys', isLeasable: true }),
    get('/v1/kv-changes/', listChanges, { looksUp: 'keys', exposes: ['/v1/kv/*'] }),
    ...stamped(replayKeyWrite, [
      put('/v1/kv/', kv.writeKv, { permission: keyWrite, hasOwnBodyLimit: true, subject: 'kv/*' }),
      del('/v1/kv/', kv.deleteKv, { isAllWithoutName: true, subject: 'kv/*' }),
      del('/v1/kv-purge/', kv.purgeKv, { isAllWithoutName: true, exposes: ['/v1/kv/*'], subject: 'kv/*' }),
    ]),
    ...stamped(txn.replayTransaction, [
      put('/v1/txn', txn.runTransaction, {
        answeredBy: leaderIfChanging,
        subject: '',
        hasOwnBodyLimit: true,
        namespaceIn: ['KV', 'Node.Node', 'Service.Service', 'Check.Check', 'Session.Session'],
        scope: 'cluster',
        changesCatalog: txn.changesCatalog,
      }),
    ]),
    ...stamped(session.replayCreation, [
      put('/v1/session/create', session.createSession, {
        needsOwnNode: true,
        namespaceIn: [''],
        namespaceReferences: ['ServiceChecks'],
        wantsNodeName: true,
        wantsCallerAddress: true,
      }),
    ]),
    ...stamped(replayWrite, [put('/v1/session/destroy/', session.destroySession)]),
    put('/v1/session/renew/', session.renewSession, { retry: 'always' }),
    get('/v1/session/info/', session.readOneSession, { isLeasable: true }),
    get('/v1/session/node/', session.listNodeSessions, { isLeasable: true }),
    get('/v1/session/list', session.listSessions, { isLeasable: true }),
  ]),

  ...sharing(
    { ...discovery, namespaces: 'each', isShareable: true, isLeasable: true, permission: 'by-record' },
    [
      get('/v1/health/service/', health.readService, {
        looksUp: 'service',
        consumes: { kind: 'service' },
        listsInstances: { of: 'service', hasChecks: true },
      }),
      get('/v1/health/node/', health.readNodeChecks, { looksUp: 'node', isUsedBySync: true }),
      get('/v1/health/checks/', health.readServiceChecks, { looksUp: 'service' }),
      get('/v1/health/state/', health.readChecksInState),
      ...stamped(replayWrite, [
        put('/v1/catalog/register', registration.register, {
          isUsedBySync: true,
          namespaceIn: ['', 'Service', 'Check', 'Checks'],
          hasDatacenterInBody: true,
          wantsNodeName: true,
          takesResults: true,
        }),
        put('/v1/catalog/deregister', registration.deregister, {
          isUsedBySync: true,
          namespaceIn: [''],
          hasDatacenterInBody: true,
          wantsNodeName: true,
        }),
      ]),
      get('/v1/catalog/datacenters', catalog.listDatacenters, {
        namespaces: 'shared',
        needsNoState: true,
        coversAllDatacenters: true,
        isLeasable: false,
        scope: 'cluster',
        permission: 'none',
      }),
      get('/v1/catalog/nodes', catalog.listNodes, { looksUp: 'nodes', scope: 'partition' }),
      get('/v1/catalog/services', catalog.listServices, { looksUp: 'services' }),
      get('/v1/catalog/service/', catalog.readService, {
        looksUp: 'service',
        consumes: { kind: 'service' },
        listsInstances: { of: 'service', hasChecks: false },
      }),
      get('/v1/catalog/node/', catalog.readNode, { looksUp: 'node' }),
      get('/v1/catalog/node-services/', catalog.readNodeServices, { looksUp: 'node', isUsedBySync: true }),
    ],
  ),

  ...sharing({ namespaces: 'shared', isShareable: true, scope: 'partition' }, [
    get('/v1/coordinate/datacenters', coordinates.ifEnabled(coordinates.listDatacenters), {
      needsNoState: true,
      coversAllDatacenters: true,
      permission: 'none',
    }),
    get('/v1/coordinate/nodes', coordinates.ifEnabled(coordinates.listNodes), { permission: 'by-record' }),
    get('/v1/coordinate/node/', coordinates.ifEnabled(coordinates.readNode), { permission: nodeRead }),
    put('/v1/coordinate/update', coordinates.ifEnabled(coordinates.update), {
      isForPrograms: true,
      permission: 'by-record',
      retry: 'always',
    }),
  ]),

  put('/v1/event/fire/', events.fire, {
    ...withoutLeader,
    namespaces: 'default-only',
    scope: 'cluster',
    permission: eventWrite,
  }),
  ...sharing({ namespaces: 'each', permission: 'by-record' }, [
    get('/v1/watch/kv/', watch.watchKeys, {
      looksUp: 'keys',
      isEndless: true,
      exposes: ['/v1/kv/*'],
      consumes: { kind: 'key', isStream: true },
    }),
    get('/v1/watch/service/', watch.watchInstances, {
      looksUp: 'service',
      isEndless: true,
      exposes: ['/v1/health/service/*'],
      consumes: { kind: 'service', isStream: true },
    }),
    get('/v1/watch/services', watch.watchServices, {
      looksUp: 'services',
      isEndless: true,
      exposes: ['/v1/catalog/services'],
    }),
  ]),

  ...sharing({ namespaces: 'shared', scope: 'cluster', isRateExempt: true }, [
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
      del('/v1/operator/raft/peer', operator.removePeer, { retry: 'never' }),
      post('/v1/operator/raft/transfer-leader', operator.transferLeader, { retry: 'never' }),
      ...stamped(replayWrite, [put('/v1/operator/autopilot/configuration', operator.writeAutopilot)]),
    ]),
    ...sharing({ coversAllDatacenters: true, permission: keyringWrite }, [
      get('/v1/operator/keyring', keyring('list'), { needsNoState: true, permission: keyringRead }),
      post('/v1/operator/keyring', keyring('install'), withoutLeader),
      put('/v1/operator/keyring', keyring('use'), withoutLeader),
      del('/v1/operator/keyring', keyring('remove'), withoutLeader),
    ]),
  ]),

  ...sharing({ isFile: true, scope: 'cluster', permission: aclWrite }, [
    get('/v1/snapshot', snapshot.saveSnapshot, { namespaces: 'shared' }),
    put('/v1/snapshot', snapshot.restoreSnapshot, {
      namespaces: 'unless-existing',
      needsDefaultAt: ['fixed', 'naming'],
      retry: 'never',
    }),
  ]),

  ...sharing({ namespaces: 'each', hasAddresses: true, isShareable: true, permission: 'by-record' }, [
    get('/v1/internal/ui/services', internalUi.listServices),
    get('/v1/internal/ui/nodes', internalUi.listNodes),
    get('/v1/internal/ui/node/', internalUi.readNode),
  ]),
  get('/v1/internal/raft/timeline', cluster.readTimeline, {
    namespaces: 'shared',
    exposes: ['/v1/operator/raft/configuration'],
    needsNoState: true,
    scope: 'cluster',
    permission: operatorRead,
  }),
  get('/v1/internal/conditions', listConditions, {
    namespaces: 'shared',
    exposes: ['/v1/operator/autopilot/health'],
    needsNoState: true,
    isRateExempt: true,
    scope: 'cluster',
    permission: operatorRead,
  }),
  put('/v1/internal/conditions', takeConditionReport, {
    namespaces: 'shared',
    exposes: ['/v1/catalog/register'],
    needsNoState: true,
    isRateExempt: true,
    retry: 'after-loss',
    failsFast: true,
    scope: 'cluster',
    permission: 'none',
  }),
  ...sharing(
    {
      exposes: ['/v1/catalog/deregister'],
      permission: 'by-record',
      isTokenOptional: true,
      isUsedBySync: true,
      namespaces: 'each',
      isRateExempt: true,
      retry: 'always',
      scope: 'cluster',
    },
    [put(ticketPath, agentSync.issueTicket), put(inventoryPath, agentSync.takeInventory)],
  ),
  get('/v1/internal/dns/resident/', readAddressOwner, {
    namespaces: 'each',
    exposes: ['/v1/catalog/nodes', '/v1/catalog/service/'],
    permission: 'by-record',
  }),
]
