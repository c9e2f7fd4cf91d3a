import { afterEach, beforeEach, expect, test } from 'vitest'
import { acceptPrimaryRecords } from '../../../src/access/origin.ts'
import { replicateAccess } from '../../../src/features/acl/replication.ts'
import { anonymousAccessorId, failure } from '../../../src/base/failure.ts'
import { replyOf } from '../../../src/ports/request.ts'
import type { AccessKind, ChangeAccessCommand } from '../../../src/state/index.ts'
import { aPolicy, aRole, aToken } from '../../state/builders.ts'
import { tokens } from '../../support/access-control.ts'
import { registryWorld, type RegistryWorld } from '../../support/api-world.ts'
import { eventually } from '../../support/eventually.ts'
import { LocalRegistry } from '../../support/local-registry.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { replicationOf } from '../../support/replication.ts'

let primary: RegistryWorld
let here: LocalRegistry
let clock: ManualClock
let secret: string
let end: (() => void) | undefined

function newPrimary(): RegistryWorld {
  const { access } = tokens({ copier: 'acl = "write"', reader: 'acl = "read"' })
  return registryWorld({}, access, {
    primaryDatacenter: 'dc1',
    replicatesTokens: false,
    nodeName: 'n1',
    defaultPolicy: 'deny',
    downPolicy: 'extend-cache',
    resetFile: { read: async () => undefined, remove: async () => {} },
  })
}

beforeEach(() => {
  primary = newPrimary()
  here = new LocalRegistry()
  here.others.set('west', (request) => primary.api(request))
  clock = new ManualClock()
  secret = 'copier'
  changePrimary({
    policies: [aPolicy(), aPolicy({ id: 'policy-2', name: 'ops' })],
    roles: [aRole({ policies: ['policy-1'] })],
    tokens: [aToken({ policies: ['policy-2'] }), aToken({ accessorId: 'local', isLocal: true })],
  })
})
afterEach(() => end?.())

function changePrimary(set: ChangeAccessCommand['set'], remove: ChangeAccessCommand['remove'] = {}): void {
  primary.registry.apply({ type: 'change-access', set, remove })
}

function lead({ replicatesTokens = true } = {}) {
  const { replication, gauge } = replicationOf({ registry: here, clock }, () => secret)
  const tables = replicateAccess(replication, here, { replicatesTokens })
  end = replication.whileLeader()
  return { ...tables, gauge, conditions: () => replication.conditions() }
}

const idsOf = (kind: AccessKind): readonly string[] =>
  here.state.access
    .all(kind)
    .run()
    .value.map((record) =>
      'accessorId' in record ? record.accessorId : 'id' in record ? record.id : record.name,
    )

/** Time passes until it is so. */
const copied = (kind: AccessKind, ...ids: string[]): Promise<unknown> =>
  eventually(`${kind} are ${ids.join()}`, () => {
    clock.advance(1_000)
    return idsOf(kind).join() === ids.join()
  })

test('policies, roles and global tokens are copied, and followed from then on', async () => {
  here.apply({
    type: 'change-access',
    set: { policies: [aPolicy({ id: 'old' })], tokens: [aToken({ accessorId: 'own', isLocal: true })] },
    remove: {},
  })
  const replicator = lead()
  await copied('policies', 'policy-1', 'policy-2')
  await copied('roles', 'role-1')
  await copied('tokens', 'own', 'token-1')
  expect(here.state.access.tokenBySecret('hash of secret of token-1')).toMatchObject({
    policies: ['policy-2'],
  })

  changePrimary({
    policies: [aPolicy({ rules: 'acl = "read"' })],
    tokens: [aToken({ accessorId: 'token-2' })],
  })
  await copied('tokens', 'own', 'token-1', 'token-2')
  await eventually('the policy has its new rules', () => {
    clock.advance(1_000)
    return here.state.access.one('policies', 'policy-1').run().value?.rules === 'acl = "read"'
  })
  changePrimary({ policies: [aPolicy({ id: 'policy-3', name: 'new' })] }, { policies: ['policy-2'] })
  await copied('policies', 'policy-1', 'policy-3')
  await eventually('its link is gone too', () => {
    clock.advance(1_000)
    return here.state.access.one('tokens', 'token-1').run().value?.policies.length === 0
  })
  expect(replicator.policies).toMatchObject({
    isRunning: true,
    index: primary.registry.index,
    failure: undefined,
  })
  expect(replicator.gauge('acl-policies.index')).toBe(primary.registry.index)
})

