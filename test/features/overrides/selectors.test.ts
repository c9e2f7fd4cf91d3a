/** Weights that were set by tag also apply to instances that register later. */
import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import type { HealthEntry, Override } from '../../../sdk/src/records/catalog.ts'
import { ask, registryWorld, type RegistryWorld } from '../../support/api-world.ts'

type Step = (world: RegistryWorld) => Promise<unknown>

const send =
  (line: string, body: object | string = ''): Step =>
  async ({ api }) =>
    expect(await ask(api, line, { body })).toMatchObject({ status: 200 })
const register = (ID: string, Tags: readonly string[], { Service = 'web', Status = 'passing' } = {}): Step =>
  send('PUT /v1/catalog/register', {
    Node: 'host',
    Address: '10.0.0.1',
    Service: { ID, Service, Tags },
    Check: { Name: ID, ServiceID: ID, Status },
  })
const deregister = (ServiceID: string): Step =>
  send('PUT /v1/catalog/deregister', { Node: 'host', ServiceID })
const set = (ServiceID: string, Passing: number, WithTag?: string): Step =>
  send('PUT /v1/catalog/override', { Node: 'host', ServiceID, Weights: { Passing }, WithTag })
const remove = (query: string): Step => send(`DELETE /v1/catalog/override?${query}`)
const restore: Step = ({ registry }) => registry.restore(Readable.from([...registry.snapshot().content]))

async function rolledBack(...steps: readonly Step[]): Promise<RegistryWorld> {
  const world = registryWorld()
  for (const step of [register('a', ['v1']), register('b', ['v2']), set('b', 0, 'V2'), ...steps])
    await step(world)
  return world
}

const get = async <T>({ api }: RegistryWorld, target: string): Promise<T[]> =>
  JSON.parse((await ask(api, `GET ${target}`)).text) as T[]

test.each<[string, Step[], string]>([
  [
    'a canary that returns under a new ID stays rolled back',
    [deregister('b'), register('c', ['v2'])],
    'a=1 c=0',
  ],
  ['also after a restore', [deregister('b'), restore, register('c', ['V2'])], 'a=1 c=0'],
  ['and under its old ID', [deregister('b'), register('b', ['v2'])], 'a=1 b=0'],
  ['an instance that gets the tag gets the weight', [register('a', ['v2'])], 'a=0 b=0'],
  ['one that loses the tag loses the weight', [register('b', ['v3']), register('c', ['v2'])], 'a=1 b=1 c=0'],
  ['or gets that of its new tag', [set('a', 7, 'v1'), register('b', ['v1'])], 'a=7 b=7'],
  ['the newest tag wins', [set('a', 7, 'v1'), register('c', ['v1', 'v2'])], 'a=7 b=0 c=7'],
  [
    'a weight for one instance wins',
    [set('b', 3), register('b', ['v2', 'x']), register('c', ['v2'])],
    'a=1 b=3 c=0',
  ],
  [
    'a removal from one instance outlasts a change of its health',
    [remove('node=host&service-id=b'), register('b', ['v2'], { Status: 'warning' })],
    'a=1 b=1',
  ],
  [
    'a reset of the service ends it',
    [remove('service=web&part=weights'), register('c', ['v2'])],
    'a=1 b=1 c=1',
  ],
  [
    'a removal by tag ends only that tag',
    [set('a', 7, 'v1'), remove('service=web&with-tag=v2'), register('c', ['v2'])],
    'a=7 b=1 c=1',
  ],
])('%s', async (_case, steps, weights) => {
  const rows = await get<HealthEntry>(await rolledBack(...steps), '/v1/health/service/web')
  expect(rows.map(({ Service }) => `${Service.ID}=${Service.Weights.Passing}`).join(' ')).toBe(weights)
})

test('only the selector remains of instances that have left, and other services get nothing', async () => {
  const world = await rolledBack(deregister('b'), register('db', ['v2'], { Service: 'db' }))
  expect(await get<Override>(world, '/v1/catalog/overrides')).toMatchObject([
    { Node: '', ServiceID: '', ServiceName: 'web', WithTag: 'v2', Weights: { Passing: 0 } },
  ])
})

test.each([
  [{ Weights: { Passing: 0 }, WithTag: 'v2' }, 'does not have the tag "v2"'],
  [{ Maintenance: 'repair', WithTag: 'v1' }, 'WithTag applies only to Weights'],
])('%j is refused', async (change, reason) => {
  const body = { Node: 'host', ServiceID: 'a', ...change }
  const { status, text } = await ask((await rolledBack()).api, 'PUT /v1/catalog/override', { body })
  expect([status, text]).toEqual([400, expect.stringContaining(reason)])
})
