import { expect, test } from 'vitest'
import {
  failureTolerance,
  evaluateHealth,
  type ServerHealth,
} from '../../../src/server/raft-group/server-health.ts'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'
import type { Replica } from '../../../src/raft/index.ts'

const well: Replica = { silentMs: 50, lastIndex: 1_000, lastTerm: 3 }
const configuration = { servers: [{ id: 'a', address: 'a:8300', voter: true }] }

function judged(replica: Replica | undefined, status: ServerMember['status'] | undefined, nowMs = 0) {
  return (before: ReadonlyMap<string, ServerHealth> = new Map()) =>
    evaluateHealth(
      {
        configuration,
        replicas: new Map(replica && [['a', replica]]),
        member: () => status && ({ id: 'a', status } as ServerMember),
        leader: { commit: 1_250, lastTerm: 3 },
        settings: { lastContactThresholdMs: 200, maxTrailingLogs: 250 },
        nowMs,
      },
      before,
    )
}

test.each([
  ['alive, heard, and close behind', well, 'alive', true],
  ['failed, as gossip says', well, 'failed', false],
  ['unknown to gossip', well, undefined, false],
  ['silent for too long', { ...well, silentMs: 201 }, 'alive', false],
  ['too far behind', { ...well, lastIndex: 999 }, 'alive', false],
  ['without an entry of this term', { ...well, lastTerm: 2 }, 'alive', false],
  ['unknown to Raft', undefined, 'alive', false],
] as const)('a server that is %s: healthy is %s', (_, replica, status, healthy) => {
  expect(judged(replica, status)().get('a')?.healthy).toBe(healthy)
})

test('the health of a server has the time of its last change', () => {
  let health = judged(well, 'alive', 10)()
  for (const [nowMs, status, sinceMs] of [
    [20, 'alive', 10],
    [30, 'failed', 30],
    [40, 'failed', 30],
    [50, 'alive', 50],
  ] as const) {
    health = judged(well, status, nowMs)(health)
    expect(health.get('a')?.sinceMs).toBe(sinceMs)
  }
})

test.each([
  ['abc', 'abc', 1],
  ['abc', 'ab', 0],
  ['abcde', 'abcde', 2],
  ['abcd', 'abcd', 1],
  ['ab', 'ab', 0],
  ['abc', 'a', 0],
])('of %s, with %s healthy, %i more may fail', (group, healthy, tolerance) => {
  const servers = group.split('').map((id) => ({ id, address: id, voter: true }))
  const health = new Map(
    group
      .split('')
      .map((id): [string, ServerHealth] => [id, { ...well, id, healthy: healthy.includes(id), sinceMs: 0 }]),
  )
  expect(failureTolerance({ servers }, health)).toBe(tolerance)
})
