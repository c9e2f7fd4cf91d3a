import { expect, test } from 'vitest'
import { Cancellation } from '../../../src/base/cancellation.ts'
import type { EntryJson } from '../../../src/features/history/json.ts'
import { reviewWhenDue } from '../../../src/features/history/reviewer.ts'
import type { Command } from '../../../src/state/index.ts'
import { aNode, aService } from '../../state/builders.ts'
import { tokens } from '../../support/access-control.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { check, crash, HistoryWorld, instance, limitTo } from './world.ts'

function historyApi(rules?: string) {
  const { api, registry, clock } = registryWorld(
    {},
    rules === undefined ? undefined : tokens({ t: rules }).access,
  )
  const write = (...commands: readonly Command[]): void => commands.forEach((each) => registry.apply(each))
  // With versions of keys, the registry gives each entry a time.
  write({ type: 'limit-key-versions', limits: { perKey: 1, bytes: 1_000 } })
  write(limitTo(1_000_000), instance('web-1', 'passing'), instance('db-1', 'passing', { node: 'n2' }))
  write(
    instance('web-1', 'critical', { output: 'refused' }),
    check({ id: 'serfHealth', status: 'critical' }, 'n2'),
  )
  const get = (target: string) => ask(api, `GET /v1/health/${target}`, { headers: { 'x-consul-token': 't' } })
  const ids = async (query: string) =>
    ((await get(`history?${query}`)).json as EntryJson[]).map(({ ID }) => ID)
  const send = (line: string, body?: object) =>
    ask(api, line, { headers: { 'x-consul-token': 't' }, body: JSON.stringify(body) })
  return { get, ids, write, send, clock }
}

test('an entry has the documented fields', async () => {
  expect((await historyApi().get('history?service=web&limit=1')).json).toEqual([
    {
      ID: 5,
      Index: 15,
      Time: '2023-11-14T22:13:34Z',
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
      Cause: '',
    },
  ])
})

test.each([
  ['', [7, 6, 5, 4, 3, 2, 1]],
  ['service=DB', [7, 4]],
  ['service=db&service=web&node=n1', [5, 2]],
  ['instance=web-1', [5, 2]],
  ['since=2023-11-14T22:13:34Z', [7, 6, 5]],
  ['until=2023-11-14T23:13:32+01:00', [2, 1]],
  ['since=1h', []],
  ['since=36500d12h', [7, 6, 5, 4, 3, 2, 1]],
  ['after=6&after-index=16', [7]],
  // A restore has undone this entry, and used its ID again.
  ['after=6&after-index=14', [7, 6, 5]],
  ['filter=Kind==node&limit=1', [7]],
  ['before=5&limit=2', [4, 3]],
  ['after=2&limit=2', [4, 3]],
  ['after=7', []],
  ['search=REFUSED&limit=1', [5]],
  ['search=critical+db', [7]],
  ['search=refused|registration+web', [5, 2]],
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
})

