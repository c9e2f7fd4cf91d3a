import { beforeEach, describe, expect, test } from 'vitest'
import { keepAccess } from '../../../src/features/acl/access-keeper.ts'
import { builtInPolicies } from '../../../src/access/built-in.ts'
import { markOwnRecords } from '../../../src/access/origin.ts'
import type { AclConfig } from '../../../src/features/acl/settings.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { anonymousAccessorId } from '../../../src/base/failure.ts'
import { floorLevel } from '../../../src/domain/format-level.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { Secret } from '../../../src/base/secret.ts'
import { aclWorld } from '../../support/acl-world.ts'
import { aToken } from '../../state/builders.ts'
import { LocalRegistry } from '../../support/local-registry.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { repeatOn } from '../../support/task-loop.ts'

const clock = new ManualClock()
let registry: LocalRegistry

beforeEach(() => {
  registry = Object.assign(new LocalRegistry(), { nowMs: () => clock.nowMs() })
})

/** A leader looks after access control for this long. */
async function lead(forMs = 0, acl: Partial<AclConfig> = {}, primaryDatacenter = 'dc1'): Promise<void> {
  const config = { primaryDatacenter, acl: { enabled: true, ...acl } as AclConfig }
  const stop = repeatOn(registry.state, clock)(keepAccess({ registry, clock, log: silentLogger }, config))
  for (let passedMs = 0; passedMs <= forMs; passedMs += 500) {
    await new Promise(setImmediate)
    clock.advance(500)
  }
  await new Promise(setImmediate)
  stop()
  expect(clock.pending).toBe(0)
}

const tokenIds = (): readonly string[] =>
  registry.state.access
    .all('tokens')
    .run()
    .value.map(({ accessorId }) => accessorId)

test('a new cluster gets the built-in policies and the anonymous token, once', async () => {
  await lead()
  const { access } = registry.state
  expect(access.all('policies').run().value).toMatchObject(builtInPolicies)
  expect(access.tokenBySecret(registry.hashOf('anonymous'))?.accessorId).toBe(anonymousAccessorId)
  expect(access.one('tokens', anonymousAccessorId).run().value).toMatchObject({ policies: [], roles: [] })
  const { index } = registry
  await lead()
  expect(registry.index).toBe(index)
})

test('what a restored snapshot lacks is written at once', async () => {
  const config = { primaryDatacenter: 'dc1', acl: { enabled: true } as AclConfig }
  const stop = repeatOn(registry.state, clock)(keepAccess({ registry, clock, log: silentLogger }, config))
  await new Promise(setImmediate)
  const remove = { policies: builtInPolicies.map(({ id }) => id), tokens: [anonymousAccessorId] }
  registry.apply({ type: 'change-access', set: {}, remove })
  expect(registry.state.access.all('policies').run().value).toEqual([])
  clock.advance(0)
  await new Promise(setImmediate)
  expect(registry.state.access.all('policies').run().value).toMatchObject(builtInPolicies)
  expect(tokenIds()).toEqual([anonymousAccessorId])
  stop()
  expect(clock.pending).toBe(0)
})

test('a built-in policy has the rules of this release, and keeps its place', async () => {
  await lead()
  const [management] = registry.state.access.all('policies').run().value
  registry.apply({
    type: 'change-access',
    set: { policies: [{ ...management!, rules: 'acl = "write"' }] },
    remove: {},
  })
  await lead()
  expect(registry.state.access.all('policies').run().value).toMatchObject(builtInPolicies)
})

test('the configured management token has all permissions, and replaces the bootstrap', async () => {
  const acl = { initialManagement: new Secret('first') }
  await lead(0, acl)
  const { access } = registry.state
  const token = access.tokenBySecret(registry.hashOf('first'))
  expect(token).toMatchObject({ policies: [builtInPolicies[0]?.id], createIndex: access.bootstrappedAt })
  await lead(0, acl)
  expect(tokenIds()).toHaveLength(2)
})

describe('the configured management token', () => {
  const acl = { initialManagement: new Secret('first') }
  const find = (secret = 'first') => registry.state.access.tokenBySecret(registry.hashOf(secret))
  const accessorId = '55555555-5555-4555-8555-555555555555'
  let remove: () => Promise<void>
  const exists = (fields: object): unknown => {
    const tokens = [aToken({ accessorId, secretHash: registry.hashOf('first'), ...fields })]
    return registry.apply({ type: 'change-access', set: { tokens }, remove: {} })
  }

  beforeEach(() => {
    const world = aclWorld()
    registry = Object.assign(world.registry, { nowMs: () => clock.nowMs() })
    remove = async () =>
      expect((await world.ask(`DELETE /v1/acl/token/${find()?.accessorId}`)).text).toBe('true')
  })

  test('stays deleted under every later leader, and another secret gets a token', async () => {
    await lead(0, acl)
    await remove()
    await lead(11_000, acl)
    expect(find()).toBeUndefined()
    await lead(0, { initialManagement: new Secret('second') })
    await lead(0, acl)
    expect([find(), find('second')?.policies]).toEqual([undefined, [builtInPolicies[0]?.id]])
  })

  test('stays deleted if release 0.3.0 stored it', async () => {
    exists({ description: 'Initial Management Token' })
    await remove()
    await lead(0, acl)
    expect(find()).toBeUndefined()
  })

  test('stays deleted if it came from Consul under another description', async () => {
    exists({ description: 'Bootstrap Token' })
    await lead(0, acl)
    await remove()
    await lead(0, acl)
    expect(find()).toBeUndefined()
  })

  test('does not come back after it has expired', async () => {
    exists({ expiresAtMs: clock.nowMs() + 1_000 })
    await lead(25_000, acl)
    expect(find()).toBeUndefined()
  })

  test('is created again if it disappears without a deletion, as in a restore', async () => {
    await lead(0, acl)
    registry.apply({ type: 'change-access', set: {}, remove: { tokens: [find()?.accessorId ?? ''] } })
    await lead(0, acl)
    expect(find()).toBeDefined()
  })
})

