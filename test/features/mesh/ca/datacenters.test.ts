import { expect, onTestFinished, test } from 'vitest'
import { crossCertsMax } from '../../../../src/features/mesh/ca/authority.ts'
import { tokens } from '../../../support/access-control.ts'
import { handshake, verdictOf } from '../../../support/mesh-certificates.ts'
import { repeatOn } from '../../../support/task-loop.ts'
import { CaWorld, clusterId, hourMs } from './world.ts'

const initial = { provider: 'consul', config: { leaf_cert_ttl: '1h', intermediate_cert_ttl: '10h' } }

test('a secondary datacenter shares the trust domain, and follows a rotation without a refused handshake', async () => {
  const primary = await CaWorld.founded()
  const secondary = await CaWorld.founded({ primary })
  const old = [await primary.identity('web'), await secondary.identity('db')] as const
  expect(old[1].leaf.serviceUri).toBe(`spiffe://${clusterId}.consul/ns/default/dc/dc2/svc/db`)
  await primary.configure({ PrivateKeyBits: 384 })
  await secondary.until(() => secondary.root?.id === primary.root?.id)
  const all = [...old, await primary.identity('api'), await secondary.identity('shop')]
  for (const caller of all) {
    expect(verdictOf(caller)).toBe('OK')
    for (const receiver of all) expect(await handshake(caller, receiver)).toContain(caller.leaf.serviceUri)
  }
})

test('a datacenter that misses five rotations still calls the others, and they call it', async () => {
  const primary = await CaWorld.founded()
  const [absent, following] = [await CaWorld.founded({ primary }), await CaWorld.founded({ primary })]
  const db = await absent.identity('db')
  for (const [round, PrivateKeyBits] of [384, 256, 384, 256, 384].entries()) {
    await primary.configure({ PrivateKeyBits })
    await following.until(() => following.root?.id === primary.root?.id)
    for (const fresh of [await primary.identity(`web-${round}`), await following.identity(`api-${round}`)]) {
      expect(await handshake(fresh, db)).toContain(fresh.leaf.serviceUri)
      expect(await handshake(db, fresh)).toContain(db.leaf.serviceUri)
    }
  }
  await primary.configure({ PrivateKeyBits: 256 })
  expect((await primary.leaf('last')).certPem.match(/BEGIN/g)).toHaveLength(1 + crossCertsMax)
})

test('its intermediate is renewed after half of its life, with a warning while the primary does not answer', async () => {
  const primary = await CaWorld.founded({ initial })
  const secondary = await CaWorld.founded({ primary, initial })
  const first = secondary.root?.signingKeyId
  await secondary.pass(4.9 * hourMs, 60_000)
  expect(secondary.root?.signingKeyId).toBe(first)
  await secondary.pass(0.2 * hourMs, 60_000)
  await secondary.until(() => secondary.root?.signingKeyId !== first)
  expect(secondary.conditions).toEqual([])
  secondary.registry.others.clear()
  await secondary.pass(6.5 * hourMs, 60_000)
  expect(secondary.conditions.map(({ code }) => code)).toEqual([
    'mesh-authority',
    'mesh-intermediate-expiring',
  ])
  const { leaf } = await secondary.identity('db')
  expect(verdictOf({ leaf, roots: await primary.roots() }, primary.nowMs())).toBe('OK')
  secondary.registry.others.set('dc1', primary.server)
  await secondary.until(() => secondary.conditions.length === 0, 100)
})

test('it needs a replication token with operator:write, and says so', async () => {
  const { access, set } = tokens({ replication: 'acl = "write"' })
  const secondary = new CaWorld({
    primary: await CaWorld.founded({ access }),
    replicationToken: 'replication',
  })
  await secondary.until(() => secondary.keeper.problem !== undefined)
  expect((await secondary.askLeaf('db')).text).toContain(
    'give acl.tokens.replication a token with operator = "write"',
  )
  set('replication', 'operator = "write"')
  await secondary.until(() => secondary.root !== undefined, 100)
})

test('it takes no root of its own', async () => {
  const secondary = await CaWorld.founded({ primary: await CaWorld.founded() })
  expect((await secondary.configure({ PrivateKey: 'key' })).text).toContain('only the primary datacenter')
})

test('its agents replace their leaves at once when the primary one has another trust domain', async () => {
  const secondary = await CaWorld.founded({ primary: await CaWorld.founded() })
  const old = await secondary.leaf('db')
  const rebuilt = await CaWorld.founded({
    initial: { provider: 'consul', config: { cluster_id: 'rebuilt' } },
  })
  secondary.registry.others.set('dc1', rebuilt.server)
  // The next leader asks the new cluster.
  onTestFinished(repeatOn(secondary.registry.state, secondary.clock)(secondary.keeper.task()))
  await secondary.until(() => secondary.root?.id === rebuilt.root?.id)
  const startMs = secondary.nowMs()
  expect((await secondary.renewed(old, 1)).serviceUri).toContain('//rebuilt.consul/')
  expect(secondary.nowMs() - startMs).toBeLessThan(2_000)
})

test('an intermediate that is not valid yet is reported, and replaced when the clock of the primary is right', async () => {
  const primary = await CaWorld.founded()
  primary.skewMs = 8 * hourMs
  const secondary = await CaWorld.founded({ primary })
  const early = secondary.root?.signingKeyId
  await secondary.until(() => secondary.conditions.length > 0, 100)
  expect(secondary.conditions[0]?.message).toContain('compare the clocks of both leaders')
  expect(secondary.root?.signingKeyId).toBe(early)
  primary.skewMs = 0
  await secondary.until(() => secondary.conditions.length === 0, 100)
  expect(verdictOf(await secondary.identity('db'), primary.nowMs())).toBe('OK')
})

test.each([8, -20])(
  'a primary whose clock is wrong by %d hours does not replace a valid intermediate',
  async (hours) => {
    const primary = await CaWorld.founded({ initial })
    const secondary = await CaWorld.founded({ primary, initial })
    const first = secondary.root?.signingKeyId
    primary.skewMs = hours * hourMs
    await secondary.pass(5.1 * hourMs, 60_000)
    await secondary.until(() => secondary.conditions.length > 0, 100)
    expect(secondary.root?.signingKeyId).toBe(first)
  },
)
