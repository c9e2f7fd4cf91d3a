import { describe, expect, test } from 'vitest'
import { aCheck, aNode, aService, aSession, Registry } from './builders.ts'

const yes = { done: true }
const no = { done: false }
const [first, second] = ['1', '2'].map((digit) => digit.repeat(36)) as [string, string]

/** A healthy node with one session for each id. */
function withSessions(...ids: readonly string[]): Registry {
  const registry = new Registry()
  registry.register({ checks: [aCheck({ id: 'serfHealth' }), aCheck({ id: 'disk' })] })
  for (const id of ids) registry.createSession({ id })
  return registry
}

const keyIn = ({ store }: Registry, key = 'a') => store.kv(key).run().value
const idsIn = ({ store }: Registry): string[] =>
  store
    .sessions()
    .run()
    .value.map(({ id }) => id)

describe('a session', () => {
  test('requires its node and its checks, which must not be critical', () => {
    const registry = new Registry()
    expect(registry.createSession()).toEqual({ refused: 'Missing node registration' })
    registry.register({ checks: [aCheck({ id: 'disk', status: 'critical' }), aCheck({ id: 'serfHealth' })] })
    const refusals = [
      [{ nodeChecks: ['zz'] }, `Missing check 'zz' registration`],
      [{ checks: ['disk'] }, `Check 'disk' is in critical state`],
      [{ serviceChecks: [{ id: 'disk', namespace: '' }] }, `Check 'disk' is in critical state`],
    ] as const
    for (const [fields, refused] of refusals) expect(registry.createSession(fields)).toEqual({ refused })
    expect(registry.createSession({ node: 'HOST-1' })).toEqual(yes)
  })

  test('is found by its id and by its node, in any case', () => {
    const registry = withSessions(second, first)
    registry.register({ node: aNode({ name: 'host-11' }) })
    expect(idsIn(registry)).toEqual([first, second])
    const { store } = registry
    expect(store.nodeSessions('HOST-1').run().value).toHaveLength(2)
    expect(store.nodeSessions('host-11').run().value).toEqual([])
    expect(store.session(first).run().value).toMatchObject(aSession({ id: first }))
  })

  test.each<[string, (registry: Registry) => void]>([
    ['it is destroyed', (registry) => registry.endSession(first)],
    ['its node is removed', (registry) => registry.deregister('host-1')],
    ['one of its checks is removed', (registry) => registry.deregister('host-1', { checkId: 'serfHealth' })],
    [
      'one of its checks becomes critical',
      (registry) => registry.register({ checks: [aCheck({ id: 'serfHealth', status: 'critical' })] }),
    ],
    [
      'another node takes over the id of its node',
      (registry) => registry.register({ node: aNode({ id: 'id-1', name: 'renamed' }) }),
    ],
  ])('ends when %s', (_, end) => {
    const registry = new Registry()
    registry.register({ node: aNode({ id: 'id-1' }), checks: [aCheck({ id: 'serfHealth' })] })
    registry.createSession({ id: first })
    end(registry)
    expect(idsIn(registry)).toEqual([])
  })

  test('continues when a check changes that it does not depend on, or one of its own has a warning', () => {
    const registry = withSessions(first)
    registry.register({ checks: [aCheck({ id: 'disk', status: 'critical' })] })
    registry.register({ checks: [aCheck({ id: 'serfHealth', status: 'warning' })] })
    registry.deregister('host-1', { checkId: 'disk' })
    expect(idsIn(registry)).toEqual([first])
  })

  test('ends with the service that its check belongs to', () => {
    const registry = withSessions()
    registry.register({ service: aService(), checks: [aCheck({ id: 'beat', serviceId: 'web-1' })] })
    registry.createSession({ id: first, serviceChecks: [{ id: 'beat', namespace: '' }] })
    registry.deregister('host-1', { serviceId: 'web-1' })
    expect(idsIn(registry)).toEqual([])
  })
})

