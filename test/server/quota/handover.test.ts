import { expect, test } from 'vitest'
import type { Capacity, ServerMember } from '../../../src/agent/membership/tags.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { GroupHealth } from '../../../src/ports/operator.ts'
import { handoverTask } from '../../../src/server/quota/handover.ts'
import { ManualClock } from '../../support/manual-clock.ts'

test('a leader without space asks only healthy voters that stay, and pauses between attempts, also in a later term', () => {
  const clock = new ManualClock()
  const asked: unknown[] = []
  const servers = [
    { id: 'learner', voter: false, healthy: true },
    { id: 'lagging', voter: true, healthy: false },
    { id: 'stopping', voter: true, healthy: true },
    { id: 'fit', voter: true, healthy: true },
  ]
  const capacityOf = (id: string): Capacity => ({ bytes: 1e9, source: 'memory', isDiskFull: id === 'self' })
  const start = handoverTask({
    nodeId: 'self',
    operator: {
      health: () => ({ servers }) as unknown as GroupHealth,
      transferLeadership: async (to) => void asked.push(to),
    },
    servers: {
      byId: (id) =>
        ({ id, capacity: capacityOf(id), stopping: id === 'stopping' ? 'stays' : undefined }) as ServerMember,
    },
    clocks: { isWrong: () => false },
    gossip: { takeHandover: () => false },
    clock,
    log: silentLogger,
  })
  const leadFor = (seconds: number): void => {
    const stop = start()
    for (let second = 0; second < seconds; second++) clock.advance(1_000)
    stop()
  }
  leadFor(10)
  leadFor(10)
  expect(asked).toEqual(['fit'])
  leadFor(15)
  expect([asked, clock.pending]).toEqual([['fit', 'fit'], 0])
})

test.each([
  ['a wrong clock', ['self', 'b'], false, ['c']],
  ['a wrong clock, like all healthy voters', ['self', 'b', 'c'], false, []],
  ['a gossip that lacks most voters', [], true, [undefined]],
  ['no fault of its own', ['b'], false, []],
])('whom does a leader ask that has %s?', (_, wrong: string[], isBlind, expected) => {
  const clock = new ManualClock()
  const asked: unknown[] = []
  const servers = ['self', 'b', 'c'].map((id) => ({ id, voter: true, healthy: true }))
  const stop = handoverTask({
    nodeId: 'self',
    operator: {
      health: () => ({ servers }) as unknown as GroupHealth,
      transferLeadership: async (to) => void asked.push(to),
    },
    servers: { byId: (id) => ({ id }) as ServerMember },
    clocks: { isWrong: (id) => wrong.includes(id) },
    gossip: { takeHandover: () => isBlind },
    clock,
    log: silentLogger,
  })()
  clock.advance(1_000)
  stop()
  expect(asked).toEqual(expected)
})
