/** `kv sync -verify`, with a service whose health follows a key. */
import { expect, test } from 'vitest'
import { jsonReply, textReply } from '../../../src/api/replies.ts'
import type { ApiReply } from '../../../src/ports/request.ts'
import { atWrite, keyWorld, lostLeader, numbered, saying, type Files, type Interceptor } from './world.ts'

const stored = { a: 'good', old: '1' }
const bad = { a: 'bad', new: '1' }
const verify = 'sync -prune -verify=40ms -grace=40ms -service=shop'
const instance = (Status: string) => ({ Checks: [{ ServiceID: 'shop', Status, Output: 'hunter2' }] })

async function shopWorld() {
  const world = await keyWorld(stored)
  const shop = {
    health: (): ApiReply =>
      jsonReply([
        instance('passing'),
        instance(world.keys()['a'] === 'bad' ? 'critical' : 'passing'),
        instance('critical'),
      ]),
    consumers: jsonReply([
      { Node: 'n1', UpToDate: true },
      { Node: 'n2', UpToDate: false },
    ]),
    /** Runs before each reading of health after the write. */
    meanwhile: (): unknown => undefined,
    writes: ((_, pass) => pass()) as Interceptor,
  }
  world.intercept = async (request, pass) => {
    if (request.path.includes('key-consumers')) return shop.consumers
    if (!request.path.includes('/health/')) return shop.writes(request, pass)
    if (world.requests.some(({ method }) => method === 'PUT')) await shop.meanwhile()
    return shop.health()
  }
  return { world, shop }
}

test('a harmless change passes on a degraded service, shows its progress, and is not its own consumer', async () => {
  const { world } = await shopWorld()
  const lines: string[] = []
  const outcome = await world.from(
    verify,
    { a: 'fine', 'b%': '' },
    { showStatus: (line) => void lines.push(line) },
  )
  expect(outcome).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('1 consumer received the change'),
  })
  expect([lines[0], lines.at(-1)]).toEqual(['1s left; shop: 2 healthy, 2 needed', ''])
  const unmarked = world.requests.filter(({ headers }) => !headers['x-proconsul-observer'])
  expect(unmarked).toEqual([])
})

test.each([0, 1, 2])(
  'a bad change is rolled back, also if the reply to write %d is lost, and no recovery is claimed',
  async (lost) => {
    const { world, shop } = await shopWorld()
    shop.writes = atWrite(lost, (_, pass) => pass().then(lostLeader))
    const { code, stdout, stderr } = await world.from(verify, bad)
    expect([code, world.keys()]).toEqual([4, stored])
    expect(stdout).toMatch(
      /To undo: .+\nshop had fewer than 2 healthy instances for 40ms.\nRolled back as change \d+. The source still contains the change.\n$/,
    )
    expect(stderr).toBe(
      'Warning: The rollback deleted keys. Some applications keep a deleted value until they restart.\n',
    )
  },
)

test('a lower minimum tolerates the loss of an instance', async () => {
  expect((await (await shopWorld()).world.from(`${verify}:1`, bad)).code).toBe(0)
})

test.each([
  ['bad', 'PUT /v1/kv/p/new', { new: 'theirs' }],
  ['bad', 'PUT /v1/kv/p/old', { new: '1', old: 'theirs' }],
  ['bad', 'DELETE /v1/kv/p/new', {}],
  ['fine', 'PUT /v1/kv/p/new', { new: 'theirs' }],
])('during a %s change, %s is kept and named', async (a, line, rest) => {
  const { world, shop } = await shopWorld()
  shop.meanwhile = () => world.ask(line, 'theirs')
  expect(await world.from(verify, { a, new: '1' })).toMatchObject({
    code: 5,
    stderr: expect.stringContaining(`has changed ${line.slice(-5)}`),
  })
  expect(world.keys()).toEqual({ a, ...rest })
})

