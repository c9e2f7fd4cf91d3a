import { expect, test } from 'vitest'
import type { Message, MessageOf, RaftCore } from '../../../src/raft/core/types.ts'
import { aCore, append, elect, entry, logOf, settle } from './a-core.ts'

/** It has committed three entries. */
const follower = (): RaftCore => aCore({ tail: logOf(1, 2, 2, 2), commit: 3 })
const lastCommitted = append(2, { prevIndex: 2, prevTerm: 2, entries: [entry(3, 2)], commit: 3 })
const heartbeat = (commit: number): Message => ({ kind: 'heartbeat', term: 2, commit, round: 1 })

function answers(core: RaftCore, ...messages: readonly Message[]): readonly Message[] {
  for (const message of messages) core.step('b', message)
  return settle(core).map((envelope) => envelope.message)
}

const question = (messages: readonly Message[]) =>
  messages.find((message): message is MessageOf<'read-index'> => message.kind === 'read-index')

test('a follower has its last committed entry sent again before it accepts later ones', () => {
  const core = follower()
  const later = append(2, { prevIndex: 4, prevTerm: 2, commit: 4 })
  expect(answers(core, later)).toMatchObject([{ ok: false, matchIndex: 4, hintIndex: 2 }])
  expect(answers(core, lastCommitted)).toMatchObject([{ ok: true, matchIndex: 3 }])
  expect(core.status().divergence).toBeUndefined()
})

test.each([
  ['another term', append(3, { prevIndex: 2, prevTerm: 2, entries: [entry(3, 3)] })],
  ['the same term and other data', append(2, { prevIndex: 2, prevTerm: 2, entries: [entry(3, 2, 'other')] })],
  ['an older term after it', append(3, { prevIndex: 9, prevTerm: 1 })],
])('a leader with %s contradicts a committed entry, and gets no answer', (_, message) => {
  const core = follower()
  expect(answers(core, message, heartbeat(0))).toEqual([])
  expect(core.status().divergence?.reason).toContain('has committed entry 3 of term 2')
})

test('so does a leader whose term begins before the entries in memory', () => {
  const core = aCore({ hard: { term: 2, votedFor: undefined }, beforeIndex: 90, beforeTerm: 2, commit: 90 })
  answers(core, append(3, { prevIndex: 9, prevTerm: 2, entries: [entry(10, 3)] }))
  expect(core.status().divergence).toMatchObject({ index: 9, term: 2 })
})

test('a shorter log of the same term is not acknowledged, and the read index reveals it', () => {
  const [short, late] = [2, 3].map((index) => {
    const core = follower()
    expect(answers(core, append(2, { prevIndex: 1, prevTerm: 1, commit: 1 }))).toEqual([])
    const id = question(answers(core, heartbeat(0)))?.id as number
    answers(core, { kind: 'read-index-reply', term: 2, id, index })
    return core.status().divergence?.reason
  })
  expect([short, late]).toEqual([expect.stringContaining('the leader has only committed 2'), undefined])
})

test('an uncommitted entry with the same term and other data is replaced', () => {
  const core = follower()
  const entries = [entry(3, 2), entry(4, 2, 'other')]
  answers(core, append(2, { prevIndex: 2, prevTerm: 2, entries, commit: 4 }))
  expect(core.entries(4, 100)).toEqual([entries[1]])
})

test('nothing is committed, and no read index is requested, before the comparison', () => {
  const core = follower()
  core.readIndex(1)
  core.committed(4, 2)
  expect(question(answers(core, heartbeat(4)))).toBeUndefined()
  expect(question(answers(core, lastCommitted))).toBeDefined()
  expect(core.status().commit).toBe(3)
})

test('after a broken stream the comparison is repeated, unless the leader remembers it', () => {
  const [restarted, running] = [0, 3].map((commit) => {
    const core = follower()
    answers(core, lastCommitted)
    core.peerLost('b')
    core.readIndex(1)
    return question(answers(core, heartbeat(commit))) !== undefined
  })
  expect([restarted, running]).toEqual([false, true])
})

test('a snapshot that contradicts committed entries is refused, and counts only if it is from the leader', () => {
  const core = follower()
  const snapshot = { index: 9, term: 1, configuration: { servers: [] }, configurationIndex: 0 }
  answers(core, heartbeat(0))
  expect([core.admits(snapshot, 'c'), core.status().divergence]).toEqual([false, undefined])
  expect([core.admits(snapshot, 'b'), core.status().divergence?.index]).toEqual([false, 9])
})

test('an idle leader that noticed no broken stream still sends entries again when it is refused twice', () => {
  const leader = aCore({ tail: logOf(1, 1) })
  elect(leader)
  const { term } = leader.status()
  const reply = { kind: 'append-reply', term, matchIndex: 3, hintIndex: 1 } as const
  answers(leader, { ...reply, ok: true })
  expect(answers(leader, { ...reply, ok: false })).toEqual([])
  expect(answers(leader, { ...reply, ok: false })).toMatchObject([{ kind: 'append', prevIndex: 1 }])
})

test('a leader that has only sent a snapshot since the stream broke may have restarted', () => {
  const core = follower()
  answers(core, lastCommitted)
  core.peerLost('b')
  core.admits({ index: 2, term: 2, configuration: { servers: [] }, configurationIndex: 0 }, 'b')
  core.readIndex(1)
  expect(question(answers(core, heartbeat(2)))).toBeUndefined()
})
