import { X509Certificate, createPrivateKey } from 'node:crypto'
import { expect, test } from 'vitest'
import { leavesMax, unusedMs } from '../../../../src/features/mesh/ca/agent/leaves.ts'
import { rotationSpreadMs } from '../../../../src/features/mesh/ca/agent/renewed-leaf.ts'
import { tokens } from '../../../support/access-control.ts'
import { ask } from '../../../support/api-world.ts'
import { handshake, verdictOf } from '../../../support/mesh-certificates.ts'
import { CaWorld, clusterId, hourMs } from './world.ts'

const mayWrite = (service: string): string => `service "${service}" { policy = "write" }`
const hourly = { initial: { provider: 'consul', config: { leaf_cert_ttl: '1h' } } }

test('a leaf names its service, passes OpenSSL, and works on both sides of a handshake', async () => {
  const world = await CaWorld.founded()
  const [web, db] = [await world.identity('web'), await world.identity('db')]
  const uri = `spiffe://${clusterId}.consul/ns/default/dc/dc1/svc/web`
  expect(web.leaf).toMatchObject({ service: 'web', serviceUri: uri })
  expect(web.leaf.validBeforeMs - web.leaf.validAfterMs).toBe(72 * hourMs)
  expect(verdictOf(web)).toBe('OK')
  expect(await handshake(web, db)).toBe(`URI:${uri}`)
  const stranger = await (await CaWorld.founded()).identity('web')
  await expect(handshake({ ...stranger, roots: web.roots }, db)).rejects.toThrow()
})

test('its key never reaches a server, and callers at the same time share one leaf', async () => {
  const world = await CaWorld.founded()
  const [first, second] = await Promise.all([world.leaf('web'), world.leaf('web')])
  expect([second, await world.leaf('web')]).toEqual([first, first])
  expect(new X509Certificate(first.certPem).checkPrivateKey(createPrivateKey(first.privateKeyPem))).toBe(true)
  expect(world.sent.map(({ body }) => body)).toEqual([expect.not.stringContaining('PRIVATE')])
})

test('every request needs service:write, also for a leaf that the agent has', async () => {
  const { access } = tokens({
    web: mayWrite('web'),
    reader: 'service "web" { policy = "read" }',
    db: mayWrite('db'),
  })
  const world = await CaWorld.founded({ access })
  await world.leaf('web', 'web')
  for (const token of [undefined, 'reader', 'db', 'unknown'])
    expect(await world.askLeaf('web', token)).toMatchObject({
      status: 403,
      text: expect.not.stringContaining('BEGIN'),
    })
})

test('a token that is deleted during a blocking query does not get the next leaf, which another token renews', async () => {
  const { access, set } = tokens({ first: mayWrite('web'), second: mayWrite('web') })
  const world = await CaWorld.founded({ access, ...hourly })
  const old = await world.leaf('web', 'first')
  await world.pass(0.55 * hourMs)
  const waiting = world.askLeaf(`web?index=${old.modifyIndex}&wait=10m`, 'second')
  await world.pass(1)
  set('second', undefined)
  await world.pass(0.4 * hourMs, 60_000)
  expect((await waiting).status).toBe(403)
  expect(world.sent.map(({ token }) => token)).toEqual(['first', 'second', 'first'])
  expect((await world.leaf('web', 'first')).serialNumber).not.toBe(old.serialNumber)
})

test("a caller without a token is signed as anonymous, and never with the agent's own token", async () => {
  const world = await CaWorld.founded({
    access: tokens({ '': mayWrite('web'), anonymous: mayWrite('web') }).access,
  })
  await world.leaf('web')
  expect(world.sent).toMatchObject([{ token: 'anonymous' }])
})

