import { describe, expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { shutdownReason } from '../../../src/domain/maintenance.ts'
import { hostHeader } from '../../../src/features/cluster-services/leader-handlers.ts'
import { ownerPrefix } from '../../../src/features/cluster-services/routes.ts'
import type { StampGuard } from '../../../src/ports/stamp.ts'
import { ask } from '../../support/api-world.ts'
import { clusterWorld } from './world.ts'

const maintain = (id: string, reason: string): string =>
  `PUT service/maintenance/${id}?enable=true&reason=${encodeURIComponent(reason)}`

describe.each([
  ['a cluster service', '10.1.0.7'],
  ["an agent's service", '10.2.0.7'],
])('%s', (_, address) => {
  test.each([
    ['repairs', 'more repairs', 'repairs'],
    ['repairs', shutdownReason, 'repairs'],
    [shutdownReason, shutdownReason, shutdownReason],
    [shutdownReason, 'repairs', 'repairs'],
    [shutdownReason, '', 'no reason was provided'],
  ])('maintenance for "%s" and then "%s" has the reason "%s"', async (first, second, kept) => {
    const world = await clusterWorld()
    await world.register('a', address)
    for (const reason of [first, second]) await world.send(maintain('a', reason))
    expect((await world.send('GET checks')).json).toMatchObject({
      '_service_maintenance:a': { Notes: expect.stringContaining(kept), Status: 'critical' },
    })
  })
})

test.each([
  ['drained', 1],
  ['serving', 0],
  ['local', 1],
  ['unknown', 0],
])("the SDK's filter for the %s instance gives the result of a scan, without one", async (id, count) => {
  const world = await clusterWorld()
  for (const each of ['drained', 'serving', 'other'])
    await world.register(each, '10.1.0.7', { Check: { TTL: '9s' } })
  await world.register('local', '10.2.0.7')
  for (const each of ['drained', 'local', 'other']) await world.send(maintain(each, shutdownReason))
  const { catalog } = world.registry.state
  const [readCheck, seen] = [catalog.check.bind(catalog), new Set<string>()]
  catalog.check = (node, checkId) => (seen.add(checkId), readCheck(node, checkId))
  const read = async (filter: string) => {
    const { json } = await world.send(`GET checks?filter=${encodeURIComponent(filter)}`)
    return { json, hasScanned: seen.delete('service:other') }
  }
  const filter = `CheckID == "_service_maintenance:${id}"`
  const { json, hasScanned } = await read(`(${filter})`)
  expect([Object.keys(json as object).length, hasScanned]).toEqual([count, true])
  expect((await read(filter)).json).toEqual(json)
  // The leader's tasks read all checks too, for a moment after the registrations.
  await eventually('a read touches no other instance', async () => !(await read(filter)).hasScanned)
})

test('a host whose cluster services are in other namespaces cannot drain the server by mistake', async () => {
  const [world, other] = [await clusterWorld(), await clusterWorld()]
  await other.register('a', '10.1.0.7')
  world.registry.namespaces.others = () => new Map(['dev', 'prod'].map((name) => [name, other.registry]))
  const drainFrom = (address: string) =>
    world.send('PUT maintenance?enable=true', '', { 'x-forwarded-for': address })
  expect(await drainFrom('10.1.0.7')).toMatchObject({
    status: 409,
    text: expect.stringMatching(/-namespace=dev' and .*-namespace=prod'/),
  })
  expect(world.local.checks().size).toBe(0)
})

test.each([
  [false, 0],
  [true, 1],
])(
  'ending no maintenance, as a retry: %s, writes %d entries, against a late first attempt',
  async (needsEntry, count) => {
    const { register, registry, leader } = await clusterWorld()
    await register('a', '10.1.0.7')
    const before = registry.index
    const guard: StampGuard = { needsEntry, propose: (append) => append() }
    const line = `PUT ${ownerPrefix}service/maintenance/a?enable=false`
    const { status } = await ask((request) => leader({ ...request, guard }), line, {
      headers: { [hostHeader]: '-' },
    })
    expect([status, registry.index - before]).toEqual([200, count])
  },
)
