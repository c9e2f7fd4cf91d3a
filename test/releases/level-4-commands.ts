/** The commands of format level 4 for `record-log.ts`: stories of protection, and random commands about the same few names. */
import * as fc from 'fast-check'
import { changeEntries } from '../../src/features/mesh/writes/apply.ts'
import { intentionSource } from '../../src/features/mesh/entries/kinds/service-intentions.ts'
import { changeOf, messageKey } from '../../src/features/notifications/records.ts'
import type { Step } from '../../src/features/protection/commands.ts'
import type { CheckStatus, Command, ServiceData, StateStore } from '../../src/state/index.ts'
import * as mesh from '../features/mesh/catalog/world.ts'
import { keys, statuses } from '../state/any-command.ts'
import { aCheck, aNode, aPreparedQuery, aService } from '../state/builders.ts'

/** A function for a command that depends on the state, as those of a leader do. */
export type Planned = Command | ((store: StateStore) => Command)

export const nowMs = 1_700_000_000_000
const rarely = { freq: 4, nil: undefined }

/** The store belongs to the older release, so its tables are found by name. */
const rowsOf = <Row>(store: StateStore, name: string): readonly Row[] =>
  store.table({ name }).rows().all() as readonly Row[]

const shop = (id: string, port = 80): ServiceData =>
  aService({ id, name: 'shop', port, meta: { 'protect-threshold': '0.5' } })

const run = (host: number, id: string, status: CheckStatus, port = 80): Command =>
  mesh.register(shop(id, port), `n${host}`, status)

const protect = (threshold: number | undefined, service = 'shop'): Command => ({
  type: 'set-protection',
  service,
  policy: threshold === undefined ? undefined : { threshold, windowMs: 60_000, durationMs: 900_000 },
})

const advance = (step: Step, service = 'shop'): Command => ({ type: 'advance-protection', service, step })

const forgetAll: Planned = (store) => advance({ kind: 'forget', upTo: store.applied })

const hosts = [1, 2, 3, 4]

/** Each replaces the instance `old` of a host in another way. */
const deployments: readonly ((host: number) => readonly Command[])[] = [
  (host) => [
    run(host, 'old', 'critical'),
    run(host, 'new', 'critical', 81),
    run(host, 'new', 'passing', 81),
    mesh.deregister('old', `n${host}`),
  ],
  (host) => [run(host, 'old', 'critical'), run(host, 'new', 'passing', 81)],
  (host) => [run(host, 'new', 'passing', 81), run(host, 'old', 'critical')],
  (host) => [run(host, 'old', 'critical'), run(host, 'new', 'passing')],
  (host) => [run(host + 4, 'new', 'passing'), run(host, 'old', 'critical')],
  (host) => [run(host, 'old', 'critical'), run(host, 'old', 'critical', 81), run(host, 'old', 'passing', 81)],
  (host) => [mesh.deregister('old', `n${host}`), run(host, 'new', 'critical'), run(host, 'new', 'passing')],
]

const flapping = (host: number): readonly Command[] =>
  (['critical', 'passing', 'warning', 'critical', 'passing'] as const).map((status) =>
    run(host, 'old', status),
  )

/** Every deployment and flapping, once while all is well and once during a protection, which then ends in either way. */
export function protectionStories(threshold: number): readonly Planned[] {
  const failure = [
    ...hosts.slice(1).map((host) => run(host, 'old', 'critical')),
    advance({ kind: 'start', nowMs }),
  ]
  const endings = [
    [advance({ kind: 'recover' }), forgetAll],
    [advance({ kind: 'expire', nowMs }), run(1, 'old', 'critical'), advance({ kind: 'resume' })],
  ]
  return [...deployments, flapping].flatMap((change, at) =>
    [[], failure].flatMap((before) => [
      ...hosts.map((host) => run(host, 'old', 'passing')),
      protect(threshold),
      ...before,
      ...hosts.flatMap(change),
      ...(endings[at % 2] ?? []),
      protect(undefined),
      ...[...hosts, 5, 6, 7, 8].map((host) => mesh.deregister('', `n${host}`)),
    ]),
  )
}

