/** The leader's wait for the first ticket of a process. `starts.test.ts` has what each kind of ticket leads to. */
import { expect, test } from 'vitest'
import { StartingAgents } from '../../../src/server/leader/starting-agents.ts'
import type { FirstSync } from '../../../src/server/leader/sync-tickets.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { serverMember } from '../fake-pool.ts'

const member = serverMember('a', 'dc1')

function waiting(firstSync: FirstSync = 'no-ticket') {
  const [clock, askedAtMs] = [new ManualClock(), [] as number[]]
  const agents = new StartingAgents({
    clock,
    tickets: { firstSyncOf: () => firstSync },
    requestSync: () => void askedAtMs.push(clock.nowMs()),
  })
  agents.expectSync(member)
  return { agents, clock, askedAtMs }
}

test('a process whose earlier ticket will not do is asked at once, and only once', () => {
  const { agents, clock, askedAtMs } = waiting('insufficient')
  expect([askedAtMs, clock.pending]).toEqual([[0], 0])
  agents.endWait(member.name)
  expect(askedAtMs).toEqual([0])
})

test('the next process of a node gets a whole second of its own', () => {
  const { agents, clock, askedAtMs } = waiting()
  clock.advance(600)
  agents.expectSync(member)
  clock.advance(5_000)
  expect(askedAtMs).toEqual([1_600])
})

test('a former leader asks nobody, and leaves no timer', () => {
  const { agents, clock, askedAtMs } = waiting()
  agents.stop()
  agents.endWait(member.name)
  expect([askedAtMs, clock.pending]).toEqual([[], 0])
})
