/** The endpoints of silences, and their end. */
import { setImmediate } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { warningsHeader, warningsIn } from '../../../src/domain/warnings-header.ts'
import { silenceTable } from '../../../src/features/notifications/silences/table.ts'
import { expireRows } from '../../../src/server/leader/row-expiry.ts'
import { aclWorld, type AclWorld } from '../../support/acl-world.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { repeatOn } from '../../support/task-loop.ts'

const put = 'PUT /v1/health/silence'
const list = 'GET /v1/health/silences'
const shop = { Service: 'shop', Reason: 'migration', TTL: '2h' }

async function tokenWith({ ask }: AclWorld, Name: string, Rules: string): Promise<string> {
  await ask('PUT /v1/acl/policy', { Name, Rules })
  const { json } = await ask('PUT /v1/acl/token', { Description: Name, Policies: [{ Name }] })
  return (json as { SecretID: string }).SecretID
}

test('a silence replaces the earlier one of its target, and can be removed once', async () => {
  const { ask } = aclWorld()
  await ask(put, { ...shop, Service: 'SHOP', Reason: 'first' })
  await ask(put, shop)
  await ask(put, { Node: 'shop', Reason: 'disks', TTL: '1h' })
  expect((await ask(`${list}?service=Shop`)).json).toMatchObject([
    { Service: 'shop', Node: '', Reason: 'migration', ExpiresAt: '2026-12-24T10:00:00Z' },
  ])
  expect((await ask('DELETE /v1/health/silence?service=shop')).json).toBe(true)
  expect((await ask('DELETE /v1/health/silence?service=shop')).json).toBe(false)
  expect((await ask(list)).json).toMatchObject([{ Node: 'shop' }])
})

test.each([
  [{ Service: '' }, 'specify either Service, Node or Peer'],
  [{ Node: 'host-1' }, 'specify either Service, Node or Peer'],
  [{ Peer: 'east' }, 'specify either Service, Node or Peer'],
  [{ Service: '*' }, 'do not support wildcards'],
  [{ Service: 'a'.repeat(513) }, 'may have 512'],
  [{ Reason: ' ' }, 'needs a Reason'],
  [{ Reason: 'a'.repeat(1_025) }, 'shorten it to 1024'],
  [{ TTL: undefined }, 'from "1s" to "720h"'],
  [{ TTL: '721h' }, 'from "1s" to "720h"'],
])('a silence with %j is refused', async (fields, problem) => {
  expect(await aclWorld().ask(put, { ...shop, ...fields })).toMatchObject({
    status: 400,
    text: expect.stringContaining(problem),
  })
})

test('a token silences what it may write, an operator everything, and each sees what it may read', async () => {
  const world = aclWorld()
  const { ask } = world
  const team = await tokenWith(world, 'team', 'service "shop" { policy = "write" }')
  const operator = await tokenWith(world, 'on-call', 'operator = "write"')
  const node = { ...shop, Service: '', Node: 'host-1' }
  expect((await ask(put, shop, team)).status).toBe(200)
  expect((await ask(put, node, team)).status).toBe(403)
  expect((await ask(put, { ...shop, Service: 'db' }, team)).status).toBe(403)
  expect((await ask(put, node, operator)).status).toBe(200)
  expect((await ask('DELETE /v1/health/silence?node=host-1', '', team)).status).toBe(403)
  expect((await ask(list, '', team)).json).toMatchObject([{ Service: 'shop', Description: '' }])
  expect((await ask(list)).json).toMatchObject([{ Description: 'on-call' }, { Description: 'team' }])
})

const east = { ...shop, Service: '', Peer: 'east' }

test("a peer's silence takes the rights for peerings, not those for a service of its name", async () => {
  const world = aclWorld()
  const { ask } = world
  const team = await tokenWith(
    world,
    'team',
    'service_prefix "" { policy = "write" } node_prefix "" { policy = "write" } acl = "read"',
  )
  const peering = await tokenWith(world, 'peering', 'peering = "write"')
  expect([(await ask(put, east, team)).status, (await ask(put, east, peering)).status]).toEqual([403, 200])
  expect((await ask(list, '', team)).json).toEqual([])
  expect((await ask(`${list}?peering=east`, '', peering)).json).toMatchObject([
    { Service: '', Node: '', Peer: 'east' },
  ])
  expect((await ask('DELETE /v1/health/silence?service=east', '', team)).json).toBe(false)
  expect((await ask('DELETE /v1/health/silence?peering=east', '', peering)).json).toBe(true)
})

test.each([0, 8])(
  'the leader removes a silence at its end, also with a clock set back by %i h',
  async (hours) => {
    const { ask, registry } = aclWorld()
    const clock = new ManualClock()
    const leader = {
      state: registry.state,
      write: registry.write.bind(registry),
      isClockTrusted: () => true,
      nowMs: () => registry.nowMs() + clock.nowMs() - hours * 3_600_000,
    }
    onTestFinished(repeatOn(registry.state, clock)(expireRows(silenceTable, leader, clock)))
    await ask(put, { ...shop, TTL: '3s' })
    await setImmediate()
    const counts: number[] = []
    for (let second = 0; second < 6; second++) {
      clock.advance(1_000)
      await setImmediate()
      counts.push(((await ask(list)).json as unknown[]).length)
    }
    // The task may first see the silence in the first second.
    expect([counts.join(''), clock.pending]).toEqual([
      expect.stringMatching(hours ? /^11.000$/ : /^110000$/),
      0,
    ])
  },
)

test.for([
  [{ Service: 'prod/cart' }, ['-namespace=prod -service=cart']],
  [{ Service: '', Node: 'prod/db' }, ['-namespace=prod -node=db']],
  [{ Service: 'api/v1' }, []],
  [{ Service: '', Node: 'rack/1' }, []],
  [{ Service: 'cart' }, []],
] as const)('a name as alerts write it gets advice, unless it exists: %j', async ([target, parts]) => {
  const { ask } = aclWorld()
  await ask('PUT /v1/catalog/register', {
    Node: 'rack/1',
    Address: '10.0.0.1',
    Service: { Service: 'api/v1' },
  })
  const { status, headers } = await ask(put, { ...shop, ...target })
  expect([status, warningsIn(headers[warningsHeader])]).toEqual([
    200,
    parts.map((part) => expect.stringContaining(part)),
  ])
})