test.each([403, 507, 500])(
  'a rollback that gets status %d exits with 5 and repeats the undo',
  async (status) => {
    const { world, shop } = await shopWorld()
    shop.writes = atWrite(2, () => textReply(status, 'no'))
    expect(await world.from(verify, bad)).toMatchObject({
      code: 5,
      stderr: expect.stringMatching(/rollback failed.+To undo/),
    })
  },
)

const filtered = jsonReply([], 200, { 'X-Consul-Results-Filtered-By-Acls': 'true' })

test.each([lostLeader(), filtered, textReply(200, '<html>')])(
  'unreadable health causes no rollback (%#)',
  async (reply) => {
    const { world, shop } = await shopWorld()
    shop.meanwhile = () => (shop.health = () => reply)
    expect(await world.from(verify, bad)).toMatchObject({
      code: 5,
      stderr: expect.stringContaining('could not be read'),
    })
    expect(world.keys()).toEqual(bad)
  },
)

test('a change that has reached nobody yet is unverified, and stays', async () => {
  const { world, shop } = await shopWorld()
  shop.consumers = jsonReply([{ Node: 'n1', UpToDate: false }])
  expect(await world.from(verify, { a: 'fine' })).toMatchObject({
    code: 5,
    stderr: expect.stringContaining('health proves nothing'),
  })
  expect(world.keys()).toEqual({ a: 'fine' })
})

test('a signal leaves the change in place, and repeats the undo', async () => {
  const { world, shop } = await shopWorld()
  const onStop = (run: (name: 'SIGINT') => void) => void (shop.meanwhile = () => run('SIGINT'))
  expect(await world.from(verify, bad, { onStop })).toMatchObject({
    code: 5,
    stderr: expect.stringMatching(/interrupted.+To undo/),
  })
  expect(world.keys()).toEqual(bad)
})

test.each<[string, string, ApiReply?]>([
  ['has no healthy instance', verify, jsonReply([instance('critical')])],
  ['has no health checks', verify, jsonReply([{ Checks: [{ ServiceID: '', Status: 'passing' }] }])],
  ['is a shared name', verify, jsonReply([{ ...instance('passing'), Service: { PeerName: 'prod' } }])],
  ['ACLs hide instances', verify, filtered],
  ['fewer than 3', `${verify}:3`],
  ['MIN is at least 1', `${verify}:0`],
  ['remove -split', `${verify} -split`],
  ['needs at least one -service', 'sync -verify=1m'],
  ['need -verify', 'sync -service=shop'],
])('nothing is written if: %s', async (message, command, health) => {
  const { world, shop } = await shopWorld()
  if (health) shop.health = () => health
  expect(await world.from(command, bad)).toMatchObject({ code: 1, stderr: expect.stringContaining(message) })
  expect(world.keys()).toEqual(stored)
})

test('a change whose rollback needs two transactions is refused', async () => {
  const world = await keyWorld(numbered(2, 'x'.repeat(300_000)))
  expect(await world.from(verify, numbered(2))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('its rollback must'),
  })
})

/** `node address`, and `!` for an instance that fails or a reader that is outdated. */
type Place = string

async function placedWorld(instances: readonly Place[], readers: Readonly<Record<string, readonly Place[]>>) {
  const world = await keyWorld(stored)
  const rows = (places: readonly Place[] = []) => places.map((place) => place.split(' '))
  const health = rows(instances).map(([Node, Address, fails]) => ({
    ...instance(fails ? 'critical' : 'passing'),
    Node: { Node, Address: `ip-${Node}` },
    Service: { Address },
  }))
  world.intercept = ({ path }, pass) => {
    if (path.includes('/health/')) return jsonReply(health)
    const key = path.split('key-consumers/p/')[1]
    return key
      ? jsonReply(rows(readers[key]).map(([Node, Address, isOld]) => ({ Node, Address, UpToDate: !isOld })))
      : pass()
  }
  return world
}