const anyStatus = fc.constantFrom(...statuses, 'passing', 'critical')
const anyHost = fc.constantFrom(...hosts)
const anyId = fc.constantFrom('old', 'new')
const anyNodeName = fc.constantFrom('n1', 'N1', 'n2', 'n3', 'cluster-1')

const checkOn = (node: string, id: string, serviceId: string, status: CheckStatus): Command => ({
  type: 'register',
  node: aNode({ name: node }),
  skipNodeUpdate: true,
  service: undefined,
  checks: [aCheck({ id, serviceId, status, output: `it is ${status}` })],
})

const anyStep: fc.Arbitrary<Step> = fc.constantFrom<Step[]>(
  { kind: 'start', nowMs },
  { kind: 'expire', nowMs },
  { kind: 'recover' },
  { kind: 'resume' },
)

const anyProtection: fc.Arbitrary<Planned> = fc.oneof(
  {
    weight: 10,
    arbitrary: fc.tuple(anyHost, anyId, anyStatus, fc.constantFrom(80, 80, 81)).map((all) => run(...all)),
  },
  {
    weight: 2,
    arbitrary: fc
      .tuple(anyNodeName, anyStatus)
      .map(([node, status]) => checkOn(node, 'serfHealth', '', status)),
  },
  fc
    .tuple(anyNodeName, anyId)
    .map(([node, id]) => checkOn(node, `_service_maintenance:${id}`, id, 'critical')),
  { weight: 2, arbitrary: fc.tuple(anyId, anyNodeName).map((all) => mesh.deregister(...all)) },
  fc
    .tuple(fc.constantFrom(0.3, 0.5, 0.5, 1, undefined), fc.constantFrom('shop', 'shop', 'web'))
    .map((all) => protect(...all)),
  { weight: 3, arbitrary: anyStep.map((step) => advance(step)) },
  fc.constant(forgetAll),
)

const clusterNodes = ['cluster-1', 'cluster-1', 'cluster-2', 'n1']
const anyClusterId = fc.constantFrom('c1', 'c2', 'c3')
const anyClusterCheck = fc.constantFrom('ttl', 'ttl@c2', 'http')

const anyClusterChange: fc.Arbitrary<Planned> = fc
  .record({
    id: anyClusterId,
    node: fc.constantFrom(...clusterNodes),
    name: fc.constantFrom('shop', 'shop', 'web'),
    action: fc.constantFrom('register', 'register', 'register', 'add checks', 'delete', 'delete check'),
    checkIds: fc.uniqueArray(anyClusterCheck, { maxLength: 2 }),
    status: anyStatus,
    terms: fc.constantFrom('{"ttlMs":30000}', '{"ttlMs":60000}'),
    isOutdated: fc.constantFrom(false, false, false, false, true),
  })
  .map(({ id, node, name, action, checkIds, status, terms, isOutdated }) => (store): Command => {
    const rows = rowsOf<{ id: string; node: string }>(store, 'cluster service')
    const held = store.catalog.service(rows.find((row) => row.id === id)?.node ?? '', id)
    const holder = held && !isOutdated ? { id, node: held.node, name: held.name } : { id, node: '', name: '' }
    const registration = {
      node: aNode({ name: node, meta: { 'cluster-services': 'true' } }),
      serviceId: id,
      service: action === 'add checks' && held?.node === node ? undefined : { ...shop(id), name },
      checks: checkIds.map((each) => ({ data: aCheck({ id: each, serviceId: id, status }), terms })),
    }
    const isDelete = action.startsWith('delete')
    return {
      type: 'change-cluster-services',
      holders: [holder],
      deletedServices: action === 'delete' || (!isDelete && held && held.node !== node) ? [id] : [],
      deletedChecks: action === 'delete check' ? checkIds : [],
      registration: isDelete ? undefined : registration,
    }
  })

const anyClusterNode = fc.constantFrom(...clusterNodes)
const anyClusterService: fc.Arbitrary<Planned> = fc.oneof(
  { weight: 6, arbitrary: anyClusterChange },
  {
    weight: 3,
    arbitrary: fc
      .tuple(anyClusterNode, anyClusterCheck, anyClusterId, anyStatus)
      .map((all) => checkOn(...all)),
  },
  fc.tuple(anyClusterId, anyClusterNode).map((all) => mesh.deregister(...all)),
  fc.record({
    type: fc.constant('tidy-cluster-services' as const),
    services: fc.uniqueArray(anyClusterId),
    checks: fc.uniqueArray(anyClusterCheck),
    nodes: fc.uniqueArray(anyClusterNode),
  }),
)

