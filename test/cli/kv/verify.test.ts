/** `kv sync -verify`, with a service whose health follows a key. */
import { expect, test } from 'vitest'
import { jsonReply, textReply } from '../../../src/api/replies.ts'
import type { ApiReply } from '../../../src/ports/request.ts'
import { atWrite, keyWorld, lostLeader, numbered, saying, type Files, type Interceptor } from './world.ts'

const stored = { a: 'good', old: '1' }
const bad = { a: 'bad', new: '1' }
const verify = 'sync -prune -verify=40ms -grace=40ms -service=shop'
const instance = (Status: string) => ({
  Node: { Node: 'n1', Address: 'ip-n1' },
  Checks: [{ ServiceID: 'shop', Status, Output: 'hunter2' }],
})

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
    stderr: expect.stringContaining('No healthy instance of shop is known to have received p/a'),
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

/** `node address`, then `!` for an instance that fails or a reader that is outdated, then a service other than shop. */
type Place = string

async function placedWorld(instances: readonly Place[], readers: Readonly<Record<string, readonly Place[]>>) {
  const world = await keyWorld(stored)
  const rows = (places: readonly Place[] = []) => places.map((place) => place.split(' '))
  const healthOf = (service: string | undefined) =>
    rows(instances)
      .filter(([, , , name = 'shop']) => name === service)
      .map(([Node, Address, fails]) => ({
        ...instance(fails ? 'critical' : 'passing'),
        Node: { Node, Address: `ip-${Node}` },
        Service: { Address },
      }))
  world.intercept = ({ path }, pass) => {
    if (path.includes('/health/')) return jsonReply(healthOf(path.split('/').at(-1)))
    const key = path.split('key-consumers/p/')[1]
    return key
      ? jsonReply(rows(readers[key]).map(([Node, Address, isOld]) => ({ Node, Address, UpToDate: !isOld })))
      : pass()
  }
  return world
}

const notReceived = (service: string, key = 'a') =>
  `No healthy instance of ${service} is known to have received p/${key}; restart`
const unread = (key: string) => `No watched service is known to read p/${key}; name its reader`
const [shopAt, cart] = ['n1 x', 'n2 y  cart']

test.each<[string, string, Place[], Record<string, Place[]>]>([
  ['a healthy reader', '', [shopAt, 'n1 y'], { a: [shopAt, 'n1 y !'] }],
  ['a stalled deployment', notReceived('shop'), [shopAt, 'n1 y !'], { a: ['n1 x !', 'n1 y'] }],
  [
    'a stalled deployment, and a person elsewhere',
    notReceived('shop'),
    [shopAt, 'n1 y !'],
    { a: ['n1 y', 'n9 z'] },
  ],
  [
    'a second key that is read only at the start',
    notReceived('shop', 'new'),
    [shopAt],
    { a: [shopAt], new: ['n1 x !'] },
  ],
  [
    'a deleted key that is read only at the start',
    notReceived('shop', 'old'),
    [shopAt],
    { a: [shopAt], old: ['n1 x !'] },
  ],
  ['a second key whose readers are forgotten', unread('new'), [shopAt], { a: [shopAt], new: [] }],
  ['a deleted key whose readers are forgotten', unread('old'), [shopAt], { a: [shopAt], old: [] }],
  ['a second key that only a stranger once read', unread('new'), [shopAt], { a: [shopAt], new: ['n9 z !'] }],
  ['only a reader that belongs to no instance', unread('a'), [shopAt], { a: ['n9 z'] }],
  ['a reader on a node where one of two instances fails', '', [shopAt, 'n1 y !'], { a: ['n1 z'] }],
  ['a reader on a node where all fail', notReceived('shop'), [shopAt, 'n2 y !'], { a: ['n2 z'] }],
  [
    "a failing instance that asks another node's agent",
    notReceived('shop'),
    [shopAt, 'n2 y !'],
    { a: ['n1 y'] },
  ],
  ["the same, at its node's address", notReceived('shop'), [shopAt, 'n2  !'], { a: ['n1 ip-n2'] }],
  ['an address that two hosts use', notReceived('shop'), [shopAt, 'n2 x !'], { a: ['n2 x'] }],
  [
    "another host's loopback address",
    notReceived('shop'),
    ['n1 127.0.0.1', 'n2 y !'],
    { a: ['n2 127.0.0.1'] },
  ],
  ['two services that both follow the key', '', [shopAt, cart], { a: [shopAt, 'n2 y'] }],
  [
    'one service that follows the key, and one that does not',
    notReceived('cart'),
    [shopAt, cart],
    { a: [shopAt, 'n2 y !'] },
  ],
  ['the same on one address', notReceived('shop'), [shopAt, 'n1 x  cart'], { a: [shopAt, 'n1 x !'] }],
  ['two current services on one address', '', [shopAt, 'n1 x  cart'], { a: [shopAt] }],
])('with %s, the change stays, and the gap is: %s', async (_, gap, instances, readers) => {
  const world = await placedWorld(instances, readers)
  const files = { a: 'bad', ...(!readers['old'] && { old: '1' }), ...(readers['new'] && { new: '1' }) }
  const services = instances.some((place) => place.endsWith('cart')) ? ' -service=cart' : ''
  expect(await world.from(verify + services, files)).toMatchObject(saying(gap ? 5 : 0, gap))
  expect(world.keys()).toEqual(files)
})

