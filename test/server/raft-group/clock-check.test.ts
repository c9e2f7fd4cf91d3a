import { expect, onTestFinished, test } from 'vitest'
import type { RaftStatus } from '../../../src/raft/index.ts'
import { ClockCheck } from '../../../src/server/raft-group/clock-check.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const dayMs = 86_400_000

/** How far a clock is ahead of the true time. */
type Voter = number | 'down' | 'old'

/** The check runs on the first voter, `s0`. */
function aGroup(...voters: Voter[]) {
  const clock = new ManualClock()
  const network = { delayMs: 0 }
  const servers = voters.map((_, at) => ({ id: `s${at}`, address: String(at), voter: true }))
  const check = new ClockCheck({
    raft: { status: () => ({ id: 's0', leader: 's0', configuration: { servers } }) as unknown as RaftStatus },
    async ask(_, address) {
      const [voter, nowMs] = [voters[Number(address)] as Voter, clock.nowMs()]
      if (network.delayMs > 0) await new Promise<void>((resolve) => clock.after(network.delayMs, resolve))
      if (voter === 'down') return undefined
      return voter === 'old' ? {} : { wallMs: nowMs + voter }
    },
    servers: { addressOf: (_, address) => address, nameOf: (id) => id },
    clock,
    wallNowMs: () => clock.nowMs() + (voters[0] as number),
  })
  onTestFinished(() => check.stop())
  async function pass(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      clock.advance(1_000)
      await new Promise(setImmediate)
    }
  }
  return { check, voters, network, pass }
}

test.each<[string, Voter[], boolean, number]>([
  ['is alone', [dayMs], true, 0],
  ['is within a minute', [59_000, 0, 0], true, 0],
  ['is ahead of a majority', [61_000, 0, 0], false, 1],
  ['is behind a majority', [-dayMs, 0, 0, 0, 'down'], false, 1],
  ['belongs to the majority', [0, 0, dayMs], true, 0],
  ['differs from the only other', [dayMs, 0], true, 1],
  ['differs while the third is down', [dayMs, 0, 'down'], true, 1],
  ['differs from two that differ', [dayMs, 0, -dayMs], true, 1],
  ['is among servers of 0.5.0', [dayMs, 'old', 'old'], true, 0],
])('a server that %s: %j is trusted: %s, with %i conditions', async (_, voters, isTrusted, conditions) => {
  const { check, pass } = aGroup(...voters)
  await pass(10)
  expect([check.isTrusted, check.conditions().length]).toEqual([isTrusted, conditions])
})

test('a clock is not trusted from the moment of a jump, but only a comparison raises the condition', async () => {
  const { check, voters, pass } = aGroup(0, 0, 0)
  expect(check.isTrusted).toBe(false)
  await pass(1)
  expect(check.isTrusted).toBe(true)
  voters[0] = dayMs
  expect([check.isTrusted, check.conditions()]).toEqual([false, []])
  await pass(1)
  expect(check.conditions()).toEqual([
    { code: 'clock-differs', message: expect.stringContaining('24h0m0s ahead of that of s1') },
  ])
  voters[0] = 0
  await pass(1)
  expect([check.isTrusted, check.conditions()]).toEqual([true, []])
})

test('one lost answer does not make a wrong clock trusted', async () => {
  const { check, voters, pass } = aGroup(dayMs, 0, 'down')
  await pass(2)
  expect(check.isTrusted).toBe(false)
  voters[2] = 0
  await pass(1)
  expect(check.isWrong('s0')).toBe(true)
})

test.each([4_000, 300_000])('answers that take %i ms raise no alarm', async (delayMs) => {
  const { check, network, pass } = aGroup(58_000, 0, 0)
  await pass(1)
  network.delayMs = delayMs
  await pass(400)
  expect([check.isTrusted, check.conditions()]).toEqual([true, []])
})
