/** The way from the catalog into an imitation of Kubernetes. */
import { expect, test } from 'vitest'
import { withToken } from '../../../src/api/with-token.ts'
import { exportOf } from '../../../src/features/kubernetes/exports.ts'
import { slices } from '../../../src/features/kubernetes/objects.ts'
import { apiRequest } from '../../../src/ports/request.ts'
import { aclWorld } from '../../support/acl-world.ts'
import { imported, peersIn } from '../peering/reads/imports.ts'
import { anEndpoint, aService, aSlice, type KubeObject } from './objects.ts'
import { World } from './world.ts'

async function register(
  world: World,
  ID: string,
  { Status = 'passing', ...fields }: Record<string, unknown> = {},
): Promise<void> {
  const [name, number] = ID.split('-')
  const Service = {
    ID,
    Service: name,
    Address: `10.0.0.${number}`,
    Port: 5000,
    Tags: ['k8s-export'],
    ...fields,
  }
  const body = { Node: 'vm', Address: '10.0.0.99', Service, Check: { Name: ID, ServiceID: ID, Status } }
  expect(await world.api(apiRequest('PUT', '/v1/catalog/register', body))).toMatchObject({ status: 200 })
}

/** Such as `10.0.0.1:5000, 10.0.0.2:5000 unready`. */
function endpoints({ kube }: World, name = 'orders'): string {
  const own = kube
    .list('endpointslices')
    .map((each) => slices.read(each))
    .filter(({ service }) => service === name)
  const all = own.flatMap((slice) =>
    slice.endpoints.map(
      ({ address, isReady }) => `${address}:${slice.ports[0]?.port}${isReady ? '' : ' unready'}`,
    ),
  )
  return all.toSorted().join(', ')
}

test('a service with the tag gets a Service whose endpoints follow who gets traffic', async () => {
  const world = await World.start()
  const { kube } = world
  await register(world, 'orders-1')
  await register(world, 'orders-2', { Port: 5001, Status: 'warning' })
  await register(world, 'orders-3', { Tags: [] })
  await register(world, 'private-4', { Tags: [] })
  await register(world, 'sidecar-5', { Kind: 'connect-proxy', Proxy: { DestinationServiceName: 'orders' } })
  world.agent({ exportNamespace: 'default' })
  await world.inTime(() => endpoints(world) === '10.0.0.1:5000, 10.0.0.2:5001')
  expect(kube.list('services').map(({ metadata }) => metadata.name)).toEqual(['kubernetes', 'orders'])
  expect(kube.get('services', 'default/orders')).toMatchObject({ spec: { ports: [{ port: 80 }] } })

  await register(world, 'orders-1', { Status: 'critical', Meta: { 'k8s-port': '5432' } })
  await world.inTime(() => endpoints(world) === '10.0.0.1:5000 unready, 10.0.0.2:5001')
  expect(kube.get('services', 'default/orders')).toMatchObject({ spec: { ports: [{ port: 5432 }] } })
  await register(world, 'orders-1')
  await register(world, 'orders-2', { Weights: { Passing: 0, Warning: 1 } })
  await world.inTime(() => endpoints(world) === '10.0.0.1:5000, 10.0.0.2:5000 unready')

  kube.delete('endpointslices', 'default/orders.ipv4-5000-0')
  await world.inTime(() => endpoints(world) !== '')
  const writes = kube.writes.length
  await world.pass(30_000, 1_000)
  expect(kube.writes).toHaveLength(writes)
  expect(world.instances('orders-default')).toEqual([])
})

test('the instances of a shared name are not exported', async () => {
  const world = await World.start()
  await register(world, 'orders-1')
  world.agent({ exportNamespace: 'default' })
  await world.inTime(() => endpoints(world) === '10.0.0.1:5000')
  const peers = peersIn((command) => world.registry.write(command))
  await peers.create('east')
  await peers.put(imported('orders', 2, { Service: { Tags: ['k8s-export'] } }))
  await peers.update('east', { sharedNames: ['orders'] })
  await world.inTime(() => endpoints(world) === '')
})

test('the tag of a listed name asks for no export', async () => {
  const world = await World.start()
  await register(world, 'orders-1')
  const peers = peersIn((command) => world.registry.write(command))
  await peers.create('east')
  // A local service with this name would be reported, because Kubernetes does not allow it.
  await peers.put(imported('old_mail', 2, { Service: { Tags: ['k8s-export'] } }))
  await peers.update('east', { sharedNames: ['old_mail'], listedNames: ['old_mail'] })
  const agent = world.agent({ exportNamespace: 'default' })
  await world.inTime(() => endpoints(world) === '10.0.0.1:5000')
  await world.pass(30_000, 1_000)
  expect(agent.conditions()).toEqual([])
})

