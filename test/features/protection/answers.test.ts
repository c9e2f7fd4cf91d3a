/** What readers see of protected instances. */
import { expect, test } from 'vitest'
import { aclWorld } from '../../support/acl-world.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { nodesOf, World, type Row } from './world.ts'

const header = 'X-Proconsul-Protected'

async function failed(nodes: string, world = new World()): Promise<World> {
  await world.begin(nodes)
  world.set(nodes, 'critical')
  await world.pass()
  return world
}

test.each([
  [undefined, '', 'critical'],
  [undefined, '?passing', 'passing'],
  [undefined, '?protect-status=warning', 'warning'],
  [undefined, '?passing&protect-status=critical', 'critical'],
  ['warning', '', 'warning'],
  ['warning', '?passing', 'passing'],
])('with protect-status %s, the read %j shows %s', async (status, query, Status) => {
  const world = new World()
  if (status) world.meta = { ...world.meta, 'protect-status': status }
  await failed('a', world)
  const { json, headers } = await ask(world.server.api, `GET /v1/health/service/web${query}`)
  const Output = Status === 'critical' ? 'db' : 'Protected against mass failure, but critical: db'
  expect(json).toMatchObject([{ Protected: true, Checks: [{ Status, Output }] }])
  expect(headers[header]).toBe('true')
  expect((await ask(world.server.api, 'GET /v1/health/checks/web')).json).toMatchObject([
    { Status: 'critical' },
  ])
})

test('the header tells nothing to a token that sees no protected instance', async () => {
  const access = aclWorld()
  await failed('a', new World({ ...registryWorld(), registry: access.registry }))
  const read = 'GET /v1/health/service/web?passing'
  expect((await access.ask(read)).headers[header]).toBe('true')
  const { json, headers } = await access.ask(read, '', '')
  expect([json, headers[header]]).toEqual([[], undefined])
})

test('an unknown status in the request is refused', async () => {
  const reply = await ask(new World().server.api, 'GET /v1/health/service/web?protect-status=up')
  expect(reply).toMatchObject({ status: 400, text: expect.stringContaining('"up"; use passing') })
})

test('the end wakes blocking queries, also those for the summaries of the web UI', async () => {
  const world = await failed('ab')
  const next = async (target: string) => {
    const { headers } = await ask(world.server.api, `GET ${target}`)
    return ask(world.server.api, `GET ${target}&index=${headers['X-Consul-Index']}`)
  }
  const summaries = '/v1/internal/ui/services?health'
  expect((await ask(world.server.api, `GET ${summaries}`)).json).toMatchObject([{ InstancesProtected: 2 }])
  await world.pass(14 * 60_000)
  const waiting = Promise.all([next('/v1/health/service/web?passing'), next(summaries)])
  await world.pass(60_000)
  const [health, summary] = await waiting
  expect([health.json, health.headers[header]]).toEqual([[], undefined])
  expect(summary.text).not.toContain('InstancesProtected')
})

test('prepared queries prefer healthy instances elsewhere, then their own protected ones, then any', async () => {
  const [here, second, third] = [await failed('ab'), await failed('m'), await new World().begin('x')]
  const { api, registry } = here.server
  registry.others.set('dc2', second.server.api).set('dc3', third.server.api)
  const Service = { Service: 'web', OnlyPassing: true, Failover: { NearestN: 2 } }
  await ask(api, 'POST /v1/query', { body: { Name: 'q', Service } })
  const execute = async () => {
    const { json, headers } = await ask(api, 'GET /v1/query/q/execute')
    const { Nodes, Datacenter } = json as { Nodes: Row[]; Datacenter: string }
    expect(Nodes.flatMap(({ Checks }) => Checks).filter(({ Status }) => Status !== 'passing')).toEqual([])
    return [nodesOf(Nodes).split('').toSorted().join(''), Datacenter, headers[header]]
  }
  expect(await execute()).toEqual(['x', 'dc3', undefined])
  third.deregister('x')
  expect(await execute()).toEqual(['ab', 'dc1', 'true'])
  here.deregister('ab')
  expect(await execute()).toEqual(['m', 'dc2', 'true'])
  await here.begin('abc')
  here.set('ab', 'critical')
  expect(await execute()).toEqual(['abc', 'dc1', 'true'])
})

test('the limit of a prepared query drops a registered weight 0 first, and its whole answer lists it', async () => {
  const world = await new World().begin('abc')
  world.set('ab', 'passing', { weights: { passing: 0, warning: 1 } })
  const { api } = world.server
  await ask(api, 'POST /v1/query', { body: { Name: 'q', Service: { Service: 'web' } } })
  const execute = async (limit: number): Promise<string> =>
    nodesOf(((await ask(api, `GET /v1/query/q/execute?limit=${limit}`)).json as { Nodes: Row[] }).Nodes)
  for (let round = 0; round < 10; round++) {
    expect(await execute(1)).toBe('c')
    expect(await execute(2)).toMatch(/^(c[ab]|[ab]c)$/)
  }
  expect(await execute(0)).toHaveLength(3)
})
