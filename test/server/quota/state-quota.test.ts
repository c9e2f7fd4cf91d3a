import { describe, expect, test } from 'vitest'
import { MiB } from '../../../src/formats/bytes.ts'
import type { Command, Operation, RegisterCommand } from '../../../src/state/index.ts'
import { aCheck, aNode, aPolicy, aPreparedQuery, aService, aSession, aToken } from '../../state/builders.ts'
import { settle } from '../../support/settle.ts'
import { Leader, put, refused, webCheck } from './leader.ts'

const remove = (key: string): Command => ({ type: 'kv-delete', key, recurse: true, cas: undefined })
const register = (parts: Partial<RegisterCommand>): Command => {
  return { type: 'register', node: aNode(), skipNodeUpdate: false, service: undefined, checks: [], ...parts }
}
const onKey = (verb: string, key: string, bytes = 0): Operation => {
  return { on: 'key', verb, key, value: Buffer.alloc(bytes), flags: 0, session: '', index: 0 }
}
const txn = (...operations: Operation[]): Command => ({ type: 'transaction', operations })
const lock = (key: string, bytes: number): Command => {
  return { type: 'kv-lock', key, value: Buffer.alloc(bytes), flags: 0, session: aSession().id }
}
const session = (number: number): Command => {
  return { type: 'create-session', session: aSession({ id: String(number).padStart(36, '0') }) }
}
const instance = (number: number): Command => register({ service: aService({ id: `web-${number}` }) })
const removal = (number: number): Command => {
  return { type: 'deregister', node: 'host-1', serviceId: `web-${number}`, checkId: '' }
}

const full = (): Promise<Leader> => new Leader().start().fill()