describe('a lock', () => {
  test('is acquired by the first session, which also sets the value', () => {
    const registry = withSessions(first, second)
    expect(registry.lock('a', 'one', { session: first, flags: 7 })).toEqual(yes)
    expect(registry.lock('a', 'two', { session: second })).toEqual(no)
    expect(keyIn(registry)).toMatchObject({
      value: Buffer.from('one'),
      flags: 7,
      session: first,
      lockIndex: 1,
    })
  })

  test('increases LockIndex for each new holder, and for nothing else', () => {
    const registry = withSessions(first, second)
    const lockIndexes: unknown[] = []
    const steps = [
      () => registry.lock('a', 'one', { session: first }),
      () => registry.lock('a', 'again', { session: first }),
      () => registry.set('a', 'written without the lock'),
      () => registry.unlock('a', 'left behind', { session: first }),
      () => registry.lock('a', 'two', { session: second }),
      () => registry.endSession(second),
    ]
    for (const step of steps) {
      step()
      lockIndexes.push(keyIn(registry)?.lockIndex)
    }
    expect(lockIndexes).toEqual([1, 1, 1, 1, 2, 2])
  })

  test('survives writes to the key, but not its deletion', () => {
    const registry = withSessions(first, second)
    registry.lock('a', 'one', { session: first })
    registry.set('a', 'other')
    expect(keyIn(registry)?.session).toBe(first)
    registry.delete('a')
    expect(registry.lock('a', 'two', { session: second })).toEqual(yes)
    registry.endSession(first)
    expect(keyIn(registry)?.session).toBe(second)
  })

  test('can only be released by its holder, who sets a value', () => {
    const registry = withSessions(first, second)
    registry.lock('a', 'one', { session: first })
    expect(registry.unlock('a', 'x', { session: second })).toEqual(no)
    expect(registry.unlock('never', 'x', { session: first })).toEqual(no)
    expect(registry.unlock('a', 'left', { session: first, flags: 3 })).toEqual(yes)
    expect(keyIn(registry)).toMatchObject({ value: Buffer.from('left'), flags: 3, session: undefined })
    expect(registry.lock('a', 'two', { session: second })).toEqual(yes)
  })

  test('changes nothing when its holder acquires it again with the same value', () => {
    const registry = withSessions(first)
    registry.lock('a', 'one', { session: first })
    const { index } = registry
    expect(registry.lock('a', 'one', { session: first })).toEqual(yes)
    expect(keyIn(registry)?.modifyIndex).toBe(index)
  })

  test('requires an existing session', () => {
    const registry = withSessions()
    const refusals = [
      ['', 'missing session'],
      ['short', 'invalid session "short"'],
      [first, `invalid session "${first}"`],
    ] as const
    for (const [session, refused] of refusals) {
      expect(registry.lock('a', 'x', { session })).toEqual({ refused })
    }
    expect(registry.unlock('a', 'x', { session: '' })).toEqual({ refused: 'missing session' })
  })
})

describe('when a session ends', () => {
  test('its keys are released or deleted', () => {
    const registry = withSessions()
    registry.createSession({ id: first })
    registry.createSession({ id: second, behavior: 'delete' })
    registry.lock('kept', 'one', { session: first })
    registry.lock('gone', 'two', { session: second })
    for (const id of [first, second]) registry.endSession(id)
    expect(keyIn(registry, 'kept')).toMatchObject({ value: Buffer.from('one'), session: undefined })
    expect(keyIn(registry, 'gone')).toBeUndefined()
    expect(registry.store.kv('gone').run().index).toBe(registry.index)
  })

  test('its keys cannot be locked during the lock delay, but can be written', () => {
    const registry = withSessions(first, second)
    registry.lock('a', 'one', { session: first })
    registry.endSession(first)
    expect(registry.store.lockDelays().run().value).toEqual([
      { key: 'a', delayMs: 15_000, since: registry.index },
    ])
    expect(registry.lock('a', 'two', { session: second })).toEqual(no)
    expect(registry.set('a', 'plain')).toEqual(yes)
    registry.endLockDelays()
    expect(registry.lock('a', 'two', { session: second })).toEqual(yes)
  })

  test('the lock delay is at most a minute, and can be disabled', () => {
    const registry = withSessions()
    registry.createSession({ id: first, lockDelayMs: 3_600_000 })
    registry.createSession({ id: second, lockDelayMs: 0 })
    registry.lock('a', 'one', { session: first })
    registry.lock('b', 'two', { session: second })
    for (const id of [first, second]) registry.endSession(id)
    expect(registry.store.lockDelays().run().value).toMatchObject([{ key: 'a', delayMs: 60_000 }])
  })

  test('a command that ends an earlier lock delay does not end a later one', () => {
    const registry = withSessions(first, second)
    registry.lock('a', 'one', { session: first })
    registry.endSession(first)
    const earlier = registry.store.lockDelays().run().value
    registry.endLockDelays()
    registry.lock('a', 'two', { session: second })
    registry.endSession(second)
    registry.write({ type: 'end-lock-delays', delays: earlier })
    expect(registry.store.lockDelays().run().value).toHaveLength(1)
  })

  test('keys deleted in the meantime, many at once, remain deleted', () => {
    const registry = withSessions(first)
    for (let at = 0; at < 3_000; at++) registry.lock(`many/${at}`, 'x', { session: first })
    registry.delete('many/', { recurse: true })
    registry.set('many/1', 'new')
    registry.endSession(first)
    expect(registry.store.kvKeys('many/', '').run().value).toEqual(['many/1'])
    expect(registry.store.lockDelays().run().value).toEqual([])
  })
})

