import { expect, test } from 'vitest'
import type { RaftStatus } from '../../../src/raft/index.ts'
import { CloneCheck } from '../../../src/server/raft-group/agreement/clone-check.ts'
import type { Report } from '../../../src/server/raft-group/agreement/peers.ts'
import { ManualClock } from '../../support/manual-clock.ts'

/** Server `a` starts at another address. Only `b` may answer it. */
async function codesAfter(ms: number, report: Partial<Report> | undefined): Promise<string[]> {
  const clock = new ManualClock()
  const configuration = { servers: ['a', 'b', 'c'].map((id) => ({ id, address: `${id}:8300`, voter: true })) }
  const check = new CloneCheck({
    raft: { status: () => ({ id: 'a', configuration }) as unknown as RaftStatus },
    peers: { process: 'own', ask: async (id) => (id === 'b' ? (report as Report | undefined) : undefined) },
    clock,
    address: 'elsewhere:8300',
  })
  await clock.advanceUntil(() => clock.nowMs() >= ms)
  const codes = check.conditions().map(({ code }) => code)
  expect(check.isOutside).toBe(codes.length > 0)
  return codes
}

test('a clone that cannot reach its twin believes the other servers after a minute', async () => {
  const report = { hasLeader: true, askerAddress: 'a:8300' }
  expect(await codesAfter(30_000, report)).toEqual([])
  expect(await codesAfter(70_000, report)).toEqual(['cloned'])
})

test('a server that has moved keeps answering while the others are gone or have no leader', async () => {
  expect(await codesAfter(70_000, undefined)).toEqual([])
  expect(await codesAfter(70_000, { hasLeader: false, askerAddress: 'a:8300' })).toEqual([])
})