describe('at the quota', () => {
  test('the error names the numbers, the server and the remedy', async () => {
    const leader = await full()
    await expect(leader.write(put('more', 200_000))).rejects.toThrow(
      'state quota exceeded: the state uses 4 MiB of its quota of 4 MiB (0 bytes of them for key versions and ' +
        'tombstones), and this write would add 196 KiB. The quota is derived from the memory of server a: give it more ' +
        'memory, or set limits.state_max_size on all servers, or delete keys and services',
    )
    expect(leader.usedBytes).toBeLessThanOrEqual(4 * MiB)
  })

  test.each<[string, Command]>([
    ['a longer value', put('big/0', 101_000)],
    ['a new service', register({ service: aService({ id: 'db', name: 'db' }) })],
    [
      'a new service with a failing check',
      register({
        service: aService({ id: 'w', name: 'w' }),
        checks: [aCheck({ id: 'w', status: 'critical' })],
      }),
    ],
    ['a huge instance', register({ service: aService({ id: 'web-2', tags: ['x'.repeat(40_000)] }) })],
    ['a check', register({ checks: [aCheck({ id: 'new' })] })],
    ['a node without an agent', register({ node: aNode({ name: 'external' }) })],
    ['a token', { type: 'change-access', set: { tokens: [aToken({ accessorId: 'new' })] }, remove: {} }],
    ['a query', { type: 'set-prepared-query', id: 'q', isNew: true, query: aPreparedQuery() }],
    ['a lock with a large value', lock('hoard', 100_000)],
    [
      'a transaction that adds more than it deletes',
      txn(onKey('delete', 'big/0'), onKey('set', 'new', 120_000)),
    ],
    [
      'a transaction that deletes a key twice',
      txn(onKey('delete', 'big/0'), onKey('delete', 'big/0'), onKey('set', 'new', 120_000)),
    ],
    ['a check-and-set that a pending delete could let pass', txn(onKey('cas', 'big/0', 400_000))],
    [
      'a service on a node that may be pending',
      txn({ on: 'service', verb: 'set', node: 'x', service: aService({ name: 'db' }), index: 0 }),
    ],
  ])('%s is refused', async (_, command) => {
    const leader = await full()
    const hash = leader.log.store.hash()
    await expect(leader.write(command)).rejects.toMatchObject(refused)
    expect(leader.log.store.hash()).toBe(hash)
  })

  const longer = { ...webCheck, output: 'x'.repeat(4_000) }
  test.each<[string, Command]>([
    ['a value of the same size', put('big/0', 100_000, 1)],
    ['a delete', remove('big/')],
    ['an unchanged registration', register({ service: aService(), checks: [webCheck] })],
    ['a new port', register({ service: aService({ port: 81 }) })],
    ['a check result', register({ checks: [longer] })],
    ['a check result with its unchanged service', register({ service: aService(), checks: [longer] })],
    [
      'a new status with a new tag',
      register({ service: aService({ tags: ['a'] }), checks: [{ ...longer, status: 'critical' }] }),
    ],
    [
      'a check result in a transaction',
      txn({ on: 'check', verb: 'cas', node: 'host-1', check: longer, index: 4 }),
    ],
    ['maintenance mode', register({ checks: [aCheck({ id: '_node_maintenance', status: 'critical' })] })],
    ['a new member', register({ node: aNode({ name: 'joined' }), checks: [aCheck({ id: 'serfHealth' })] })],
    ['the metadata of an agent', register({ node: aNode({ meta: { rack: 'x'.repeat(500) } }) })],
    ['another instance', instance(2)],
    ['an instance on a new node', register({ node: aNode({ name: 'new' }), service: aService() })],
    ['the check of an instance', register({ checks: [aCheck({ id: 'new', serviceId: 'web-1' })] })],
    [
      'a new version in a tag',
      register({ service: aService({ tags: ['x'.repeat(500)] }), checks: [webCheck] }),
    ],
    [
      'an instance with its node and check in a transaction',
      txn(
        { on: 'node', verb: 'set', node: aNode({ name: 'new' }), index: 0 },
        { on: 'service', verb: 'set', node: 'new', service: aService(), index: 0 },
        { on: 'check', verb: 'set', node: 'new', check: webCheck, index: 0 },
      ),
    ],
    ['a session', session(2)],
    ['a lock', lock('leader', 500)],
    ['a semaphore', { ...put('semaphore/.lock', 500), flags: 0xe0f69a2baa414de0n }],
    [
      'a login',
      {
        type: 'change-access',
        set: { tokens: [aToken({ accessorId: 'new', authMethod: 'jwt' })] },
        remove: {},
      },
    ],
    ['a revocation', { type: 'change-access', set: {}, remove: { tokens: ['token-1'] } }],
    [
      'a policy that denies more',
      { type: 'change-access', set: { policies: [aPolicy({ rules: 'deny'.repeat(500) })] }, remove: {} },
    ],
    ['a transaction that moves a value', txn(onKey('delete', 'big/0'), onKey('set', 'new/0', 100_000))],
  ])('%s is written', async (_, command) => {
    const leader = await full()
    await expect(leader.write(command)).resolves.toMatchObject({ done: true })
  })

  test('sessions use up only half of the reserve, and check results the rest', async () => {
    const leader = await full()
    await leader.repeat(session)
    expect(leader.usedBytes / MiB).toBeCloseTo(4.5, 1)
    await expect(leader.write(session(-1))).rejects.toThrow(
      'the reserve for locks, sessions, deployments and check results',
    )
    await leader.repeat((at) => register({ checks: [{ ...webCheck, output: 'x'.repeat(at * 10_000) }] }))
    expect(leader.usedBytes / MiB).toBeCloseTo(5, 1)
    const critical = register({ checks: [aCheck({ id: 'serfHealth', status: 'critical' })] })
    await expect(leader.write(critical)).resolves.toEqual({ done: true })
  })

  test.each(['first', 'last'])(
    'deployments that register %s go on for ever, also far above the quota',
    async (when) => {
      const leader = await full()
      leader.stateBytesMax = MiB
      for (let at = 1; at < 2_000; at++) {
        const steps = [instance(at + 1), removal(at)]
        for (const step of when === 'first' ? steps : steps.toReversed()) await leader.write(step)
      }
      expect(leader.log.store.sizes().instances).toBe(1)
    },
  )

  test('a service whose last instance left long ago is a new one', async () => {
    const leader = await full()
    await leader.write(removal(1))
    await leader.write({ type: 'reap-tombstones', upTo: leader.log.index, atMost: 100 })
    leader.stateBytesMax = MiB
    await expect(leader.write(instance(2))).rejects.toMatchObject(refused)
  })

  test('leaked instances leave room for sessions, and one that is removed can be replaced', async () => {
    const leader = await full()
    await leader.repeat((at) => instance(1_000 + at))
    expect(leader.usedBytes / MiB).toBeCloseTo(4.25, 1)
    expect(await leader.repeat(session)).toBeGreaterThan(100)
    await leader.write(removal(1_000))
    await leader.write(instance(9_999))
  })

  test('leaked sessions leave room for deployments', async () => {
    const leader = await full()
    await leader.repeat(session)
    expect(await leader.repeat((at) => instance(1_000 + at))).toBeGreaterThan(100)
    expect(leader.usedBytes / MiB).toBeCloseTo(4.75, 1)
  })

  test('a follower sends the caller to the leader', async () => {
    const leader = await full()
    leader.status.role = 'follower'
    await expect(leader.write(put('more', 1_000))).rejects.toMatchObject({ code: 'raft.not-leader' })
  })

  test('a delete of thousands of keys makes room at once', async () => {
    const leader = new Leader().start()
    expect(await leader.repeat((at) => put(`small/${at}`, 0))).toBeGreaterThan(10_000)
    await leader.write(remove('small/'))
    await expect(leader.write(put('big', 500_000))).resolves.toEqual({ done: true })
  })

  test('deletes make room although their values remain as versions', async () => {
    const leader = new Leader().start()
    const { store } = leader.log
    leader.log.write({ type: 'limit-key-versions', limits: { perKey: 20, bytes: 8 * MiB } })
    leader.log.write = (command) => store.apply(++leader.log.index, command, 1)
    await leader.fill()
    await leader.write(remove(''))
    expect(store.usage().historyBytes).toBeGreaterThan(3 * MiB)
    await expect(leader.write(put('again', 500_000))).resolves.toEqual({ done: true })
  })
})

