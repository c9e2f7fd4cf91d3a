import { expect, test } from 'vitest'
import type { RaftStatus } from '../../../src/raft/index.ts'
import { AgeMonitor } from '../../../src/server/raft-group/age-monitor.ts'
import { ManualClock } from '../../support/manual-clock.ts'

function monitored(settings = { holdMs: 7_000, raftMultiplier: 1 }) {
  const clock = new ManualClock()
  /** While `stoppedAtMs` is undefined, the server follows its leader. */
  const server = { leader: 'b' as string | undefined, stoppedAtMs: undefined as number | undefined }
  const ageMs = (): number => clock.nowMs() - (server.stoppedAtMs ?? clock.nowMs())
  const status = () => ({ leader: server.leader, sinceLeaderMs: ageMs() }) as RaftStatus
  const monitor = new AgeMonitor({ raft: { status }, clock }, settings)
  /** The age at each notification. */
  const told: number[] = []
  monitor.onOutdated(() => told.push(ageMs()))
  const pass = (ms: number): void => {
    for (let left = ms; left > 0; left -= 100) clock.advance(100)
  }
  const codes = () => monitor.conditions().map(({ code }) => code)
  return { clock, server, monitor, told, pass, codes }
}

test('a server that hears its leader but falls behind ends blocking queries, and has a condition until it catches up', () => {
  const { clock, server, monitor, told, pass, codes } = monitored()
  pass(60_000)
  server.stoppedAtMs = clock.nowMs()
  pass(16_000)
  expect(told).toEqual([7_800, 15_600])
  expect(codes()).toEqual(['lagging'])
  server.stoppedAtMs = undefined
  expect(codes()).toEqual([])
  monitor.stop()
  expect(clock.pending).toBe(0)
})

test.each([
  { raftMultiplier: 1, electionMs: 6_000 },
  { raftMultiplier: 10, electionMs: 14_000 },
])(
  'an election of $electionMs ms at multiplier $raftMultiplier wakes nobody',
  ({ raftMultiplier, electionMs }) => {
    const { clock, server, told, pass } = monitored({ holdMs: 7_000, raftMultiplier })
    Object.assign(server, { leader: undefined, stoppedAtMs: clock.nowMs() })
    pass(electionMs)
    Object.assign(server, { leader: 'c', stoppedAtMs: undefined })
    pass(60_000)
    expect(told).toEqual([])
  },
)

test('an outage ends blocking queries, but its end does not look like lagging', () => {
  const { clock, server, told, pass, codes } = monitored()
  Object.assign(server, { leader: undefined, stoppedAtMs: clock.nowMs() })
  pass(10_000)
  server.leader = 'c'
  expect([told, codes()]).toEqual([[7_800], []])
})

test('a process that was paused gets a second to catch up', () => {
  const { server, told, pass } = monitored()
  pass(6_700)
  server.stoppedAtMs = -60_000
  pass(900)
  server.stoppedAtMs = undefined
  pass(60_000)
  expect(told).toEqual([])
})

test('with rpc_hold_timeout = 0, the monitor does not spin', () => {
  const { server, told, pass } = monitored({ holdMs: 0, raftMultiplier: 1 })
  Object.assign(server, { leader: undefined, stoppedAtMs: 0 })
  pass(4_000)
  expect(told).toEqual([1_800, 3_600])
})
