/** Keys, sessions, prepared queries, events, coordinates and the endpoints for operators. */
import { preparedQuery } from '../../../src/features/queries/record.ts'
import { autopilot } from '../../../src/records/autopilot.ts'
import { coordinate } from '../../../src/records/coordinate.ts'
import { session } from '../../../src/records/session.ts'
import { management } from '../agents.ts'
import { currentIndex, line, shapeFrom, type Subject } from './subject.ts'

const ofKey = { read: ['GET /v1/kv/k?recurse'], clear: ['DELETE /v1/kv/k?recurse'] }
const holder = 'holder = PUT /v1/session/create {"LockDelay":"0s"}'
const locked = ['PUT /v1/kv/k?flags=3&acquire={holder.ID} old', 'now = GET /v1/kv/k']

const keys: readonly Subject[] = [
  { ...ofKey, name: 'key', given: [holder], write: 'PUT /v1/kv/k?flags=7', body: 'text' },
  { ...ofKey, name: 'key with cas', write: 'PUT /v1/kv/k?flags=7&cas=0', body: 'text' },
  { ...ofKey, name: 'key with lock', write: 'PUT /v1/kv/k?flags=7&acquire={holder.ID}', body: 'text' },
  {
    ...ofKey,
    name: 'key with release',
    before: locked,
    write: 'PUT /v1/kv/k?flags=7&release={holder.ID}',
    body: 'text',
  },
  ...['recurse', `cas=${currentIndex}`].map((query) => ({
    ...ofKey,
    name: `deletion of a key with ${query.split('=')[0]}`,
    before: [...locked, 'PUT /v1/kv/k/below text'],
    write: `DELETE /v1/kv/k?${query}`,
    update: false as const,
  })),
  ...['set', 'cas', 'lock'].map((Verb) => ({
    ...ofKey,
    name: `txn KV ${Verb}`,
    write: 'PUT /v1/txn',
    body: [{ KV: { Verb, Key: 'k', Value: 'dGV4dA==', Flags: 7, Index: 0, Session: '{holder.ID}' } }],
  })),
  ...['unlock', 'get', 'get-or-empty', 'get-tree', 'check-index', 'check-session', 'check-not-exists']
    .concat('delete', 'delete-cas', 'delete-tree')
    .map((Verb) => ({
      ...ofKey,
      name: `txn KV ${Verb}`,
      before: locked,
      write: 'PUT /v1/txn',
      update: false as const,
      body: [{ KV: { Verb, Key: 'k', Index: currentIndex, Session: '{holder.ID}' } }],
    })),
]

const passing = (CheckID: string): object => ({ CheckID, Name: CheckID, Status: 'passing' })
const ofSession = {
  write: 'PUT /v1/session/create',
  update: false,
  shape: session.shape,
  read: ['GET /v1/session/info/{made.ID}'],
  clear: ['PUT /v1/session/destroy/{made.ID}'],
} as const

const sessions: readonly Subject[] = [
  {
    ...ofSession,
    name: 'session',
    given: [
      line('PUT /v1/catalog/register', {
        Node: 'n2',
        Address: '192.0.2.4',
        Checks: ['serfHealth', 'a', 'b'].map(passing),
      }),
    ],
    body: {
      Name: 'lock',
      Node: 'n2',
      LockDelay: '3s',
      Behavior: 'delete',
      TTL: '1h',
      NodeChecks: ['a'],
      ServiceChecks: [{ ID: 'b', Namespace: 'default' }],
    },
  },
  { ...ofSession, name: 'session with old checks', body: { Node: 'n2', Checks: ['a'], NodeChecks: ['b'] } },
  { ...ofSession, name: 'session without checks', body: { Node: 'n2', Checks: [], NodeChecks: [] } },
]

const ofQuery = {
  write: 'POST /v1/query',
  update: 'PUT /v1/query/{made.ID}',
  identity: { ID: '{made.ID}' },
  shape: preparedQuery.shape,
  read: ['GET /v1/query/{made.ID}'],
  clear: ['DELETE /v1/query/{made.ID}'],
}

const queries: readonly Subject[] = [
  {
    ...ofQuery,
    name: 'query',
    body: {
      Name: 'nearest',
      Session: '{holder.ID}',
      Token: management,
      Service: {
        Service: 'web',
        Failover: { NearestN: 2, Datacenters: ['dc2'] },
        OnlyPassing: true,
        IgnoreCheckIDs: ['a'],
        Near: '_agent',
        Tags: ['blue'],
        NodeMeta: { rack: '1' },
        ServiceMeta: { team: 'a' },
        Connect: true,
      },
      DNS: { TTL: '10s' },
    },
  },
  {
    ...ofQuery,
    name: 'query template',
    body: {
      Name: 'geo-',
      Template: { Type: 'name_prefix_match', Regexp: '^geo-(.*)$', RemoveEmptyTags: true },
      Service: { Service: 'web', Failover: { Targets: [{ Datacenter: 'dc2' }] } },
    },
  },
]

export const gossipKey = (byte: number): string => Buffer.alloc(32, byte).toString('base64')

const settings = '/v1/operator/autopilot/configuration'

const others: readonly Subject[] = [
  {
    name: 'event',
    write: 'PUT /v1/event/fire/deploy?node=server&service=web&tag=blue',
    update: false,
    body: 'text',
  },
  {
    // Consul stores coordinates seconds later, so only the answer is compared.
    name: 'coordinate',
    write: 'PUT /v1/coordinate/update',
    update: false,
    shape: shapeFrom({}, { Coord: coordinate.shape }),
    body: {
      Node: 'n2',
      Segment: '',
      Coord: { Vec: [1, 0, 0, 0, 0, 0, 0, 0], Error: 1, Adjustment: 0.1, Height: 0.1 },
    },
  },
  {
    name: 'autopilot',
    before: [`now = GET ${settings}`],
    write: `PUT ${settings}?cas=${currentIndex}`,
    update: `PUT ${settings}`,
    shape: autopilot.shape,
    read: [`GET ${settings}`],
    clear: [`PUT ${settings} {}`],
    body: {
      CleanupDeadServers: false,
      LastContactThreshold: '3s',
      MaxTrailingLogs: 500,
      MinQuorum: 3,
      ServerStabilizationTime: '20s',
      RedundancyZoneTag: 'zone',
      DisableUpgradeMigration: true,
      UpgradeVersionTag: 'build',
    },
  },
  {
    name: 'removal of a peer',
    write: 'DELETE /v1/operator/raft/peer?id=absent&address={HOST}:1',
    update: false,
  },
  {
    name: 'transfer of leadership',
    write: 'POST /v1/operator/raft/transfer-leader?id=absent',
    update: false,
  },
  ...Object.entries({ POST: 1, PUT: 0, DELETE: 1 }).map(([method, byte]) => ({
    name: `keyring ${method}`,
    write: `${method} /v1/operator/keyring?relay-factor=1`,
    update: false as const,
    // Only we tell how many agents have applied it.
    unstable: /^write(\.|$)/,
    body: { Key: gossipKey(byte) },
  })),
]

export const clusterSubjects = [...keys, ...sessions, ...queries, ...others]