test.each<[string, number, Place[], Record<string, Place[]>]>([
  ['a healthy reader', 0, ['n1 x', 'n1 y'], { a: ['n1 x', 'n1 y !'] }],
  ['a stalled deployment', 5, ['n1 x', 'n1 y !'], { a: ['n1 x !', 'n1 y'] }],
  ['a stalled deployment, and a person elsewhere', 5, ['n1 x', 'n1 y !'], { a: ['n1 y', 'n9 z'] }],
  ['a second key that is read only at the start', 5, ['n1 x'], { a: ['n1 x'], new: ['n1 x !'] }],
  ['a deleted key that is read only at the start', 5, ['n1 x'], { a: ['n1 x'], old: ['n1 x !'] }],
  ['a second key that only a stranger once read', 0, ['n1 x'], { a: ['n1 x'], new: ['n9 z !'] }],
  ['only a reader that belongs to no instance', 0, ['n1 x'], { a: ['n9 z'] }],
  ['a reader on a node where one of two instances fails', 0, ['n1 x', 'n1 y !'], { a: ['n1 z'] }],
  ['a reader on a node where all fail', 5, ['n1 x', 'n2 y !'], { a: ['n2 z'] }],
  ["a failing instance that asks another node's agent", 5, ['n1 x', 'n2 y !'], { a: ['n1 y'] }],
  ["the same, at its node's address", 5, ['n1 x', 'n2  !'], { a: ['n1 ip-n2'] }],
  ['an address that two hosts use', 5, ['n1 x', 'n2 x !'], { a: ['n2 x'] }],
  ["another host's loopback address", 5, ['n1 127.0.0.1', 'n2 y !'], { a: ['n2 127.0.0.1'] }],
])('with %s, the change stays and the exit code is %d', async (_, code, instances, readers) => {
  const world = await placedWorld(instances, readers)
  expect(await world.from(verify, bad)).toMatchObject(
    saying(code, code === 5 ? 'No healthy instance of shop has received p/' : ''),
  )
  expect(world.keys()).toEqual(bad)
})

test('the verdict names unread keys, counts outdated readers once, and no failing ones as receivers', async () => {
  const world = await placedWorld(['n1 x', 'n1 y !'], {
    a: ['n1 x', 'n1 x !', 'n1 y', 'n9 z !'],
    new: ['n9 z !'],
  })
  const { stdout, stderr } = await world.from(`${verify} -format=json`, bad)
  expect(JSON.parse(stdout)).toMatchObject({
    ExitCode: 0,
    Consumers: 1,
    Outdated: 1,
    Unread: ['p/new', 'p/old'],
  })
  expect(stderr).toContain(
    '1 consumer received the change. Nobody is known to have read p/new, p/old since the change. 1 consumer is outdated.',
  )
})

test('a key whose readers cannot be listed is not taken for unread', async () => {
  const { world } = await shopWorld()
  const usual = world.intercept
  world.intercept = (request, pass) =>
    request.path.endsWith('key-consumers/p/old') ? textReply(403, 'no') : usual(request, pass)
  expect(await world.from(verify, { a: 'fine' })).toMatchObject(
    saying(5, 'consumers of p/old could not be listed'),
  )
})

test.each([
  ['30s', 'shop', true],
  ['15s', 'shop', true],
  ['10s', 'shop', false],
  ['30s', 'shop:1', false],
])(
  'with probes every %s and -service=%s, -grace gets a warning before the write: %s',
  async (Interval, service, warns) => {
    const { world, shop } = await shopWorld()
    shop.health = () => jsonReply([instance('passing'), { Checks: [{ Status: 'passing', Interval }] }])
    shop.writes = atWrite(1, () => textReply(403, 'no'))
    const { stderr } = await world.from(`sync -strict -verify=1m -service=${service}`, bad)
    expect(stderr).toMatch(
      warns
        ? /^Warning: .+one failed probe outlasts -grace=15s.+\nError! Cannot write/
        : /^Error! Cannot write/,
    )
  },
)