const anyOverride: fc.Arbitrary<Command> = fc
  .record({
    node: anyNodeName,
    serviceId: fc.constantFrom('', 'old', 'new', 'c1'),
    change: fc.constantFrom(
      ...[
        { maintenance: 'disks' },
        { weights: { passing: 0, warning: 0 } },
        { tags: ['a', '!v1'], meta: { a: 'b' } },
      ].map((parts) => ({
        set: {
          parts,
          origin: { accessorId: 'id-1', description: 'd', reason: 'r', setAt: nowMs, expiresAt: nowMs + 1 },
        },
      })),
      { remove: ['maintenance'] as const },
      { remove: ['maintenance', 'weights', 'tags', 'meta'] as const },
      { absentSince: nowMs },
      { absentSince: 0, cas: 1 },
    ),
    countMax: fc.constantFrom(2, 100, 100),
  })
  .filter(
    ({ serviceId, change }) => serviceId !== '' || !('set' in change) || 'maintenance' in change.set.parts,
  )
  .map(({ node, serviceId, change, countMax }) => ({
    type: 'change-overrides',
    changes: [{ node, serviceId, serviceName: serviceId && 'shop', ...change }],
    countMax,
  }))

const anyKey = fc.constantFrom(...keys)
const anyExpiry: fc.Arbitrary<Planned> = fc.oneof(
  fc.record({
    type: fc.constant('kv-set-expiring' as const),
    key: anyKey,
    value: fc.constantFrom('x', 'y').map((text) => Buffer.from(text)),
    flags: fc.constant(0),
    cas: fc.option(fc.constant(0), { freq: 2, nil: undefined }),
    expireMs: fc.constantFrom(1_000, 60_000),
  }),
  anyKey.map((key) => (store: StateStore): Command => {
    return { type: 'expire-keys', keys: [[key, store.kv(key).run().value?.renewedAt ?? 1]] }
  }),
)

const anyMessage = fc
  .record({
    sequence: fc.nat(3),
    event: fc.constantFrom('failure' as const, 'recovery' as const, 'reminder' as const),
    node: fc.constantFrom('n1', 'n2'),
    previous: fc.constantFrom('' as const, 'critical' as const),
  })
  .map(({ sequence, event, node, previous }) => {
    const subject = { node, serviceId: 'old', serviceName: 'shop', checkId: 'old', checkName: 'alive' }
    const failure = { ...subject, isInherited: false, status: 'critical' as const, since: 7, output: 'down' }
    return { watch: 'on-call', sequence, id: 'm', event, time: 8, changes: [changeOf(failure, { previous })] }
  })

const anyReport: fc.Arbitrary<Command> = fc.oneof(
  { weight: 3, arbitrary: anyMessage.map((message): Command => ({ type: 'queue-notification', message })) },
  anyMessage.map((message): Command => ({ type: 'edit-notifications', dequeue: [messageKey(message)] })),
  anyMessage.map((message): Command => ({ type: 'edit-notifications', queue: [message] })),
  anyNodeName.map((node): Command => ({ type: 'record-leader', node })),
  fc
    .constantFrom(0, 4_096, 65_536, 65_536)
    .map((bytesMax): Command => ({ type: 'limit-health-history', bytesMax })),
)

const anyName = fc.constantFrom('web', 'Web', 'db')
const ports = [
  { name: 'http', port: 80, isDefault: true },
  { name: 'admin', port: 81, isDefault: false },
]
const anyMeshService = fc.oneof(
  anyName.map(mesh.native),
  anyName.map((name) => mesh.sidecarOf(name)),
  anyName.map((name) => ({ ...mesh.plain(name), ports })),
  fc.constantFrom(mesh.gateway('in', 'ingress'), mesh.gateway('out', 'terminating')),
)

