import { describe, expect, test } from 'vitest'
import type { KeyOperation, Operation } from '../../../src/state/index.ts'
import { aCheck, aNode, aService, aSession, Registry } from '../builders.ts'

const onKey = (verb: string, key: string, fields: Partial<KeyOperation> = {}): Operation => {
  const usual = { value: Buffer.alloc(0), flags: 0, session: '', index: 0 }
  return { on: 'key', verb, key, ...usual, ...fields }
}
const onNode = (verb: string, name: string, index = 0): Operation => ({
  on: 'node',
  verb,
  node: aNode({ name }),
  index,
})
const onService = (verb: string, node: string, index = 0): Operation => ({
  on: 'service',
  verb,
  node,
  service: aService(),
  index,
})
const onCheck = (verb: string, node: string, serviceId = ''): Operation => ({
  on: 'check',
  verb,
  node,
  check: aCheck({ serviceId }),
  index: 0,
})

const write = (registry: Registry, ...operations: readonly Operation[]) =>
  registry.write({ type: 'transaction', operations })

test('a tree of any size can be read in the same transaction as a write', () => {
  const registry = new Registry()
  for (let at = 0; at < 150_000; at++) registry.set(`t/${at}`)
  const result = write(registry, onKey('get-tree', 't/'), onKey('set', 'after'))
  const rows = 'outcome' in result && result.outcome && 'rows' in result.outcome ? result.outcome.rows : []
  const [found, written] = rows
  expect(found && 'tree' in found && [...found.tree].flat().length).toBe(150_000)
  expect(written).toMatchObject({ key: { key: 'after' } })
})

test('operations see the effects of earlier ones', () => {
  const registry = new Registry()
  const result = write(
    registry,
    onKey('set', 'a/1', { value: Buffer.from('one') }),
    onKey('check-not-exists', 'a/2'),
    onKey('set', 'a/2'),
    onKey('get-tree', 'a/'),
    onKey('delete-tree', 'a/'),
    onKey('set', 'a/3'),
    onKey('get-or-empty', 'a/1'),
  )
  expect(result).toMatchObject({
    done: true,
    outcome: {
      rows: [
        { key: { key: 'a/1', value: undefined } },
        { key: { key: 'a/2' } },
        { key: { key: 'a/1', value: Buffer.from('one') } },
        { key: { key: 'a/2' } },
        { key: { key: 'a/3' } },
        { key: { key: 'a/1', createIndex: 0, modifyIndex: 0 } },
      ],
    },
  })
  expect(registry.store.kvKeys('', '').run().value).toEqual(['a/3'])
})

test('if one operation fails, nothing changes, nobody is woken, and every failure is reported with its position', () => {
  const registry = new Registry()
  registry.set('a', 'before')
  registry.register({ checks: [aCheck({ id: 'serfHealth' })] })
  registry.createSession()
  registry.lock('held')
  const { store } = registry
  const questions = [store.kvList(''), store.nodes(), store.sessions(), store.lockDelays(), store.services()]
  const before = questions.map((query) => query.run())
  for (const { topics } of questions) store.watch(topics, () => expect.unreachable())
  const hash = store.hash()
  const result = write(
    registry,
    onKey('set', 'a', { value: Buffer.from('after') }),
    onKey('cas', 'a', { index: 1 }),
    onNode('delete', 'host-1'),
    onNode('set', 'host-2'),
    onService('set', 'host-2'),
    onKey('check-session', 'held', { session: aSession().id }),
  )
  expect(result).toEqual({
    done: false,
    outcome: {
      errors: [
        { at: 1, reason: 'failed to set key "a", index is stale' },
        { at: 5, reason: `failed session check for key "held", current session "" != "${aSession().id}"` },
      ],
    },
  })
  expect(questions.map((query) => query.run())).toEqual(before)
  expect(store.hash()).toBe(hash)
})

test('a node is compared by its name, even if an id is given too', () => {
  const registry = new Registry()
  registry.register({ node: aNode({ address: '10.0.0.9' }) })
  const node = aNode({ id: 'id-1' })
  for (const verb of ['cas', 'delete-cas']) {
    expect(write(registry, { on: 'node', verb, node, index: 0 })).toMatchObject({ done: false })
  }
  expect(registry.store.nodes().run().value).toMatchObject([{ id: '', address: '10.0.0.9' }])
  expect(write(registry, { on: 'node', verb: 'cas', node, index: 2 })).toMatchObject({ done: true })
  expect(registry.store.nodes().run().value).toMatchObject([{ id: 'id-1', address: '10.0.0.1' }])
})

test('checking a transaction in advance changes nothing', () => {
  const registry = new Registry()
  registry.set('a', 'before')
  const outcome = registry.store.tryTransaction([onKey('set', 'a'), onKey('get', 'a')])
  expect(outcome).toMatchObject({ rows: [{ key: { key: 'a' } }, { key: { value: undefined } }] })
  expect(registry.store.kv('a').run().value?.value).toEqual(Buffer.from('before'))
})

test('deleting thousands of keys includes those written before it in the transaction, but not those written after', () => {
  const registry = new Registry()
  for (let at = 0; at < 3_000; at++) registry.set(`many/${at}`)
  write(registry, onKey('set', 'many/a'), onKey('delete-tree', 'many/'), onKey('set', 'many/b'))
  expect(registry.store.kvKeys('', '').run().value).toEqual(['many/b'])
  // Individual tombstones would block every server for seconds.
  expect(registry.store.surplusTombstones(10)).toBe(0)
})

