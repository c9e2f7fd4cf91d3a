import { expect, test } from 'vitest'
import { tokens } from '../../support/access-control.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { imported, peersIn } from '../peering/reads/imports.ts'

const nodes = 'node_prefix "" { policy = "read" }'
const rules = {
  root: 'node_prefix "" { policy = "write" } service_prefix "" { policy = "write" } peering = "read"',
  mail: `${nodes} service "Mail" { policy = "read" }`,
  db: `${nodes} service "db" { policy = "read" }`,
  oneNode: 'node "n2" { policy = "read" } service_prefix "" { policy = "read" }',
  operator: 'operator = "read" service_prefix "" { policy = "read" }',
}
const counts = (passing: number, warning = 0, critical = 0) => ({ passing, warning, critical })

async function world() {
  const { api, registry } = registryWorld({}, tokens(rules).access)
  const peers = peersIn((command) => registry.write(command))
  await ask(api, 'PUT /v1/catalog/register', {
    body: { Node: 'here', Address: '10.0.0.1', Service: { Service: 'mail' } },
    headers: { 'x-consul-token': 'root' },
  })
  await peers.create('east', { state: 'FAILING', sharedNames: ['mail'] })
  await peers.create('west')
  await peers.put(
    imported('Mail', 1),
    imported('Mail', 2, { status: 'critical' }),
    imported('db', 1, { status: 'none' }),
    imported('db', 3, { status: 'warning' }),
  )
  const get = (query: string, token = 'root') =>
    ask(api, `GET /v1/internal/ui/peers?${query}`, { headers: { 'x-consul-token': token } })
  return { api, peers, get }
}

test('a datacenter without peerings has an empty list', async () => {
  expect((await ask(registryWorld().api, 'GET /v1/internal/ui/peers?totals')).json).toEqual([])
})

test('shared names are always listed, and other imports only on request', async () => {
  const { get } = await world()
  const mail = { Name: 'Mail', Instances: counts(1, 0, 1) }
  const east = {
    Name: 'east',
    State: 'FAILING',
    SharedNames: [{ ...mail, LocalInstances: 1, LocalNodes: ['here'] }],
  }
  expect((await get('')).json).toEqual([east, { Name: 'west', State: 'ACTIVE', SharedNames: [] }])
  expect((await get('totals')).json).toMatchObject([
    { Totals: { Services: 2, Instances: counts(2, 1, 1) } },
    { Totals: { Services: 0, Instances: counts(0) } },
  ])
  expect((await get('imports-of=east')).json).toEqual([
    { ...east, Imports: [{ Name: 'db', Instances: counts(1, 1) }, mail] },
  ])
})

test('a new peering does not show the rows of its predecessor', async () => {
  const { peers, get } = await world()
  await peers.delete('east')
  await peers.create('east', { isListAwaited: true, sharedNames: ['mail'] })
  expect((await get('imports-of=east')).json).toMatchObject([
    { SharedNames: [{ Awaited: true, Instances: counts(0) }], Imports: [] },
  ])
})

test.for([
  ['mail', '', [{ Name: 'east', SharedNames: [{ Name: 'Mail' }] }]],
  ['db', '', []],
  ['db', 'imports-of=east', [{ SharedNames: [], Imports: [{ Name: 'db' }] }]],
  [
    'oneNode',
    'totals',
    [
      {
        SharedNames: [{ LocalNodes: [], Hidden: 'instances' }],
        Totals: { Services: 1, Instances: counts(0, 0, 1) },
      },
    ],
  ],
  ['operator', 'totals', [{ SharedNames: [], Totals: { Services: 0 } }, { Name: 'west' }]],
] as const)('the token %s sees only what it may read, with %j', async ([token, query, expected]) => {
  const { json, headers } = await (await world()).get(query, token)
  expect(json).toMatchObject(expected)
  expect(headers['X-Consul-Results-Filtered-By-Acls']).toBe('true')
})

test.for([
  ['east', 'root', 'infra'],
  ['east', 'mail', undefined],
  ['ns-infra', 'mail', 'infra'],
] as const)('behind the peer %s, the token %s sees the namespace %s', async ([name, token, expected]) => {
  const { peers, get } = await world()
  await peers.delete('east')
  await peers.create(name, { pairedNamespace: 'infra', sharedNames: ['mail'] })
  await peers.put(imported('Mail', 1, { peer: name }))
  const [summary] = (await get('', token)).json as { Name: string; Namespace?: string }[]
  expect([summary?.Name, summary?.Namespace]).toEqual([name, expected])
})

test('the summary of a namespace counts a shared name only while it is down, in place of its local instances', async () => {
  const { api, peers } = await world()
  const summary = async (token = 'root') =>
    (await ask(api, 'GET /v1/internal/ui/namespaces', { headers: { 'x-consul-token': token } })).json
  expect(await summary()).toMatchObject([{ Services: 1, DownServices: 0 }])
  await peers.remove(imported('Mail', 1))
  const Failing = [{ Name: 'Mail', State: 'down', Shared: true }]
  expect(await summary()).toMatchObject([{ Services: 1, DownServices: 1, Failing }])
  expect(await summary('db')).toMatchObject([{ DownServices: 0, Failing: [] }])
  await peers.update('east', { awaited: ['mail'] })
  expect(await summary()).toMatchObject([{ DownServices: 0 }])
})