test('a token waits for its policy, but not for long, and delays no deletion', async () => {
  here.apply({ type: 'change-access', set: { tokens: [aToken({ accessorId: 'revoked' })] }, remove: {} })
  here.others.set('west', async (request) =>
    request.path.endsWith('/policies') ? replyOf(failure('raft.no-leader')) : primary.api(request),
  )
  lead()
  await eventually('the deleted token is gone', () => !idsOf('tokens').includes('revoked'))
  expect(idsOf('tokens')).toEqual([])
  await copied('tokens', 'token-1')
  expect(idsOf('policies')).toEqual([])
})

test('while a token waits for its policy, later changes are copied, including its own', async () => {
  changePrimary({ tokens: [aToken({ accessorId: 'revoked' })] })
  changePrimary({ tokens: [aToken({ accessorId: 'brief', policies: ['policy-2'] })] })
  here.others.set('west', async (request) =>
    request.path.endsWith('/policies') ? replyOf(failure('raft.no-leader')) : primary.api(request),
  )
  const { tokens: status } = lead()
  await eventually('the token without a policy is copied', () => idsOf('tokens').includes('revoked'))
  changePrimary({}, { tokens: ['revoked', 'brief'], policies: ['policy-2'] })
  await clock.advanceUntil(() => status?.index !== 0)
  expect(idsOf('tokens')).toEqual(['token-1'])
  expect(here.state.access.one('tokens', 'token-1').run().value?.policies).toEqual([])
})

test('more than fits into one response is copied in pages', async () => {
  const rules = `# ${'x'.repeat(500_000)}`
  const ids = Array.from({ length: 20 }, (_, at) => `big-${at + 10}`)
  for (const id of ids) changePrimary({ policies: [aPolicy({ id, name: id, rules })] })
  lead()
  await copied('policies', ...ids, 'policy-1', 'policy-2')
  expect(here.state.access.one('policies', 'big-29').run().value?.rules).toBe(rules)
  changePrimary({}, { policies: ids.slice(1) })
  await copied('policies', 'big-10', 'policy-1', 'policy-2')
})

test('a new leader that finds everything copied writes nothing', async () => {
  lead()
  await copied('tokens', 'token-1')
  await copied('roles', 'role-1')
  end?.()
  const { index } = here
  const next = lead()
  await eventually('everything was compared', () => {
    clock.advance(1_000)
    return [next.policies, next.roles, next.tokens].every((table) => table?.index)
  })
  expect(here.index).toBe(index)
})

test('after a restore here, deleted tokens do not stay', async () => {
  lead()
  await copied('tokens', 'token-1')
  const backup = [...here.state.snapshot()]
  changePrimary({}, { tokens: ['token-1'] })
  await copied('tokens')
  const restored = here.state.restore()
  for (const chunk of backup) restored.add(chunk)
  restored.finish(++here.index)
  expect(idsOf('tokens')).toEqual(['token-1'])
  await eventually('the token is deleted again', () => idsOf('tokens').length === 0)
})

test('after the primary has started from a backup, records below the last index are copied too', async () => {
  const replicator = lead()
  await copied('tokens', 'token-1')
  const lost = primary
  primary = newPrimary()
  primary.registry.apply({ type: 'set-metadata', key: 'cluster-id', value: 'rebuilt' })
  const token = (accessorId: string) => aToken({ accessorId, secretId: `secret of ${accessorId}` })
  changePrimary({ tokens: [token('early')] })
  for (let count = 0; count < 10; count++) changePrimary({ tokens: [token('late')] })
  // Ends the query that still waits there.
  lost.registry.apply({ type: 'change-access', set: { tokens: [token('one')] }, remove: {} })
  await clock.advanceUntil(() => replicator.conditions().some(({ message }) => message.includes('token-1')))
  await acceptPrimaryRecords(here)
  await copied('tokens', 'early', 'late')
})

