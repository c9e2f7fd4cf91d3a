/** `kv sync -verify`, with a service whose health follows a key. */
import { expect, test } from 'vitest'
import { jsonReply, textReply } from '../../../src/api/replies.ts'
import type { ApiReply } from '../../../src/ports/request.ts'
import { atWrite, keyWorld, lostLeader, numbered, type Interceptor } from './world.ts'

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
  const nextStop = () => new Promise<'SIGINT'>((resolve) => (shop.meanwhile = () => resolve('SIGINT')))
  expect(await world.from(verify, bad, { nextStop })).toMatchObject({
    code: 5,
    stderr: expect.stringMatching(/interrupted.+To undo/),
  })
  expect(world.keys()).toEqual(bad)
})

test.each<[string, string, ApiReply?]>([
  ['has no healthy instance', verify, jsonReply([instance('critical')])],
  ['has no health checks', verify, jsonReply([{ Checks: [{ ServiceID: '', Status: 'passing' }] }])],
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