test('a session without checks ends with its node', () => {
  const registry = withSessions()
  registry.createSession({ nodeChecks: [] })
  registry.deregister('host-1')
  expect(idsIn(registry)).toEqual([])
})

test('a session that ends leaves alone a key that it has released and another holds', () => {
  const registry = withSessions(first, second)
  registry.lock('a', 'x', { session: first })
  registry.unlock('a', 'x', { session: first })
  registry.lock('a', 'x', { session: second })
  registry.endSession(first)
  expect(keyIn(registry)).toMatchObject({ session: second, lockIndex: 2 })
})

test('a session is created once, and ends once', () => {
  const registry = withSessions(first)
  expect(registry.createSession({ id: first })).toHaveProperty('refused')
  registry.createSession({ id: second, nodeChecks: [] })
  registry.endSession(first)
  const { index } = registry
  registry.register({ checks: [aCheck({ id: 'serfHealth', status: 'critical' })] })
  expect(registry.store.sessions().run().index).toBe(index)
})

test('sessions and lock delays count against the quota until they end', () => {
  const registry = withSessions()
  registry.set('a')
  const before = registry.store.usage()
  registry.createSession()
  expect(registry.store.usage().recordBytes).toBeGreaterThan(before.recordBytes)
  registry.lock('a')
  registry.endSession()
  registry.reap()
  expect(registry.store.usage().historyBytes).toBeGreaterThan(before.historyBytes)
  registry.endLockDelays()
  expect(registry.store.usage()).toEqual(before)
})

test('the index of a session, and that of a node without sessions, go with the tombstones', () => {
  const registry = withSessions(first, second)
  const { store } = registry
  const keptAfterEnd = (id: string): boolean[] => {
    registry.endSession(id)
    const { index } = registry
    registry.register({ node: aNode({ name: 'later' }) })
    registry.deregister('later')
    registry.reap()
    return [store.session(id), store.nodeSessions('host-1')].map((query) => query.run().index === index)
  }
  expect(keptAfterEnd(first)).toEqual([false, true])
  expect(keptAfterEnd(second)).toEqual([false, false])
})

test('the list of lock delays follows their beginning and their end', () => {
  const registry = withSessions(first)
  const delayed = () => registry.store.lockDelays().run().value
  registry.lock('a', 'x', { session: first })
  expect(delayed()).toEqual([])
  registry.endSession(first)
  expect(delayed()).toMatchObject([{ key: 'a' }])
  registry.endLockDelays()
  expect(delayed()).toEqual([])
})

test('a lock keeps the time when it was acquired while its holder writes', () => {
  const registry = withSessions(first)
  const command = { type: 'kv-lock', key: 'a', value: Buffer.from('x'), session: first } as const
  for (const time of [100, 200]) registry.store.apply(++registry.index, { ...command, flags: time }, time)
  expect(keyIn(registry)).toMatchObject({ flags: 200, lockedAt: 100 })
})

test('servers that differ in a session or in a lock delay have different hashes', () => {
  const histories: ((registry: Registry) => unknown)[] = [
    () => {},
    (registry) => registry.createSession(),
    (registry) => registry.endSession(first),
    (registry) => registry.endSession(second),
    (registry) => (registry.index++, registry.endSession(second)),
    (registry) => registry.endLockDelays(),
  ]
  const hashes = histories.map((happen) => {
    const registry = withSessions(first, second, aSession().id)
    registry.lock('a')
    registry.endSession()
    happen(registry)
    return registry.store.hash()
  })
  expect(new Set(hashes).size).toBe(histories.length)
})

test('a session ends when a transaction makes its check critical', () => {
  const registry = withSessions(first)
  const idsAfter = (status: 'warning' | 'critical'): string[] => {
    const check = aCheck({ id: 'serfHealth', status })
    registry.write({
      type: 'transaction',
      operations: [{ on: 'check', verb: 'set', node: 'host-1', check, index: 0 }],
    })
    return idsIn(registry)
  }
  expect([idsAfter('warning'), idsAfter('critical')]).toEqual([[first], []])
})
