/** No token can use up what operators need in an incident, and an override stays with its host. */
import { expect, test } from 'vitest'
import { countConditions, countMaxFor } from '../../../src/api/count-limit.ts'
import { allRights, Rights } from '../../../src/api/rights.ts'
import { entriesMax } from '../../../src/features/mesh/writes/apply.ts'
import { entryTable } from '../../../src/features/mesh/entries/table.ts'
import { changeOverrides, overridesMax, overrideTable } from '../../../src/features/overrides/table.ts'
import { aNode, aService } from '../../state/builders.ts'
import { aclWorld, type AclWorld } from '../../support/acl-world.ts'

const origin = { accessorId: '', description: '', reason: '', setAt: 1 }
const weights = { parts: { weights: { passing: 5, warning: 1 } }, origin }
const drain = { parts: { maintenance: 'disks' }, origin }
const put = 'PUT /v1/catalog/override'

function register(
  { registry }: AclWorld,
  name: string,
  service?: { id: string; name: string },
  id = '',
): void {
  const node = aNode({ id, name })
  registry.apply({
    type: 'register',
    node,
    skipNodeUpdate: false,
    service: service && aService(service),
    checks: [],
  })
}

async function filledByWeb({ isPresent }: { isPresent: boolean }) {
  const world = aclWorld()
  const changes = Array.from({ length: overridesMax - 1 }, (_, at) => {
    if (isPresent) register(world, `n${at % 200}`, { id: `web-${at}`, name: 'web' })
    return { node: `n${at % 200}`, serviceId: `web-${at}`, serviceName: 'web', set: weights }
  })
  const restarting = { node: 'host', serviceId: 'db-0', serviceName: 'db', set: drain }
  world.registry.apply(changeOverrides([restarting, ...changes]))
  for (const name of ['web', 'db']) register(world, 'host', { id: `${name}-new`, name })
  const Rules = 'service_prefix "" { policy = "write" } node_prefix "" { policy = "write" }'
  await world.ask('PUT /v1/acl/policy', { Name: 'deploy', Rules })
  const token = await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'deploy' }] })
  const { SecretID } = token.json as { SecretID: string }
  return { world, set: async (body: object) => (await world.ask(put, body, SecretID)).status }
}

test('overrides of absent instances give way, but not the drain of another service', async () => {
  const { world, set } = await filledByWeb({ isPresent: false })
  expect(await set({ Node: 'host', ServiceID: 'web-new', Weights: { Passing: 1 } })).toBe(200)
  const rows = world.registry.state.table(overrideTable).rows()
  expect([rows.size < overridesMax, rows.where('service', 'db').length]).toEqual([true, 1])
}, 60_000)

test('a service that fills the table blocks only itself', async () => {
  const { world, set } = await filledByWeb({ isPresent: true })
  const web = { Node: 'host', ServiceID: 'web-new', Maintenance: 'why' }
  expect(await set(web)).toBe(500)
  expect(await set({ Node: 'host', ServiceID: 'db-new', Weights: { Passing: 0 } })).toBe(200)
  expect(await set({ Node: 'host', Maintenance: 'why' })).toBe(200)
  expect((await world.ask(put, web)).status).toBe(200)
}, 60_000)

test('urgent writes and operators each have a reserve, and a count near its limit is a condition', () => {
  const authorizer = { id: '', allows: () => true, allowsAllBelow: () => true }
  const operator = new Rights(undefined, undefined, { accessorId: '', authorizer })
  const maxFor = (rights: Rights, isUrgent: boolean): number =>
    countMaxFor(100, rights, { count: 101, isUrgent: () => isUrgent })
  expect([maxFor(allRights, false), maxFor(allRights, true), maxFor(operator, false)]).toEqual([
    100, 110, 120,
  ])
  const conditionsAt = (count: number) =>
    countConditions('many-overrides', { what: 'x', count, limit: 100, remedy: '' })
  expect([conditionsAt(89).length, conditionsAt(90).length]).toEqual([0, 1])
})

test.each(['leaves first', 'is renamed in place'])('a drain follows a host that %s', async (how) => {
  const world = aclWorld()
  const id = '11111111-1111-4111-8111-111111111111'
  register(world, 'c9', { id: 'web-1', name: 'web' }, id)
  await world.ask(put, [
    { Node: 'c9', Maintenance: 'disks' },
    { Node: 'c9', ServiceID: 'web-1', Weights: { Passing: 5 } },
  ])
  if (how === 'leaves first')
    world.registry.apply({ type: 'deregister', node: 'c9', serviceId: '', checkId: '' })
  register(world, 'c9.example', { id: 'web-1', name: 'web' }, id)
  expect((await world.ask('GET /v1/health/service/web')).json).toMatchObject([
    { Service: { Weights: { Passing: 5 } }, Checks: [{ CheckID: '_node_maintenance' }] },
  ])
  expect((await world.ask('GET /v1/catalog/overrides?node=c9')).json).toEqual([])
})

test('a full table of entries still takes an intention that denies', async () => {
  const world = aclWorld()
  await world.ask('PUT /v1/acl/policy', {
    Name: 'db',
    Rules: 'service "db" { policy = "write" intentions = "write" }',
  })
  const token = await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'db' }] })
  const { SecretID } = token.json as { SecretID: string }
  // To write them all would take seconds.
  Object.defineProperty(world.registry.state.table(entryTable).rows(), 'size', { value: entriesMax })
  const statusOf = async (Action: string): Promise<number> =>
    (await world.ask('PUT /v1/connect/intentions/exact?source=web&destination=db', { Action }, SecretID))
      .status
  expect([await statusOf('allow'), await statusOf('deny')]).toEqual([500, 200])
})