test('the verdict counts outdated readers once, no failing ones as receivers, and verifies only readers', async () => {
  const world = await placedWorld([shopAt, 'n1 y !', cart], {
    a: [shopAt, 'n1 x !', 'n1 y', 'n9 z !'],
    old: [shopAt, 'n9 z !'],
  })
  const { stdout, stderr } = await world.from(`${verify} -service=cart -format=json`, { a: 'bad' })
  expect(JSON.parse(stdout)).toMatchObject({ ExitCode: 0, Consumers: 1, Outdated: 1, Unread: [] })
  expect(stderr).toContain(
    'Verified shop for 40ms. 1 consumer received the change. 1 consumer is outdated. cart stayed healthy, without',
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

test.each([
  [{ 'X-Proconsul-Nodes-Missing': '' }, 0, ''],
  [
    { 'X-Proconsul-Nodes-Missing': 'n%202' },
    5,
    '1 agent with a watched instance did not report all readers: n 2;',
  ],
  [{}, 5, 'may lack a watched instance'],
])('an incomplete list of readers with %j gives exit code %d', async (headers, code, text) => {
  const { world, shop } = await shopWorld()
  shop.consumers = jsonReply([{ Node: 'n1', UpToDate: true }], 200, {
    'X-Proconsul-Incomplete': 'true',
    ...headers,
  })
  expect(await world.from(verify, { a: 'fine' })).toMatchObject(saying(code, text))
  expect(world.requests.findLast(({ path }) => path.includes('key-consumers'))?.query).toBe('nodes-of=shop')
})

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
])('-spring verifies no deletion, and tells if it empties a context: %s', async (_, keys, files, emptied) => {
  const { world } = await shopWorld()
  for (const key of ['shop/a', ...keys]) await world.ask(`PUT /v1/kv/p/${key}`, '1')
  const outcome = await world.from(`${verify} -spring -exclude=secret`, { 'shop.yml': 'a: 1', ...files })
  expect(outcome).toMatchObject(
    saying(5, emptied ? `empties p/${emptied}, which Spring` : `p/${keys[0]} until a restart`),
  )
  expect(Object.keys(world.keys())).not.toContain(keys[0])
})

test('-spring verifies a changed property', async () => {
  const { world } = await shopWorld()
  await world.ask('PUT /v1/kv/p/shop/url', '1')
  const { code, stdout } = await world.from(`${verify} -spring`, { ...stored, 'shop.yml': 'url: 2' })
  expect([code, stdout]).toEqual([0, expect.stringContaining('\nVerified shop')])
})