test('expired tokens are removed, in other datacenters only local ones', async () => {
  const expiresAtMs = clock.nowMs() + 15_000
  const tokens = [
    aToken({ accessorId: 'global', expiresAtMs }),
    aToken({ accessorId: 'local', isLocal: true, expiresAtMs }),
    aToken({ accessorId: 'lasting' }),
  ]
  registry.apply({ type: 'change-access', set: { tokens }, remove: {} })
  await lead(5_000, {}, 'other')
  expect(tokenIds()).toEqual(['global', 'lasting', 'local'])
  await lead(20_000, {}, 'other')
  expect(tokenIds()).toEqual(['global', 'lasting'])
  await lead()
  expect(tokenIds()).toEqual([anonymousAccessorId, 'lasting'])
})

test('frequent passes do not postpone the removal of expired tokens', async () => {
  const tokens = [aToken({ accessorId: 'brief', expiresAtMs: clock.nowMs() + 5_000 })]
  registry.apply({ type: 'change-access', set: { tokens }, remove: {} })
  const config = { primaryDatacenter: 'dc1', acl: { enabled: true } as AclConfig }
  const task = keepAccess({ registry, clock, log: silentLogger }, config)
  const waitsMs = []
  for (let pass = 0; pass < 3; pass++) {
    waitsMs.push(await task.run(new Cancellation()))
    clock.advance(5_000)
  }
  expect([waitsMs, tokenIds()]).toEqual([[10_000, 5_000, 10_000], [anonymousAccessorId]])
})

const copiedUpTo = (index: number) => ({
  index,
  isRunning: true,
  succeededAtMs: undefined,
  failure: undefined,
})

test.each<[string, object, string[], wasPrimary?: boolean]>([
  ['goes without token replication', {}, []],
  ['stays with token replication', { tokens: copiedUpTo(0) }, [anonymousAccessorId]],
  ['stays until a primary has responded', { policies: copiedUpTo(0) }, [anonymousAccessorId]],
  ["stays if it is a former primary's own token", {}, [anonymousAccessorId], true],
])("the mark of a secondary's complete copy %s", async (_, tables, marks, wasPrimary) => {
  const tokens = [aToken({ accessorId: anonymousAccessorId }), aToken({ accessorId: 'other' })]
  // Below level 6, the mark stayed in any case.
  registry = Object.assign(new LocalRegistry(5), { nowMs: () => clock.nowMs() })
  registry.apply({ type: 'change-access', set: { tokens }, remove: {} })
  registry.apply({ type: 'raise-format-level', level: floorLevel })
  if (wasPrimary) await markOwnRecords(registry)
  const replication = { policies: copiedUpTo(1), roles: copiedUpTo(1), ...tables }
  const config = { primaryDatacenter: 'other', acl: { enabled: true } as AclConfig }
  const task = keepAccess({ registry, clock, log: silentLogger, replication }, config)
  const stop = repeatOn(registry.state, clock)(task)
  await new Promise(setImmediate)
  stop()
  expect(tokenIds()).toEqual([...marks, 'other'])
})

describe('with a wrong clock', () => {
  const dayMs = 86_400_000
  function addToken(createdAtMs: number): string {
    const token = aToken({ createdAtMs, expiresAtMs: createdAtMs + 60_000 })
    registry.apply({ type: 'change-access', set: { tokens: [token] }, remove: {} })
    return token.accessorId
  }

  test('an expired token is only removed once the clock is trusted', async () => {
    const id = addToken(clock.nowMs())
    Object.assign(registry, { nowMs: () => clock.nowMs() + dayMs, isClockTrusted: () => false })
    await lead(30_000)
    expect(tokenIds()).toContain(id)
    registry.isClockTrusted = () => true
    await lead()
    expect(tokenIds()).not.toContain(id)
  })

  test('a token from a leader that was ahead lasts no longer than its TTL', async () => {
    const id = addToken(clock.nowMs() + dayMs)
    await lead(50_000)
    expect(tokenIds()).toContain(id)
    await lead(75_000)
    expect(tokenIds()).not.toContain(id)
  })
})