test('concurrent writes do not overshoot the quota', async () => {
  const leader = new Leader().start()
  const writes = Array.from({ length: 500 }, (_, at) => leader.write(put(`big/${at}`, 100_000)))
  const outcomes = await Promise.allSettled(writes)
  expect(outcomes.filter(({ status }) => status === 'fulfilled')).toHaveLength(41)
  expect(leader.usedBytes).toBeLessThanOrEqual(4 * MiB)
})

test('a write that fails gives its room back', async () => {
  const leader = new Leader().start()
  for (let at = 0; at < 10; at++) {
    await expect(
      leader.quota.admit(put('big', MiB), () => Promise.reject(new Error('lost'))),
    ).rejects.toThrow('lost')
  }
})

test('concurrent transactions that all claim the same freed bytes overshoot only once', async () => {
  const leader = await full()
  const race = (round: number): Promise<unknown> => {
    const move = (at: number): Command =>
      txn(onKey('delete', `big/${round}`), onKey('set', `${round}/${at}`, 99_000))
    return Promise.allSettled(Array.from({ length: 20 }, (_, at) => leader.write(move(at))))
  }
  await race(0)
  const { recordBytes } = leader.log.store.usage()
  for (let round = 1; round < 10; round++) await race(round)
  expect(leader.log.store.usage().recordBytes).toBeLessThanOrEqual(recordBytes)
})