test('a Service without instances keeps its address for ten minutes, also across a change of the writer', async () => {
  const world = await World.start()
  await register(world, 'orders-1')
  const first = world.agent({ register: false, exportNamespace: 'default' })
  await world.inTime(() => endpoints(world))
  await first.stop()
  await register(world, 'orders-1', { Tags: [] })
  world.agent({ name: 'b', register: false, exportNamespace: 'default' })
  await world.inTime(() => endpoints(world) === '')
  await world.pass(500_000, 10_000)
  expect(world.kube.get('services', 'default/orders')).toBeDefined()
  await world.pass(110_000, 10_000)
  await world.inTime(() => !world.kube.get('services', 'default/orders'))
})

test('Services in an earlier namespace stay for the pods that call them, and are reported', async () => {
  const world = await World.start()
  await register(world, 'orders-1')
  const first = world.agent({ register: false, exportNamespace: 'default' })
  await world.inTime(() => endpoints(world))
  await first.stop()
  const second = world.agent({ register: false, exportNamespace: 'shop' })
  await world.inTime(() => endpoints(world) === '10.0.0.1:5000, 10.0.0.1:5000')
  await world.inTime(() => second.says('kubernetes-problems').includes('kubectl delete service -n default'))
  world.kube.delete('services', 'default/orders')
  await world.inTime(() => second.conditions().length === 0)
})

test('objects of others are never changed, and pods are not copied back', async () => {
  const world = await World.start()
  const { kube } = world
  kube.put(aService('orders', { namespace: 'default' }))
  kube.put(
    aService('web', { annotations: { 'service-tags': 'k8s-export' } }),
    aSlice('web', [anEndpoint('web-1')]),
  )
  await register(world, 'orders-1')
  await register(world, 'a_b-2')
  const agent = world.agent({ exportNamespace: 'default' })
  await world.inTime(() => world.pods() && agent.warnings.length === 2)
  await world.pass(2_000)
  expect(agent.warnings.toSorted()).toEqual([
    expect.stringContaining('a_b is not exported: give it a name'),
    expect.stringContaining('someone else created the Service default/orders'),
  ])
  expect(kube.writes).toEqual([])
  kube.refuse = (what) => (what.startsWith('POST') ? 403 : undefined)
  kube.delete('services', 'default/orders')
  await world.inTime(() =>
    /services default\/orders.*bind a Role in default/.test(agent.says('kubernetes-problems')),
  )
  kube.refuse = () => undefined
  await world.inTime(() => endpoints(world) === '10.0.0.1:5000')
})

const exporting = { register: false, exportNamespace: 'default' }

test.each([
  [{}, {}],
  [{ 'consul.hashicorp.com/service-sync': 'true' }, {}],
  [
    { 'kubectl.kubernetes.io/last-applied-configuration': '{"consul.hashicorp.com/service-sync":"false"}' },
    { 'consul.hashicorp.com/service-sync': 'false' },
  ],
])(
  'a Service that gets a selector loses our marks and endpoints, and then stays as it is: %j',
  async (given, kept) => {
    const world = await World.start()
    const { kube } = world
    await register(world, 'orders-1')
    const agent = world.agent(exporting)
    await world.inTime(() => endpoints(world))
    const { metadata } = kube.get('services', 'default/orders') as KubeObject
    const spec = { selector: { app: 'orders' }, ports: [{ name: 'http', port: 80, targetPort: 8080 }] }
    kube.put({
      kind: 'Service',
      metadata: { ...metadata, annotations: { ...metadata.annotations, ...given } },
      spec,
    })
    const marks = (): object => kube.get('services', 'default/orders')?.metadata.labels ?? {}
    await world.inTime(() => endpoints(world) === '' && Object.keys(marks()).length === 0)
    await world.inTime(() => agent.says('kubernetes-problems').includes('has a selector'))
    const taken = kube.get('services', 'default/orders')
    expect([taken?.['spec'], taken?.metadata.annotations]).toEqual([spec, { ...given, ...kept }])
    await register(world, 'orders-1', { Tags: [] })
    await world.inTime(() => agent.conditions().length === 0)
    await world.pass(700_000, 10_000)
    expect(kube.get('services', 'default/orders')).toBe(taken)
  },
)

/** What 0.5.0 has exported, and a team has then made a load balancer. */
function exportAsBefore({ kube }: World, name: string): void {
  const marks = { namespace: 'default', annotations: { 'proconsul.io/node': 'k8s' } }
  const spec = { type: 'LoadBalancer', ports: [{ name: 'default', port: 80, nodePort: 30_080 }] }
  const slice = aSlice(name, [{ addresses: ['10.0.0.1'] }], {
    name: `${name}.ipv4-5000-0`,
    ports: [{ name: 'default', port: 5000 }],
  })
  kube.put(
    { kind: 'Service', metadata: { ...marks, name, labels: { team: 'shop' } }, spec },
    { ...slice, metadata: { ...slice.metadata, ...marks } },
  )
}