const anyIntention: fc.Arbitrary<Command> = fc
  .record({
    destination: fc.constantFrom('db', '*'),
    Name: anyName,
    Action: fc.constantFrom('allow', 'deny', ''),
  })
  .map(({ destination, Name, Action }) => {
    const source = intentionSource.fromJson({ Name, Action, Precedence: 9, Type: 'consul' })
    const change = Action
      ? { operation: 'put' as const, source }
      : { operation: 'delete' as const, name: Name }
    return { type: 'change-intention', destination, change, bytesMax: 100_000, countMax: 100 }
  })

/** The state does not read certificates. */
function authority(id: string, isCurrent: boolean): Planned {
  const root = {
    id,
    name: 'root',
    serialNumber: 1,
    signingKeyId: id,
    externalTrustDomain: 'domain',
    notBeforeMs: nowMs,
    notAfterMs: 2 * nowMs,
    rootCert: `certificate ${id}`,
    intermediateCerts: [],
    active: true,
    privateKeyType: 'ec',
    privateKeyBits: 256,
    rotatedOutAtMs: undefined,
  }
  const key = { id, privateKey: `key ${id}`, rootCert: root.rootCert, intermediateCert: '' }
  const provider = { provider: 'consul', config: { LeafCertTTL: '72h' }, state: undefined }
  const configuration = {
    clusterId: 'domain',
    ...provider,
    forceWithoutCrossSigning: false,
    earlierLeavesEndMs: 0,
  }
  return (store) => {
    const rows = ['CA root', 'CA key', 'CA configuration'].flatMap((name) =>
      rowsOf<{ modifyIndex: number }>(store, name),
    )
    const version = isCurrent ? Math.max(0, ...rows.map(({ modifyIndex }) => modifyIndex)) : 1
    return { type: 'set-authority', version, roots: [root], keys: [key], configuration }
  }
}

const anyMeshNode = fc.constantFrom('n1', 'n2')
const anyMesh: fc.Arbitrary<Planned> = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.tuple(anyMeshService, anyMeshNode, anyStatus).map((all) => mesh.register(...all)),
  },
  fc.tuple(anyMeshService, anyMeshNode).map(([service, node]): Command => ({
    type: 'transaction',
    operations: [{ on: 'service', verb: 'set', node, service, index: 0 }],
  })),
  {
    weight: 2,
    arbitrary: fc
      .tuple(fc.constantFrom('web', 'db', 'web-proxy', 'out', ''), anyMeshNode)
      .map((all) => mesh.deregister(...all)),
  },
  {
    weight: 4,
    arbitrary: fc.constantFrom(
      mesh.linking('out', 'db', '*'),
      mesh.listening('in', 'http', 'web'),
      mesh.listening('in', 'tcp', 'db'),
      mesh.putEntry('service-defaults', 'web', { Protocol: 'http' }),
      mesh.putEntry('service-defaults', 'db', { MeshGateway: { Mode: 'local' } }),
      mesh.putEntry('service-splitter', 'web', { Splits: [{ Weight: 100 }] }),
      mesh.putEntry('service-resolver', 'web', { Redirect: { Service: 'db' } }),
      mesh.putEntry('service-resolver', 'db', { Redirect: { Service: 'web' } }),
      mesh.deleteEntry('service-defaults', 'web'),
      mesh.deleteEntry('service-resolver', 'web'),
      mesh.deleteEntry('service-splitter', 'web'),
      mesh.deleteEntry('terminating-gateway', 'out'),
      changeEntries([{ delete: { kind: 'ingress-gateway', name: 'in' }, cas: 1 }]),
    ),
  },
  { weight: 2, arbitrary: anyIntention },
  fc.tuple(fc.constantFrom('aa', 'bb'), fc.boolean()).map((all) => authority(...all)),
  fc.constant<Command>({ type: 'count-leaf' }),
  fc.option(anyName, rarely).map((service): Command => {
    const search = { ...aPreparedQuery().search, service: service ?? '', connect: true }
    const query = service === undefined ? undefined : aPreparedQuery({ name: 'in-mesh', search })
    return { type: 'set-connect-query', id: 'd'.repeat(36), isNew: true, query }
  }),
)

export const anyLevel4Command: fc.Arbitrary<Planned> = fc.oneof(
  { weight: 6, arbitrary: anyProtection },
  { weight: 5, arbitrary: anyClusterService },
  { weight: 4, arbitrary: anyMesh },
  { weight: 2, arbitrary: anyOverride },
  anyExpiry,
  anyReport,
)
