import { expect, test } from 'vitest'
import { warnOfLeaderLoss } from '../../../src/server/raft-group/leader-loss.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type { ServerMember } from '../../../src/agent/membership/tags.ts'
import type { ConditionSource } from '../../../src/ports/conditions.ts'
import type { RaftStatus } from '../../../src/raft/index.ts'
import { ManualClock } from '../../support/manual-clock.ts'

test('the log names the servers that are missing, once per outage, and a condition lasts as long', () => {
  const clock = new ManualClock()
  const lines: string[] = []
  let alive = ['a']
  let tell: (leader: string | undefined) => void = () => {}
  const servers = ['a', 'b', 'c'].map((id) => ({ id, address: `${id}:8300`, voter: true }))
  let members: typeof servers = []
  const status = { id: 'a', configuration: { servers: [] } } as unknown as RaftStatus
  let conditions: ConditionSource = () => []
  const stop = warnOfLeaderLoss({
    conditions: { add: (source) => void (conditions = source) },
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
  expect(conditions()).toEqual([
    { code: 'no-leader', message: expect.stringContaining('misses consul-b, c:8300') },
  ])
  tell('a')
  expect(conditions()).toEqual([])
  clock.advance(60_000)
  expect(lines).toEqual([])
  expect(outage()).toEqual([expect.stringMatching(/start the missing servers.*\["consul-b","c:8300"\]/)])
  alive = ['a', 'b']
  expect(outage()).toEqual([expect.stringMatching(/reach each other.*\["c:8300"\]/)])
  stop()
  expect(clock.pending).toBe(0)
})