test('tokens are copied only if that is configured', async () => {
  const replicator = lead({ replicatesTokens: false })
  await copied('roles', 'role-1')
  expect(idsOf('tokens')).toEqual([])
  expect(replicator.tokens).toBeUndefined()
})

test('a table that fails stalls no other, has a condition after 30 s, and continues when that is fixed', async () => {
  secret = 'reader'
  const { tokens: status, gauge, conditions } = lead()
  await eventually('the replication token may not read tokens', () =>
    status?.failure?.message.startsWith("Permission denied: token with AccessorID 'reader' lacks"),
  )
  const failedAtMs = clock.nowMs()
  await copied('policies', 'policy-1', 'policy-2')
  expect(idsOf('tokens')).toEqual([])
  expect([gauge('acl-tokens.status'), gauge('acl-policies.status')]).toEqual([0, 1])
  await clock.advanceUntil(() => conditions().length > 0)
  expect(clock.nowMs() - failedAtMs).toBeGreaterThanOrEqual(30_000)
  expect(conditions()).toEqual([
    { code: 'replication-stalled', message: expect.stringMatching(/west .*; acl-tokens: Permission denied/) },
  ])
  secret = 'copier'
  await copied('tokens', 'token-1')
  await eventually('the condition ends', () => conditions().length === 0)
  expect(gauge('acl-tokens.status')).toBe(1)
})

test('a server that no longer leads reports nothing about replication', async () => {
  secret = 'unknown'
  const { policies, gauge, conditions } = lead()
  await clock.advanceUntil(() => conditions().length > 0)
  end?.()
  expect([conditions(), gauge('acl-policies.status'), policies.isRunning]).toEqual([[], undefined, false])
})

test('while the quota refuses new records, updates and removals are still copied', async () => {
  lead()
  await copied('policies', 'policy-1', 'policy-2')
  here.write = async (command) => {
    const isNew = command.type === 'change-access' && command.set.policies?.some(({ id }) => id === 'new')
    if (isNew) throw failure('limits.state-quota', { reason: 'full' })
    return here.apply(command)
  }
  changePrimary({ policies: [aPolicy({ id: 'new', name: 'new' })] })
  changePrimary({ policies: [aPolicy({ rules: 'acl = "deny"' })] }, { policies: ['policy-2'] })
  await eventually('the policy denies', () => {
    clock.advance(1_000)
    return here.state.access.one('policies', 'policy-1').run().value?.rules === 'acl = "deny"'
  })
  expect(idsOf('policies')).toEqual(['policy-1'])
})

test('the anonymous token, which marks the tables as copied, waits for the other tables', async () => {
  changePrimary({ tokens: [aToken({ accessorId: anonymousAccessorId })] })
  here.others.set('west', async (request) =>
    request.path.endsWith('/roles') ? replyOf(failure('raft.no-leader')) : primary.api(request),
  )
  const { tokens: status } = lead()
  await clock.advanceUntil(() => status?.failure !== undefined)
  expect(idsOf('tokens')).toEqual(['token-1'])
  here.others.set('west', (request) => primary.api(request))
  await copied('tokens', anonymousAccessorId, 'token-1')
})

test('replicated deletions leave the links of a local token', async () => {
  const own = aToken({ accessorId: 'own', isLocal: true, policies: ['policy-1'], roles: ['role-1'] })
  here.apply({ type: 'change-access', set: { tokens: [own] }, remove: {} })
  lead()
  await copied('roles', 'role-1')
  changePrimary({}, { policies: ['policy-1'], roles: ['role-1'] })
  await copied('roles')
  await copied('policies', 'policy-2')
  expect(here.state.access.one('tokens', 'own').run().value).toMatchObject({
    policies: ['policy-1'],
    roles: ['role-1'],
  })
})