test('with nothing to write, only -strict looks at health', async () => {
  const { world, shop } = await shopWorld()
  expect(await world.from(`${verify} -strict`, stored)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('2 healthy instances of 3'),
  })
  expect(await world.from(`${verify}:3 -strict`, stored)).toMatchObject(saying(1, 'fewer than 3'))
  shop.health = () => jsonReply([instance('critical')])
  expect(await world.from(`${verify} -strict`, stored)).toMatchObject(saying(1, 'no healthy instance'))
  expect((await world.from(verify, stored)).code).toBe(0)
})

test('a change whose deletions cannot all be checked is refused', async () => {
  const world = await keyWorld(numbered(66))
  expect(await world.from(`${verify} -max-deletes=65`, numbered(1))).toMatchObject(
    saying(1, 'deletions counting twice'),
  )
})

test.each(['X-Proconsul-Incomplete', 'X-Consul-Results-Filtered-By-ACLs'])(
  'a list of readers with %s gets a warning',
  async (header) => {
    const { world, shop } = await shopWorld()
    expect(await world.from(verify, { a: 'fine' })).toMatchObject({ code: 0, stderr: '' })
    shop.consumers = jsonReply([{ Node: 'n1', UpToDate: true }], 200, { [header]: 'true' })
    expect(await world.from(verify, { a: 'finer' })).toMatchObject(
      saying(0, 'Consumers of p/a may be missing'),
    )
  },
)

test.each([
  [403, 'Endpoint is blocked', 0],
  [500, 'No path to datacenter', 0],
  [403, 'ACL not found', 1],
])(
  'if another datacenter answers %i "%s" about the token, the exit code is %i',
  async (status, text, code) => {
    const { world, shop } = await shopWorld()
    shop.writes = ({ path }, pass) => {
      if (path === '/v1/catalog/datacenters') return jsonReply(['west', 'dc1'])
      return path === '/v1/acl/token/self' ? textReply(status, text) : pass()
    }
    expect(await world.from(`${verify} -token=t -datacenter=dc1`, { ...stored, a: 'fine' })).toMatchObject({
      code,
    })
  },
)

test.each<[string, string[], Files, emptied?: string]>([
  ['the last key of a profile', ['shop,prod/db/url'], {}, 'shop,prod/'],
  ['the last shared key', ['application/url'], {}, 'application/'],
  ['the last key of a nested context', ['team/cart/url'], { 'team/pay.yml': 'a: 1' }, 'team/cart/'],
  ['a folder within a context', ['shop/db/url'], {}],
  ['a key that another replaces', ['shop,prod/url'], { 'shop-prod.yml': 'b: 1' }],
  ['the neighbour of an excluded key', ['shop,prod/url', 'shop,prod/secret'], {}],
])('-spring verifies a deletion unless it empties a context: %s', async (_, keys, files, emptied) => {
  const { world } = await shopWorld()
  for (const key of ['shop/a', ...keys]) await world.ask(`PUT /v1/kv/p/${key}`, '1')
  const outcome = await world.from(`${verify} -spring -exclude=secret`, { 'shop.yml': 'a: 1', ...files })
  expect(outcome).toMatchObject(emptied ? saying(5, `empties p/${emptied}, which Spring`) : { code: 0 })
  expect(Object.keys(world.keys())).not.toContain(keys[0])
})

test.each([
  ['a: 1', /healthy.*removal of p\/shop\/url is unverified.*until a restart/],
  ['a: 1\nurl: 2', /^Verified shop/],
])('-spring calls no removed property verified, and exits with 0: %j', async (text, verdict) => {
  const { world } = await shopWorld()
  for (const key of ['shop/a', 'shop/url']) await world.ask(`PUT /v1/kv/p/${key}`, '1')
  const { code, stdout } = await world.from(`${verify} -spring`, { ...stored, 'shop.yml': text })
  expect(code).toBe(0)
  expect(stdout.trim().split('\n').at(-1)).toMatch(verdict)
})
