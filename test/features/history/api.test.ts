import { expect, test } from 'vitest'
import type { EntryJson } from '../../../src/features/history/json.ts'
import type { Command } from '../../../src/state/index.ts'
import { tokens } from '../../support/access-control.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { check, instance, limitTo } from './world.ts'

function historyApi(rules?: string) {
  const { api, registry, clock } = registryWorld(
    {},
    rules === undefined ? undefined : tokens({ t: rules }).access,
  )
  const write = (...commands: readonly Command[]): void => commands.forEach((each) => registry.apply(each))
  // With versions of keys, the registry gives each entry a time.
  write(
    { type: 'limit-key-versions', limits: { perKey: 1, bytes: 1_000 } },
    { type: 'raise-format-level', level: 4 },
  )
  write(limitTo(1_000_000), instance('web-1', 'passing'), instance('db-1', 'passing', { node: 'n2' }))
  write(
    instance('web-1', 'critical', { output: 'refused' }),
    check({ id: 'serfHealth', status: 'critical' }, 'n2'),
  )
  const get = (target: string) => ask(api, `GET /v1/health/${target}`, { headers: { 'x-consul-token': 't' } })
  const ids = async (query: string) =>
    ((await get(`history?${query}`)).json as EntryJson[]).map(({ ID }) => ID)
  return { get, ids, write, clock }
}

test('an entry has the documented fields', async () => {
  expect((await historyApi().get('history?service=web&limit=1')).json).toEqual([
    {
      ID: 5,
      Index: 16,
      Time: '2023-11-14T22:13:35Z',
      Kind: 'check',
      Node: 'n1',
      ServiceID: 'web-1',
      ServiceName: 'web',
      CheckID: 'web-1:http',
      CheckName: 'is it alive',
      From: 'passing',
      To: 'critical',
      Output: 'refused',
      StatusBefore: 'passing',
      Status: 'critical',
      Inherited: false,
    },
  ])
})

test.each([
  ['', [7, 6, 5, 4, 3, 2, 1]],
  ['service=DB', [7, 4]],
  ['service=db&service=web&node=n1', [5, 2]],
  ['instance=web-1', [5, 2]],
  ['since=2023-11-14T22:13:35Z', [7, 6, 5]],
  ['until=2023-11-14T23:13:33+01:00', [2, 1]],
  ['since=1h', []],
  ['since=36500d12h', [7, 6, 5, 4, 3, 2, 1]],
  ['after=6&after-index=17', [7]],
  // A restore has undone this entry, and used its ID again.
  ['after=6&after-index=15', [7, 6, 5]],
  ['filter=Kind==node&limit=1', [7]],
  ['before=5&limit=2', [4, 3]],
  ['after=2&limit=2', [4, 3]],
  ['after=7', []],
])('?%s selects the entries %j', async (query, expected) => {
  expect(await historyApi().ids(query)).toEqual(expected)
})

test.each([
  ['history?since=yesterday', 'invalid since "yesterday"; use a duration'],
  ['history?limit=0', 'invalid limit "0"; use a whole number from 1 to 10000'],
  ['history?after=-1', 'invalid after "-1"'],
  ['history?after-index=3', 'together with after'],
  ['timelines?failing=maybe', 'use true or false'],
  ['timelines?of=constructor', 'use services, instances or nodes'],
])('%s is refused with the remedy', async (target, text) => {
  expect(await historyApi().get(target)).toMatchObject({ status: 400, text: expect.stringContaining(text) })
})

test('a waiting reader gets the next entry', async () => {
  const { get, write, clock } = historyApi()
  const waiting = get(`history?after=7&index=${(await get('history')).headers['X-Consul-Index']}`)
  await get('history')
  write(instance('web-1', 'passing'))
  clock.advance(1_000)
  expect((await waiting).json).toMatchObject([{ ID: 8, To: 'passing' }])
})

test.each([
  ['history?service=db', undefined],
  ['history?filter=Node==n2', undefined],
  ['history?', 'node "n2" { policy = "read" } service_prefix "" { policy = "read" }'],
  ['timelines?service=db', undefined],
  ['timelines?of=instances&node=n2', undefined],
])('%s waits through changes that it would not show (%s)', async (target, rules) => {
  const { get, write, clock } = historyApi(rules)
  const indexOf = async (reply: ReturnType<typeof get>) => Number((await reply).headers['X-Consul-Index'])
  const waiting = get(`${target}&index=${await indexOf(get(target))}`)
  for (const change of [
    instance('web-1', 'passing'),
    instance('web-2', 'warning'),
    instance('db-2', 'passing', { node: 'n2' }),
  ]) {
    await get('history')
    write(change)
    clock.advance(1_000)
    await new Promise(setImmediate)
  }
  expect(await indexOf(waiting)).toBe(await indexOf(get(target)))
})

test('a reader does not wait if entries that it may have selected are evicted', async () => {
  const { get, write } = historyApi()
  const index = Number((await get('history')).headers['X-Consul-Index'])
  write(instance('db-1', 'warning', { node: 'n2' }), limitTo(10_000))
  for (let at = 0; at < 300; at++) write(instance(`s${at}-1`, 'passing'))
  const reply = await get(`timelines?of=instances&service=db&index=${index}`)
  expect(Number(reply.headers['X-Consul-Index'])).toBeGreaterThan(index)
})

test('without a history the answer is an error, not an empty list', async () => {
  const { get, write } = historyApi()
  write(limitTo(0))
  expect(await get('history')).toMatchObject({
    status: 404,
    text: expect.stringContaining('health_history_size'),
  })
  expect((await ask(registryWorld().api, 'GET /v1/health/timelines')).text).toContain(
    'all servers run release 0.4.0',
  )
})

test('timelines tell since when each status holds', async () => {
  const { get } = historyApi()
  const since = { Status: 'critical', Since: '2023-11-14T22:13:35Z', SinceIsExact: true }
  expect((await get('timelines?of=instances&node=N1')).json).toEqual([
    {
      Node: 'n1',
      ServiceID: 'web-1',
      ServiceName: 'web',
      ...since,
      Strip: 'c'.repeat(96),
      Checks: [{ CheckID: 'web-1:http', ...since }],
    },
  ])
  expect((await get('timelines?of=nodes&failing=false')).json).toHaveLength(2)
  expect((await get('timelines?of=nodes&failing')).json).toMatchObject([{ Node: 'n2' }])
  expect((await get('timelines?filter=ServiceName==db')).json).toMatchObject([
    { Node: '', Status: 'critical' },
  ])
})

test('a token sees only the history of its nodes and services, and a page is full all the same', async () => {
  const { get, ids } = historyApi('node "n1" { policy = "read" } service_prefix "" { policy = "read" }')
  expect(await ids('limit=2')).toEqual([5, 2])
  expect((await get('history')).headers).toHaveProperty('X-Consul-Results-Filtered-By-Acls')
  expect((await get('timelines?of=instances')).json).toMatchObject([{ ServiceID: 'web-1' }])
  expect((await get('timelines?of=services')).json).toEqual([])
  const other = historyApi('node_prefix "" { policy = "read" } service "db" { policy = "read" }')
  expect(await other.ids('')).toEqual([7, 6, 4, 3, 1])
  expect((await other.get('timelines')).json).toMatchObject([{ ServiceName: 'db' }])
})