describe('after an overshoot', () => {
  async function overshot(): Promise<Leader> {
    const leader = await full()
    const move = (at: number): Command => txn(onKey('delete', 'big/0'), onKey('set', `moved/${at}`, 99_000))
    await Promise.all(Array.from({ length: 20 }, (_, at) => leader.write(move(at))))
    return leader
  }

  test('a write does not overtake those that wait, although there is room again', async () => {
    const leader = await overshot()
    const answer = Promise.withResolvers<void>()
    const emptying = leader.quota.admit(remove(''), () => {
      leader.log.write(remove(''))
      return answer.promise
    })
    const first = leader.write(put('a', 1, 1))
    await settle()
    const second = leader.write(put('a', 1, 2))
    answer.resolve()
    await Promise.all([emptying, first, second])
    expect(leader.log.store.kvList('a').run().value).toMatchObject([{ value: Buffer.of(2) }])
  })

  test('only 4,096 writes may wait', async () => {
    const leader = await overshot()
    const waiting = Array.from({ length: 4_096 }, () => leader.write(remove('absent')))
    await expect(leader.write(remove('absent'))).rejects.toMatchObject({ code: 'raft.overloaded' })
    await Promise.all(waiting)
  })
})

test.each<[string, Command]>([
  [
    'a registration',
    register({
      service: aService({ tags: ['x'.repeat(100_000)] }),
      checks: Array.from({ length: 1_000 }, (_, at) => aCheck({ id: `new-${at}`, serviceId: 'web-1' })),
    }),
  ],
  ['new tags', register({ service: aService({ tags: ['x'.repeat(400_000)] }) })],
  [
    'a transaction',
    txn({
      on: 'service',
      verb: 'set',
      node: 'host-1',
      service: aService({ tags: ['x'.repeat(400_000)] }),
      index: 0,
    }),
  ],
])('%s that checks would repeat a thousand times is too large even without a quota', async (_, command) => {
  const leader = new Leader()
  leader.stateBytesMax = Infinity
  leader.log.register({
    checks: Array.from({ length: 200 }, (_, at) => aCheck({ id: `${at}`, serviceId: 'web-1' })),
  })
  await expect(leader.start().write(command)).rejects.toMatchObject({ code: 'api.too-large' })
})

test('a node takes no more services or checks of its own once their product is too large', async () => {
  const leader = new Leader().start()
  for (let at = 1; at < 512; at++) leader.log.register({ service: aService({ id: `more-${at}` }) })
  const checks = Array.from({ length: 511 }, (_, at) => aCheck({ id: `${at}` }))
  await leader.write(register({ checks }))
  const service = aService({ id: 'new' })
  await expect(leader.write(register({ service }))).rejects.toThrow('513 services and 512 checks of its own')
  const check: Operation = {
    on: 'check',
    verb: 'set',
    node: 'HOST-1',
    check: aCheck({ id: 'new' }),
    index: 0,
  }
  await expect(leader.write(txn(check))).rejects.toMatchObject({ code: 'api.too-large' })
  const allowed = [...checks, aCheck({ id: '_node_maintenance' }), aCheck({ id: 'new', serviceId: 'web-1' })]
  await expect(leader.write(register({ service: aService(), checks: allowed }))).resolves.toEqual({
    done: true,
  })
})

test('the log warns before the quota is reached, once for each condition', async () => {
  const leader = new Leader().start()
  for (let at = 0; at < 35; at++) await leader.write(put(`big/${at}`, 100_000))
  expect(leader.codes).toEqual(['quota-near'])
  expect(leader.warnings).toEqual([expect.stringContaining('will be refused at the quota')])
  await leader.fill()
  leader.clock.advance(60_000)
  expect(leader.codes).toEqual(['quota-exceeded'])
  expect(leader.warnings.slice(1)).toEqual([expect.stringContaining('writes that add data are refused')])
  await leader.write(remove('big/'))
  expect(leader.codes).toEqual([])
})