test('leaves are renewed between 60 and 90 % of their life, with a new key and a higher index', async () => {
  const world = await CaWorld.founded(hourly)
  let old = await world.leaf('web')
  const shares = new Set<number>()
  for (let round = 0; round < 12; round++) {
    const next = await world.renewed(old, 5_000)
    const share = (next.validAfterMs + 60_000 - old.validAfterMs) / hourMs
    expect(share).toBeGreaterThan(0.599)
    expect(share).toBeLessThan(0.91)
    expect(next.modifyIndex).toBeGreaterThan(old.modifyIndex)
    expect(next.privateKeyPem).not.toBe(old.privateKeyPem)
    shares.add(Math.round(share * 20))
    old = next
  }
  expect(shares.size).toBeGreaterThan(2)
})

test('a blocking query gets a leaf of a new root within seconds', async () => {
  const world = await CaWorld.founded()
  const old = await world.leaf('web')
  await world.configure({ PrivateKeyBits: 384 })
  await world.renewed(old, 200)
  expect(world.clock.nowMs()).toBeLessThan(rotationSpreadMs + 2_000)
  await world.pass(hourMs, 60_000)
  expect(world.sent).toHaveLength(2)
})

test('without servers, a valid leaf and the roots are served, an expired leaf is not, and the agent warns in time', async () => {
  const world = await CaWorld.founded(hourly)
  const old = await world.leaf('web')
  world.isConnected = false
  await world.pass(0.93 * hourMs, 10_000)
  expect(await world.leaf('web')).toEqual(old)
  expect((await ask(world.agent, 'GET /v1/agent/connect/ca/roots')).json).toMatchObject({
    ActiveRootID: world.root?.id,
  })
  const message = expect.stringMatching(/"web", which expires at .*servers/)
  expect(world.certificates.leaves.conditions()).toEqual([{ code: 'mesh-leaf-expiring', message }])
  await world.pass(0.1 * hourMs, 10_000)
  expect((await world.askLeaf('web')).status).toBe(500)
  world.isConnected = true
  await world.pass(61_000, 1_000)
  expect(world.certificates.leaves.conditions()).toEqual([])
  expect(verdictOf(await world.identity('web'), world.nowMs())).toBe('OK')
})

test('a blocking query for the roots of an agent ends with a rotation, and not with a new leaf', async () => {
  const world = await CaWorld.founded()
  const { headers } = await ask(world.agent, 'GET /v1/agent/connect/ca/roots')
  const waiting = ask(world.agent, `GET /v1/agent/connect/ca/roots?index=${headers['X-Consul-Index']}`)
  await world.leaf('web')
  await world.configure({ LeafCertTTL: '2h' })
  await world.pass(1_000)
  await world.configure({ PrivateKeyBits: 384 })
  expect((await waiting).json).toMatchObject({ Roots: [{}, {}], ActiveRootID: world.root?.id })
})

test('first requests wait while the leader signs too many', async () => {
  const world = await CaWorld.founded({ initial: { provider: 'consul', config: { csr_max_per_second: 1 } } })
  await world.leaf('a')
  await world.waitFor(Promise.all([world.leaf('b'), world.leaf('c')]), 100)
  expect(world.clock.nowMs()).toBeGreaterThanOrEqual(2_000)
})

test('a leaf that nobody asks for is no longer renewed', async () => {
  const world = await CaWorld.founded()
  await world.leaf('web')
  await world.pass(unusedMs + hourMs, hourMs)
  const count = world.sent.length
  await world.pass(unusedMs, hourMs)
  expect([count, world.sent.length]).toEqual([2, 2])
})

test('the agent forgets the oldest leaf beyond its limit, and none for a name that is refused', async () => {
  const world = await CaWorld.founded()
  const first = await world.leaf('first')
  const { leaves } = world.certificates
  const add = (service: string): Promise<void> =>
    leaves.with(
      { service, dnsNames: [] },
      '',
      async (held) => void Object.defineProperty(held, 'last', { value: first }),
    )
  for (let count = 1; count < leavesMax; count++) await add(`service-${count}`)
  expect((await world.askLeaf('refused?dns-san=example.com')).status).toBe(400)
  expect(await world.leaf('first')).toEqual(first)
  for (let count = 0; count < leavesMax; count++) await add(`other-${count}`)
  expect(await world.leaf('first')).not.toEqual(first)
})

