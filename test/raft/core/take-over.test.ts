import { expect, test } from 'vitest'
import type { Envelope, RaftCore } from '../../../src/raft/core/types.ts'
import { aCore, append, elect, logOf, settle, vote } from './a-core.ts'

/** A leader whose peers answer heartbeats and nothing else. */
class Unheard {
  readonly core = aCore()
  nowMs = 1_000

  constructor() {
    elect(this.core)
  }

  pass(ms: number): readonly Envelope[] {
    const sent: Envelope[] = []
    for (const untilMs = this.nowMs + ms; this.nowMs < untilMs; this.nowMs += 25) {
      for (const peer of ['b', 'c']) this.core.step(peer, { kind: 'heartbeat-reply', term: 1, round: 1 })
      this.core.tick(this.nowMs)
      sent.push(...settle(this.core))
    }
    return sent
  }
}

const receivers = (sent: readonly Envelope[], kind: string): readonly string[] =>
  sent.flatMap(({ to, message }) => (message.kind === kind ? [to] : []))

/** A follower of b that has had nothing to write for a second, apart from what `disturb` gives it. */
function idleFollower(disturb: (core: RaftCore) => void = () => {}): RaftCore {
  const core = aCore({ tail: logOf(1) })
  for (let nowMs = 25; nowMs <= 1_000; nowMs += 25) {
    core.step('b', { kind: 'heartbeat', term: 1, commit: 0, round: 0 })
    core.tick(nowMs)
  }
  disturb(core)
  return core
}

function beginWrite(core: RaftCore): number {
  core.step('b', append(1, { entries: logOf(1, 1) }))
  return core.takeEffects().persist?.seq as number
}

test('a leader whose entries have waited for seconds asks each voter to take over, and leads until one does', () => {
  const leader = new Unheard()
  expect(receivers(leader.pass(3_000), 'take-over')).toEqual([])
  expect(receivers(leader.pass(800), 'take-over').toSorted()).toEqual(['b', 'c'])
  expect(leader.core.status()).toMatchObject({ role: 'leader', isGivingWay: true })
  leader.core.step('b', { kind: 'append-reply', term: 1, ok: true, matchIndex: 1, hintIndex: 0 })
  expect(receivers(leader.pass(5_000), 'take-over')).toEqual([])
})

test('a server that stores nothing is reported as stalled', () => {
  const leader = new Unheard()
  leader.core.step('b', { kind: 'append-reply', term: 1, ok: true, matchIndex: 1, hintIndex: 0 })
  leader.pass(2_000)
  expect([...leader.core.replicas().values()].map(({ isStalled }) => isStalled)).toEqual([undefined, true])
})

test('a leader that gave way lets the others try first', () => {
  const leader = new Unheard()
  leader.pass(3_500)
  leader.core.step('b', vote(2, { transfer: true }))
  expect(receivers(leader.pass(1_500), 'vote')).toEqual([])
  expect(receivers(leader.pass(200), 'vote')).toEqual(['b', 'c'])
})

test('a transferee that does not get the log is asked to take over without it', () => {
  const leader = new Unheard()
  leader.core.transferLeadership('c')
  expect(new Set(receivers(leader.pass(700), 'take-over'))).toEqual(new Set('c'))
})

test('a server that is asked to take over follows its leader until a majority would elect it', () => {
  const core = idleFollower()
  core.step('b', { kind: 'take-over', term: 1 })
  expect(settle(core)).toMatchObject([1, 2].map(() => ({ message: { pre: true, transfer: true } })))
  core.step('b', { kind: 'heartbeat', term: 1, commit: 0, round: 0 })
  expect(core.status()).toMatchObject({ term: 1, leader: 'b' })
  core.step('c', { kind: 'vote-reply', term: 2, pre: true, granted: true })
  expect(settle(core)).toMatchObject([1, 2].map(() => ({ message: { term: 2, pre: false, transfer: true } })))
})

test.each([
  ['is writing', (core: RaftCore): void => void beginWrite(core)],
  ['has just written', (core: RaftCore): void => core.persisted(beginWrite(core))],
])('a server whose disk %s takes no part in a take-over, so slow disks cause no elections', (_, disturb) => {
  const core = idleFollower(disturb)
  core.step('b', { kind: 'take-over', term: 1 })
  core.step('c', vote(2, { lastIndex: 9, lastTerm: 1, pre: true, transfer: true }))
  expect(core.takeEffects().send).toMatchObject([
    { to: 'c', message: { kind: 'vote-reply', granted: false } },
  ])
})
