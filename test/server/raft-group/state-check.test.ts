import { expect, test } from 'vitest'
import { floorLevel } from '../../../src/domain/format-level.ts'
import type { RaftStatus } from '../../../src/raft/index.ts'
import { HashSamples } from '../../../src/server/raft-group/agreement/hash-samples.ts'
import type { Sample } from '../../../src/server/raft-group/agreement/peers.ts'
import { StateCheck } from '../../../src/server/raft-group/agreement/state-check.ts'
import { verdictOn } from '../../../src/server/raft-group/agreement/verdict.ts'
import { stateMachine } from '../../../src/server/machine.ts'
import { encodeCommand } from '../../../src/state/index.ts'
import { StateHash } from '../../../src/state/state-hash.ts'
import { configurationOf } from '../../raft/core/a-core.ts'
import { EventHeap } from '../../sim/event-heap.ts'
import { newStore } from '../../support/new-store.ts'

test.each([
  ['a b c', 'x x x', 'agreed'],
  ['a b c', 'x x y', 'agreed'],
  ['a b c', 'x y y', 'outvoted'],
  ['a b c', 'x y z', 'disputed'],
  ['a b c', 'x y -', 'disputed'],
  ['a b c', 'x - -', undefined],
  ['a b (c)', 'x y y', 'disputed'],
  ['a b c d e', 'x y y - -', 'disputed'],
])('if the servers %s have the hashes %s, the first is %s', (servers, hashes, is) => {
  const configuration = configurationOf(servers)
  const samples = hashes.split(' ').map((hash, at): [string, Sample[]] => [
    'abcde'.charAt(at),
    hash === '-'
      ? []
      : [
          [100 + at, `${at}`],
          [64, hash],
        ],
  ])
  expect(verdictOn('a', new Map(samples), configuration)?.is).toBe(is)
})

function checking(othersHash: string, sinceSetAsideMs = Infinity) {
  const heap = new EventHeap()
  const seen = { asked: 0, discarded: 0 }
  const withheld: boolean[] = []
  const status = { id: 'a', leader: 'b', configuration: configurationOf('a b c') } as RaftStatus
  const check: StateCheck = new StateCheck({
    raft: { status: () => status, discardState: () => seen.discarded++, transferLeadership: async () => {} },
    peers: {
      onSample() {},
      ask: async () => (seen.asked++, { process: '', hasLeader: true, samples: [[7, othersHash]] }),
    },
    servers: { addressOf: (id) => id, nameOf: (id) => id },
    samples: () => [[7, 'x']],
    sinceSetAsideMs: () => sinceSetAsideMs,
    onOutvoted: () => withheld.push(check.isOutvoted),
    clock: {
      nowMs: () => heap.nowMs,
      after: (ms, run) => (heap.after(ms, run), () => {}),
      soon: (run) => run(),
    },
  })
  const pass = async (ms: number): Promise<void> => {
    while (heap.nowMs < ms) {
      heap.step()
      await new Promise(setImmediate)
    }
  }
  return { check, seen, withheld, pass }
}

test('servers at rest ask each other once', async () => {
  const { check, seen, pass } = checking('x')
  await pass(100_000)
  expect([seen, check.conditions()]).toEqual([{ asked: 2, discarded: 0 }, []])
})

test('a server that is outvoted again within an hour keeps its files, and withholds its state', async () => {
  const [first, again] = [checking('y'), checking('y', 60_000)]
  for (const { pass } of [first, again]) await pass(1_000)
  expect([first.seen.discarded, again.seen.discarded, again.check.isOutvoted]).toEqual([1, 0, true])
  expect([first.withheld[0], again.withheld[0]]).toEqual([true, true])
  expect(again.check.conditions()).toMatchObject([{ code: 'state-differs' }])
})

test('hashes are compared from the floor on, whatever they were before, and also after a restart from a snapshot', () => {
  const raise = (level: number): Buffer => encodeCommand({ type: 'raise-format-level', level })
  const [one, other] = [[3, 4], [4]].map((levels) => {
    const state = newStore()
    const samples = new HashSamples(state)
    const machine = samples.watching(stateMachine(state))
    for (const level of levels) machine.apply(level, raise(level))
    expect(samples.upTo(4)).toEqual([])
    machine.apply(5, raise(floorLevel))
    const restore = machine.restore('snapshot')
    for (const chunk of machine.snapshot()) restore.add(chunk)
    restore.finish(5)
    return samples.upTo(5)
  })
  expect(one).toHaveLength(1)
  expect(one).toEqual(other)
})

test('the hash of a record depends on its fields, but not on their order or on absent ones', () => {
  const hashOf = (value: unknown): string => {
    const hash = new StateHash()
    hash.ignoresOrder = true
    hash.record(value)
    return hash.digest()
  }
  expect(hashOf({ a: 1, gone: undefined, b: { c: [0.5, 'x'] } })).toBe(hashOf({ b: { c: [0.5, 'x'] }, a: 1 }))
  const different = [
    { a: 1, b: 2 },
    { a: 2, b: 1 },
    { a: [1, 2] },
    { a: [2, 1] },
    { a: '1' },
    { a: 1 },
    { a: true },
    {},
  ]
  expect(new Set(different.map(hashOf)).size).toBe(different.length)
})
