import { expect, test } from 'vitest'
import { LeaderLoss, warnOfLeaderLoss } from '../../../src/server/raft-group/leader-loss.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'
import type { RaftStatus } from '../../../src/raft/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'

test('only a server that stays without a leader ends blocking queries, including later ones', () => {
  let tell: (leader: string | undefined) => void = () => {}
  const raft = {
    onStatus(listener: (status: RaftStatus) => void) {
      tell = (leader) => listener({ leader } as RaftStatus)
      return () => {}
    },
  }
  const clock = new ManualClock()
  const loss = new LeaderLoss({ raft, clock }, { limitMs: 7_000 })
  const first = loss.signal
  tell(undefined)
  clock.advance(6_000)
  tell('b')
  clock.advance(60_000)
  expect(first.cancelled).toBe(false)

  tell(undefined)
  clock.advance(6_000)
  // An election that nobody wins.
  tell(undefined)
  clock.advance(1_000)
  expect(first.cancelled).toBe(true)
  const second = loss.signal
  expect(second.cancelled).toBe(false)
  clock.advance(7_000)
  expect(second.cancelled).toBe(true)

  loss.stop()
  expect(clock.pending).toBe(0)
})

test('without a leader timeout, the agent stays idle while there is no leader', () => {
  let tell: () => void = () => {}
  const raft = {
    onStatus(listener: (status: RaftStatus) => void) {
      tell = () => listener({} as RaftStatus)
      return () => {}
    },
  }
  const delaysMs: number[] = []
  const clock = {
    nowMs: () => 0,
    soon: () => {},
    after(delayMs: number) {
      delaysMs.push(delayMs)
      return () => {}
    },
  }
  const loss = new LeaderLoss({ raft, clock }, { limitMs: 0 })
  tell()
  loss.stop()
  expect(delaysMs).toEqual([1_000])
})

test('the log names the servers that are missing, once per outage', () => {
  const clock = new ManualClock()
  const lines: string[] = []
  let alive = ['a']
  let tell: (leader: string | undefined) => void = () => {}
  const servers = ['a', 'b', 'c'].map((id) => ({ id, address: `${id}:8300`, voter: true }))
  let members: typeof servers = []
  const status = { id: 'a', configuration: { servers: [] } } as unknown as RaftStatus
  const stop = warnOfLeaderLoss({
    raft: {
      status: () => ({ ...status, configuration: { servers: members } }),
      onStatus(listener) {
        tell = (leader) => listener({ ...status, leader } as RaftStatus)
        return () => {}
      },
    },
    servers: {
      byId: (id) => ({ status: alive.includes(id) ? 'alive' : 'failed' }) as ServerMember,
      nameOf: (id) => (id === 'c' ? undefined : `consul-${id}`),
    },
    clock,
    raftMultiplier: 1,
    log: { ...silentLogger, warn: (text, fields) => lines.push(`${text} ${JSON.stringify(fields)}`) },
  })
  const outage = (): string[] => {
    tell(undefined)
    clock.advance(6_000)
    // An election that nobody wins.
    tell(undefined)
    clock.advance(60_000)
    tell('a')
    return lines.splice(0)
  }
  // It is not in a group yet, and then nobody wins the first election.
  clock.advance(60_000)
  expect(lines).toEqual([])
  members = servers
  clock.advance(60_000)
  expect(lines.splice(0)).toHaveLength(1)
  tell('a')
  clock.advance(60_000)
  expect(lines).toEqual([])
  expect(outage()).toEqual([expect.stringMatching(/start the missing servers.*\["consul-b","c:8300"\]/)])
  alive = ['a', 'b']
  expect(outage()).toEqual([expect.stringMatching(/reach each other.*\["c:8300"\]/)])
  stop()
  expect(clock.pending).toBe(0)
})
