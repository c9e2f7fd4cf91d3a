import { expect, test } from 'vitest'
import { laterLoss } from '../../../src/raft/core/repair.ts'
import type { Loss, Message, MessageOf, RaftCore } from '../../../src/raft/core/types.ts'
import { aCore, append, elect, entry, logOf, settle, vote } from './a-core.ts'

const known: Loss = { index: 5, term: 2, reason: 'a bit flipped' }
const unknown: Loss = { index: Number.MAX_SAFE_INTEGER, term: 3, reason: 'a file is missing' }

/** It is in term 3, and has two entries of term 1 left, of which one is committed. */
function damaged(loss: Loss): RaftCore {
  return aCore({ hard: { term: 3, votedFor: undefined, loss }, tail: logOf(1, 1), commit: 1 })
}

function answers(core: RaftCore, message: Message): readonly Message[] {
  core.step('b', message)
  return settle(core).map((envelope) => envelope.message)
}

const heartbeat = (commit: number): Message => ({ kind: 'heartbeat', term: 3, commit, round: 1 })
const question = (messages: readonly Message[]) =>
  messages.find((message): message is MessageOf<'read-index'> => message.kind === 'read-index')

test.each([
  { loss: known, lastTerm: 2, lastIndex: 4, granted: false },
  { loss: known, lastTerm: 2, lastIndex: 5, granted: true },
  { loss: unknown, lastTerm: 3, lastIndex: 1_000, granted: false },
  { loss: unknown, lastTerm: 4, lastIndex: 3, granted: true },
])(
  'a damaged server votes by the log that it may have had: $loss.reason, $lastIndex/$lastTerm',
  ({ loss, granted, ...last }) => {
    for (const pre of [true, false]) {
      expect(answers(damaged(loss), vote(5, { ...last, pre }))).toMatchObject([{ granted }])
    }
  },
)

test('a damaged server never campaigns, not even when its leader asks it to', () => {
  const core = damaged(known)
  answers(core, heartbeat(0))
  expect(answers(core, { kind: 'timeout-now', term: 3 })).toEqual([])
  for (let nowMs = 25; nowMs < 5_000; nowMs += 25) core.tick(nowMs)
  expect(settle(core)).toEqual([])
  expect(core.status().leader).toBeUndefined()
})

test('the loss is kept through new terms and votes', () => {
  const core = damaged(known)
  core.step('b', vote(5, { lastTerm: 2, lastIndex: 5 }))
  expect(core.takeEffects().persist?.hard).toEqual({ term: 5, votedFor: 'b', loss: known })
})

test('a heartbeat commits nothing that the leader has not compared since the damage', () => {
  const core = damaged(unknown)
  const refusal = { kind: 'append-reply', ok: false, matchIndex: 2, hintIndex: 0 }
  expect(answers(core, heartbeat(2))).toContainEqual(expect.objectContaining(refusal))
  expect(core.status().commit).toBe(1)
})

test('the read index is requested only after the leader has learned what is left', () => {
  const core = damaged(unknown)
  expect(question(answers(core, heartbeat(0)))).toBeUndefined()
  answers(core, append(3, { entries: logOf(1) }))
  expect(question(answers(core, heartbeat(0)))).toBeDefined()
})

test('a snapshot from the leader also shows that it has learned it, even one that is not needed', () => {
  const core = damaged(unknown)
  const snapshot = { index: 1, term: 1, configuration: { servers: [] }, configurationIndex: 0 }
  answers(core, heartbeat(0))
  core.install(snapshot, 'c')
  expect(question(answers(core, heartbeat(0)))).toBeUndefined()
  core.install(snapshot, 'b')
  expect(question(answers(core, heartbeat(0)))).toBeDefined()
})

test('the repair ends when the log is durable up to the read index', () => {
  const core = damaged(unknown)
  answers(core, append(3, { entries: logOf(1, 3), commit: 3 }))
  const id = question(answers(core, heartbeat(2)))?.id as number
  answers(core, { kind: 'read-index-reply', term: 3, id, index: 3 })
  core.step('b', append(3, { prevIndex: 2, prevTerm: 3, entries: [entry(3, 3)], commit: 3 }))
  const { persist } = core.takeEffects()
  expect([core.status().loss, persist?.hard.loss]).toEqual([unknown, unknown])
  core.persisted(persist?.seq as number)
  expect(core.takeEffects().persist?.hard).toEqual({ term: 3, votedFor: undefined })
})

test('an idle leader sends entries again to a follower whose log went backwards', () => {
  const leader = aCore({ tail: logOf(1, 1) })
  elect(leader)
  const { term } = leader.status()
  leader.step('b', { kind: 'append-reply', term, ok: true, matchIndex: 3, hintIndex: 0 })
  leader.peerLost('b')
  settle(leader)
  const emptied = aCore({ id: 'b' })
  emptied.step('a', { kind: 'heartbeat', term, commit: 3, round: 1 })
  for (const { message } of settle(emptied)) leader.step('b', message)
  expect(settle(leader)).toMatchObject([{ to: 'b', message: { kind: 'append', prevIndex: 0 } }])
})

test('damage during a repair keeps the longer log as the measure', () => {
  const shorter = { ...known, index: 4 }
  expect([laterLoss(known, shorter), laterLoss(shorter, known)]).toEqual([known, known])
  expect(laterLoss(known, unknown)).toBe(unknown)
})