test('a raised setting takes effect with the next write, and is announced', async () => {
  const leader = await full()
  expect(leader.tags['capacity']).toBe(`${4 * MiB}/memory`)
  leader.stateBytesMax = 8 * MiB
  await leader.write(put('more', 100_000))
  expect(leader.tags['capacity']).toBe(`${8 * MiB}/setting`)
})

test('if a smaller voter lowers the quota far below the state, the reserve begins at the state', async () => {
  const leader = await full()
  leader.others[0] = {
    id: 'b',
    node: 'b',
    status: 'alive',
    capacity: { bytes: MiB, source: 'setting', isDiskFull: false },
  }
  await expect(leader.write(put('more', 1_000))).rejects.toThrow('limits.state_max_size of server b')
  expect(await leader.repeat(session)).toBeGreaterThan(100)
  expect(leader.usedBytes / MiB).toBeCloseTo(4.5, 1)
})

test('while a nearly full disk is needed for a majority, the state does not grow but sessions go on', async () => {
  const leader = new Leader().start()
  leader.others[0] = { id: 'b', node: 'b', status: 'failed' }
  Object.assign(leader.disk, { use: { freeBytes: MiB, totalBytes: 999 * MiB, raftBytes: 0 }, warning: 'low' })
  leader.clock.advance(5_000)
  expect(leader.codes).toEqual(['quota-exceeded', 'disk-low', 'disk-short'])
  await expect(leader.write(put('a', 1))).rejects.toThrow('The disk of server a is nearly full')
  await leader.write(session(2))
  Object.assign(leader.disk, {
    use: { freeBytes: 900 * MiB, totalBytes: 999 * MiB, raftBytes: 0 },
    warning: undefined,
  })
  await expect(leader.write(put('a', 1))).resolves.toEqual({ done: true })
})

test('a server with less memory than a majority is short, names force-leave, and stops no write', async () => {
  const leader = await full()
  const capacity = { bytes: 100 * MiB, source: 'memory', isDiskFull: false } as const
  for (const other of leader.others) Object.assign(other, { capacity })
  await leader.write(put('more', 500_000))
  expect(leader.quota.conditions()).toEqual([
    { code: 'memory-short', message: expect.stringContaining("'proconsul force-leave a'") },
  ])
  expect(leader.tags['capacity']).toBe(`${4 * MiB}/memory/short`)
})

test('a starting server says nothing about the quota before gossip knows a majority', () => {
  const leader = new Leader()
  leader.others.length = 0
  leader.disk.use = { freeBytes: MiB, totalBytes: 999 * MiB, raftBytes: 0 }
  expect(leader.start().codes).toEqual(['disk-short'])
})

describe('after an upgrade', () => {
  const upgraded = (): Leader => {
    const leader = new Leader({ isUpgraded: true })
    for (let at = 0; at < 8; at++) leader.log.write(put(`old/${at}`, MiB))
    return leader.start()
  }

  test('a state above the default may grow by a quarter, and a restart grants no more', async () => {
    const leader = await upgraded().fill()
    expect(leader.usedBytes / MiB).toBeCloseTo(10, 1)
    leader.log.write({ type: 'set-metadata', key: 'quota-floor', value: leader.quota.floorToRecord() ?? '' })
    expect(leader.restart().floorToRecord()).toBeUndefined()
    await expect(leader.start().write(put('more', 100_000))).rejects.toThrow('at an upgrade')
  })
})

test('a backup of a full cluster fits into an empty one of the same size, and a larger one does not', async () => {
  const source = await full()
  await source.repeat(session)
  const { quota, log } = new Leader().start()
  const restore = (): void => {
    const adoption = log.store.adoption(log.index)
    for (const chunk of source.log.store.snapshot()) adoption.add(chunk)
    quota.admitRestore(adoption.recordBytes())
  }
  expect(restore).not.toThrow()
  source.log.write(put('more', MiB))
  expect(restore).toThrow(/the snapshot needs at least 5\.\d+ MiB, and the quota is 4 MiB/)
})