describe('error messages match those of Consul:', () => {
  const [held, other] = [aSession().id, '2'.repeat(36)]
  test.each<[Operation, string]>([
    [onKey('get', 'no'), `key "no" doesn't exist`],
    [onKey('check-not-exists', 'a'), 'key "a" exists'],
    [onKey('check-index', 'no'), `failed to check index, key "no" doesn't exist`],
    [onKey('check-index', 'a', { index: 9 }), 'failed index check for key "a", current modify index 5 != 9'],
    [onKey('check-session', 'no'), `failed to check session, key "no" doesn't exist`],
    [onKey('delete-cas', 'a', { index: 9 }), 'failed to delete key "a", index is stale'],
    [onKey('lock', 'a'), 'missing session'],
    [onKey('lock', 'a', { session: 'x'.repeat(36) }), `invalid session "${'x'.repeat(36)}"`],
    [onKey('lock', 'held', { session: other }), 'failed to lock key "held", lock is already held'],
    [onKey('lock', 'delayed', { session: other }), 'failed to lock key "delayed" due to lock delay'],
    [
      onKey('unlock', 'held', { session: other }),
      `failed to unlock key "held", lock isn't held, or is held by another session`,
    ],
    [onKey('GET', 'a'), 'unknown KV verb "GET"'],
    [onKey('constructor', 'a'), 'unknown KV verb "constructor"'],
    [onNode('get', 'no'), `node "no" doesn't exist`],
    [onNode('cas', 'host-1'), 'failed to set node "host-1", index is stale'],
    [onNode('delete-cas', 'no', 3), 'failed to delete node "no", index is stale'],
    [onNode('bad', 'no'), 'unknown Node verb "bad"'],
    [onService('get', 'host-1'), `service "web-1" on node "host-1" doesn't exist`],
    [onService('set', 'no'), 'Missing node registration'],
    [onService('cas', 'host-1', 3), 'failed to set service "web-1" on node "host-1", index is stale'],
    [onCheck('get', 'host-1'), `check "alive" on node "host-1" doesn't exist`],
    [onCheck('set', 'no'), 'Missing node registration'],
    [onCheck('set', 'host-1', 'no'), 'Missing service registration'],
    [{ on: 'session', verb: 'create', id: held }, 'unknown Session verb "create"'],
  ])('%o: %s', (operation, reason) => {
    const registry = new Registry()
    registry.register({ checks: [aCheck({ id: 'serfHealth' })] })
    for (const id of [held, other]) registry.createSession({ id })
    registry.set('a')
    registry.lock('held')
    registry.createSession({ id: '3'.repeat(36) })
    registry.lock('delayed', 'x', { session: '3'.repeat(36) })
    registry.endSession('3'.repeat(36))
    expect(write(registry, operation)).toEqual({ done: false, outcome: { errors: [{ at: 0, reason }] } })
  })
})

test('a single transaction can set, compare and delete nodes, services, checks, keys and sessions', () => {
  const registry = new Registry()
  registry.register({ checks: [aCheck({ id: 'serfHealth' })] })
  registry.createSession()
  const made = write(
    registry,
    onNode('set', 'host-2'),
    onService('set', 'host-2'),
    onCheck('set', 'host-2', 'web-1'),
    { on: 'session', verb: 'delete', id: aSession().id },
    onKey('set', 'seen'),
  )
  expect(made).toMatchObject({
    outcome: {
      rows: [
        { node: { name: 'host-2' } },
        { service: { node: 'host-2', id: 'web-1' } },
        { check: { serviceName: 'web' } },
        { key: { key: 'seen' } },
      ],
    },
  })
  const { store, index } = registry
  expect(store.sessions().run().value).toEqual([])
  expect(write(registry, onService('delete-cas', 'host-2', index))).toEqual({
    done: true,
    outcome: { rows: [] },
  })
  expect(
    store
      .checksInState('any')
      .run()
      .value.map(({ id }) => id),
  ).toEqual(['serfHealth'])
})

describe('with locks', () => {
  const { id: session } = aSession()

  /** The session holds `held`, and `delayed` has lost its holder. */
  function withLocks(nodeChecks = ['alive']): Registry {
    const registry = new Registry()
    registry.register({ checks: [aCheck()] })
    for (const key of ['delayed', 'held']) {
      registry.endSession()
      registry.createSession({ nodeChecks })
      registry.lock(key)
    }
    return registry
  }

  test('the holder passes the check of its session, and unlocks', () => {
    const registry = withLocks()
    write(registry, onKey('check-session', 'held', { session }), onKey('unlock', 'held', { session }))
    expect(registry.store.kv('held').run().value).toMatchObject({ lockIndex: 1, session: undefined })
  })

  test.each([
    ['due to lock delay', [onKey('lock', 'delayed', { session })], []],
    ['missing session', [onKey('unlock', 'held')], []],
    ['invalid session', [onNode('delete', 'host-1'), onKey('lock', 'new', { session })], []],
    [
      'failed session check',
      [onCheck('delete', 'host-1'), onKey('check-session', 'held', { session })],
      ['alive'],
    ],
  ])('a failure with "%s" changes nothing', (reason, operations, nodeChecks) => {
    const registry = withLocks(nodeChecks)
    const before = registry.store.hash()
    expect(write(registry, onKey('set', 'a'), ...operations)).toMatchObject({
      outcome: { errors: [{ reason: expect.stringContaining(reason) }] },
    })
    expect(registry.store.hash()).toBe(before)
    expect(registry.store.nodeSessions('host-1').run().value).toHaveLength(1)
  })
})