test('timelines tell since when each status holds', async () => {
  const { get } = historyApi()
  const since = { Status: 'critical', Since: '2023-11-14T22:13:34Z', SinceIsExact: true }
  expect((await get('timelines?of=instances&node=N1')).json).toEqual([
    {
      Node: 'n1',
      ServiceID: 'web-1',
      ServiceName: 'web',
      ...since,
      Strip: 'c'.repeat(96),
      Checks: [{ CheckID: 'web-1:http', ...since }],
      State: 'critical',
      StateSince: since.Since,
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

const web1 = { Node: 'n1', ServiceID: 'web-1' }

test('a service that is gone is listed on request with its cause, until somebody dismisses it', async () => {
  const { get, send } = historyApi()
  await send('PUT /v1/catalog/deregister?cause=crashed&exit-code=0&output=it%20exited', web1)
  const cause = { Cause: 'crashed', ExitCode: 0, Output: 'it exited' }
  expect((await get('timelines')).json).toMatchObject([
    { ServiceName: 'db', State: 'down', Instances: { Total: 1, Healthy: 0, Critical: 1 } },
  ])
  expect((await get('timelines?gone&failing&filter=Gone.Cause==crashed')).json).toMatchObject([
    { ServiceName: 'web', Status: '', State: 'gone', Instances: { Total: 0 }, Gone: { ...web1, ...cause } },
  ])
  expect((await get('history?limit=1')).json).toMatchObject([{ Kind: 'deregistration', ...cause }])
  expect((await get('history?states&filter=Cause==crashed')).json).toMatchObject([
    { Kind: 'gone', Node: '', ...cause },
    { Kind: 'deregistration' },
  ])
  expect((await send('DELETE /v1/health/gone/web')).json).toBe(true)
  expect((await send('DELETE /v1/health/gone/web')).json).toBe(false)
  expect((await get('timelines?gone&service=web')).json).toEqual([])
})

test.each([
  ['cause=bored', web1, 'invalid cause "bored"; use crashed'],
  ['exit-code=1', web1, 'invalid cause ""'],
  ['cause=crashed&exit-code=-1', web1, 'invalid exit-code "-1"'],
  [`cause=crashed&output=${'x'.repeat(513)}`, web1, 'shorten it to 512'],
  ['cause=crashed', { Node: 'n1' }, 'give its ServiceID'],
])('the invalid cause %# is refused with the remedy', async (query, body, text) => {
  const reply = await historyApi().send(`PUT /v1/catalog/deregister?${query}`, body)
  expect(reply).toMatchObject({ status: 400, text: expect.stringContaining(text) })
})

test('a waiting reader learns of a dismissal', async () => {
  const { get, write, send, clock } = historyApi()
  write(crash())
  const waiting = get(
    `timelines?gone&service=web&index=${(await get('timelines')).headers['X-Consul-Index']}`,
  )
  await send('DELETE /v1/health/gone/web')
  write(instance('db-2', 'passing'))
  clock.advance(1_000)
  expect((await waiting).json).toEqual([])
})

test.each([
  ['service "web" { policy = "read" }', 'web', 403, ['web']],
  ['service "db" { policy = "write" }', 'web', 403, []],
  ['service "WEB" { policy = "write" } service "web" { policy = "read" }', 'WEB', 403, ['web']],
  ['service_prefix "web" { policy = "write" }', 'web', 200, []],
  [
    'service "web" { policy = "write" } service_prefix "web-" { policy = "read" }',
    'web',
    200,
    ['web-sidecar-proxy'],
  ],
])('with %s, dismissing %s answers %i and leaves %j to see', async (rules, name, status, left) => {
  const { get, write, send } = historyApi(`node_prefix "" { policy = "read" } ${rules}`)
  const service = aService({ id: 'proxy', name: 'web-sidecar-proxy' })
  write({ type: 'register', node: aNode({ name: 'n1' }), skipNodeUpdate: true, service, checks: [] })
  write(crash(), crash('proxy'))
  expect((await send(`DELETE /v1/health/gone/${name}`)).status).toBe(status)
  expect((await get('timelines?gone&filter=State==gone')).json).toMatchObject(
    left.map((ServiceName) => ({ ServiceName })),
  )
})

test('the leader writes an entry when a start is overdue, and none before or after', async () => {
  const world = new HistoryWorld(1_000_000, 5)
  world.write(check({ id: 'disk', type: 'ttl', status: 'critical' }))
  const task = reviewWhenDue({
    state: world.store,
    nowMs: () => world.time * 1_000,
    isClockTrusted: () => true,
    write: async (command) => (world.write(command), { index: world.index, result: { done: true } }),
  })
  const start = world.index
  const seen: unknown[] = []
  for (const seconds of [59, 1, 1]) {
    world.time += seconds
    await task.run(new Cancellation())
    seen.push([world.index - start, world.timelines.nodes()[0]?.status])
  }
  expect(seen).toEqual([
    [0, 'starting'],
    [1, 'critical'],
    [1, 'critical'],
  ])
})

test('a response says from when no entry is missing', async () => {
  const { get, write } = historyApi()
  const from = async () => (await get('history?search=nothing')).headers['X-Proconsul-History-From']
  expect(await from()).toBe('2023-11-14T22:13:31Z')
  write(limitTo(20_000))
  for (let at = 0; at < 200; at++) write(instance('web-1', at % 2 ? 'critical' : 'passing'))
  const all = (await get('history?states')).json as EntryJson[]
  const oldestUnbroken = all.findLast(({ ID }, at) => ID === (all[0]?.ID ?? 0) - at)
  expect(oldestUnbroken).not.toBe(all.at(-1))
  expect(await from()).toBe(oldestUnbroken?.Time)
})

test('the entries of one service are the same as in the whole history, also after an eviction', async () => {
  const { get, write } = historyApi()
  const entries = async (query: string) => (await get(`history?${query}`)).json as EntryJson[]
  for (const bytesMax of [1_000_000, 4_000]) {
    for (let at = 0; at < 20; at++)
      write(...['web-1', 'api-1'].map((id) => instance(id, at % 2 ? 'passing' : 'critical')))
    write(limitTo(bytesMax))
    const ofWeb = (await entries('')).filter(({ ServiceName }) => ServiceName === 'web')
    expect(await entries('service=WEB')).toEqual(ofWeb)
    const { ID, Index } = ofWeb[1] as EntryJson
    expect(await entries(`service=web&after=${ID}&after-index=${Index}`)).toEqual(ofWeb.slice(0, 1))
  }
})

test('the timelines of a service are those of its instances on all nodes', async () => {
  const { get, write } = historyApi()
  write(instance('web-2', 'passing', { node: 'n2' }), instance('api-1', 'passing'))
  expect((await get('timelines?of=instances&service=WEB&service=db')).json).toMatchObject(
    ['web-1', 'web-2', 'db-1'].map((ServiceID) => ({ ServiceID })),
  )
})