test('bad requests for a leaf name the problem', async () => {
  const world = await CaWorld.founded()
  expect(await world.askLeaf('')).toMatchObject({
    status: 500,
    text: expect.stringContaining('name of one service'),
  })
  expect(await world.askLeaf('web?dc=dc2')).toMatchObject({
    status: 400,
    text: expect.stringContaining('agent in dc2'),
  })
  expect(await world.askLeaf('web?index=x')).toMatchObject({ status: 400, text: 'Invalid index' })
  expect((await world.askLeaf('a'.repeat(2_000))).text).toContain('1024 characters')
})

test('a leaf from a server whose clock is ahead is reported, and replaced when the clock is right', async () => {
  const world = await CaWorld.founded()
  world.skewMs = 8 * hourMs
  const early = await world.leaf('web')
  await world.pass(600_000, 1_000)
  expect(world.certificates.leaves.conditions()).toEqual([
    {
      code: 'mesh-leaf-not-valid',
      message: expect.stringMatching(/"web" is not valid until .*compare the clocks/),
    },
  ])
  expect(world.certificates.leaves.list()[0]?.problem).toContain('not valid until')
  expect(world.sent.length).toBeLessThan(30)
  world.skewMs = 0
  const correctedAtMs = world.nowMs()
  const next = await world.renewed(early, 100)
  expect(next.validAfterMs).toBeLessThan(correctedAtMs + 10_000)
  expect(world.certificates.leaves.conditions()).toEqual([])
})

test('leaves that arrive expired are reported, and no reader makes the agent ask for more', async () => {
  const world = await CaWorld.founded()
  world.skewMs = -80 * hourMs
  const late = await world.leaf('web')
  expect([await world.leaf('web'), await world.leaf('web')]).toEqual([late, late])
  await world.pass(600_000, 1_000)
  expect(world.certificates.leaves.conditions()).toEqual([
    { code: 'mesh-leaf-not-valid', message: expect.stringMatching(/already expired.*compare the clocks/) },
  ])
  expect(world.sent.length).toBeLessThan(30)
  world.skewMs = 0
  await world.pass(61_000, 1_000)
  expect((await world.leaf('web')).validBeforeMs).toBeGreaterThan(world.nowMs())
  expect(world.certificates.leaves.conditions()).toEqual([])
})

test('a valid leaf is not replaced by one that has expired', async () => {
  const world = await CaWorld.founded(hourly)
  const first = await world.leaf('web')
  world.skewMs = -8 * hourMs
  await world.pass(0.95 * hourMs, 10_000)
  expect(await world.leaf('web')).toEqual(first)
  expect(world.certificates.leaves.conditions()).toMatchObject([{ code: 'mesh-leaf-not-valid' }])
})

test('an agent whose clock stays behind keeps its first leaf, which becomes valid', async () => {
  const world = await CaWorld.founded()
  world.skewMs = 300_000
  const first = await world.leaf('web')
  await world.pass(200_000, 1_000)
  expect(await world.leaf('web')).toEqual(first)
  await world.pass(400_000, 1_000)
  expect([await world.leaf('web'), world.certificates.leaves.conditions()]).toEqual([first, []])
})

test('a root from a server whose clock was ahead is reported until it is rotated', async () => {
  const world = await CaWorld.founded()
  world.skewMs = 8 * hourMs
  await world.configure({ PrivateKeyBits: 384 })
  world.skewMs = 0
  expect(world.conditions).toEqual([
    { code: 'mesh-root-not-valid', message: expect.stringContaining('rotate it') },
  ])
  await world.configure({ PrivateKeyBits: 256 })
  expect([world.conditions, verdictOf(await world.identity('web'))]).toEqual([[], 'OK'])
})