test('the exports of 0.5.0 stay as they are, and lose their endpoints when their instances are gone', async () => {
  const world = await World.start()
  const { kube } = world
  await world.api(apiRequest('PUT', '/v1/kv/proconsul/kubernetes/k8s/export', { Agent: 'old' }))
  await register(world, 'orders-1')
  exportAsBefore(world, 'orders')
  const first = world.agent(exporting)
  await world.inTime(
    () => kube.get('services', 'default/orders')?.metadata.annotations?.['proconsul.io/datacenter'],
  )
  expect(kube.writes).toEqual(['PUT services'])
  expect(kube.get('services', 'default/orders')).toMatchObject({
    metadata: { labels: { team: 'shop' } },
    spec: { type: 'LoadBalancer', ports: [{ nodePort: 30_080 }] },
  })
  await first.stop()
  exportAsBefore(world, 'ended')
  world.agent({ ...exporting, name: 'b' })
  await world.inTime(() => endpoints(world, 'ended') === '')
  expect(endpoints(world)).toBe('10.0.0.1:5000')
})

test('two datacenters with one node name change only their own exports', async () => {
  const [first, second] = [await World.start(), await World.start()]
  const { kube, kubeconfig } = await first.addCluster('shared')
  first.kube = kube
  exportAsBefore(first, 'old')
  await register(first, 'orders-1')
  first.agent({ ...exporting, kubeconfig })
  await first.inTime(() => endpoints(first))
  await register(second, 'orders-2')
  await register(second, 'reports-3')
  const other = second.agent({ ...exporting, kubeconfig, datacenter: 'dc2' })
  await second.inTime(
    () =>
      endpoints(first, 'reports') && other.says('kubernetes-problems').includes('the datacenter dc1 exports'),
  )
  for (const world of [first, second]) await world.pass(700_000, 10_000)
  expect(kube.writes.filter((write) => !write.startsWith('POST'))).toEqual([])
  expect(endpoints(first)).toBe('10.0.0.1:5000')
})

test('instances that pods cannot reach are reported, and many are divided into slices', () => {
  const row = (Address: string, Port = 80, Meta = {}): Parameters<typeof exportOf>[1][number] => ({
    Node: { Node: 'vm', Address: '10.9.9.9' },
    Service: { ID: Address || 'plain', Address, Port, Meta },
    Checks: [],
  })
  const bad = exportOf('db', [
    row('db.example'),
    row('127.0.0.1'),
    row('10.0.0.1', 0),
    row('', 80, { 'k8s-port': 'x' }),
    row('FD00:0::1'),
  ])
  expect([...bad.slices.values()].map(({ endpoints: [first] }) => String(first?.[0])).toSorted()).toEqual([
    '10.9.9.9',
    'fd00::1',
  ])
  expect(bad.problems).toEqual(
    ['give it a port', '"db.example"', '"127.0.0.1"', 'k8s-port=x'].map((part) =>
      expect.stringContaining(part),
    ),
  )
  const many = exportOf(
    'db',
    Array.from({ length: 1_001 }, (_, at) => row(`10.0.${at >> 8}.${at & 255}`)),
  )
  expect([...many.slices.values()].map((slice) => slice.endpoints.length)).toEqual([1_000, 1])
})

test.each(['node_prefix', 'service_prefix'])(
  'a token that loses its %s removes no endpoint',
  async (lost) => {
    const acl = aclWorld()
    const rules = [
      ...['node "k8s"', 'session "k8s"', 'key_prefix "proconsul/"'].map(
        (rule) => `${rule} { policy = "write" }`,
      ),
      ...['node_prefix ""', 'service_prefix ""'].map((rule) => `${rule} { policy = "read" }`),
    ]
    const policy = (given: readonly string[]): object => ({ Name: 'sync', Rules: given.join('\n') })
    const { ID } = (await acl.ask('PUT /v1/acl/policy', policy(rules))).json as { ID: string }
    const token = (await acl.ask('PUT /v1/acl/token', { Policies: [{ ID }] })).json as { SecretID: string }
    const setAddress = (Address: string): Promise<unknown> =>
      acl.ask('PUT /v1/catalog/register', {
        Node: 'vm',
        Address,
        Service: { Service: 'orders', Port: 5000, Tags: ['k8s-export'] },
      })
    const world = await World.start(acl)
    const start = () =>
      world.agent({
        register: false,
        exportNamespace: 'default',
        api: withToken(acl.api, () => token.SecretID),
      })
    await setAddress('10.0.0.1')
    const first = start()
    await world.inTime(() => endpoints(world) === '10.0.0.1:5000')

    await acl.ask(`PUT /v1/acl/policy/${ID}`, policy(rules.filter((rule) => !rule.startsWith(lost))))
    await setAddress('10.0.0.2')
    await world.inTime(() => first.says('kubernetes-problems').includes('all instances of orders'))
    await first.stop()
    const second = start()
    await world.inTime(() => second.says('kubernetes-problems').includes('all instances of orders'))
    expect(endpoints(world)).toBe('10.0.0.1:5000')
  },
)
