import { expect, test } from 'vitest'
import { seededRandom } from '../../../src/base/random.ts'
import { encodeConfiguration } from '../../../src/raft/core/membership.ts'
import { EntryType, type RaftCore } from '../../../src/raft/core/types.ts'
import { coreSettings } from '../../../src/raft/driver/core-start.ts'
import { recordedCore } from '../../../src/raft/driver/recorder.ts'
import { parseRecording, replayRecording } from '../../sim/recording.ts'

const servers = ['a', 'b', 'c'].map((id) => ({ id, address: id, voter: true }))

function start(inputsMax: number) {
  const configuration = { servers }
  return recordedCore(
    {
      id: 'a',
      hard: { term: 0, votedFor: undefined },
      configuration,
      previousConfiguration: configuration,
      beforeIndex: 0,
      beforeTerm: 0,
      tail: [],
      commit: 0,
      settings: coreSettings({ multiplier: 1 }),
      random: seededRandom(1),
    },
    inputsMax,
  )
}

function pump(core: RaftCore, nowMs: number): void {
  core.tick(nowMs)
  const { persist } = core.takeEffects()
  if (persist) core.persisted(persist.seq)
}

const entry = (index: number, term: number) => ({
  index,
  term,
  type: EntryType.command,
  data: Buffer.from('secret'),
})

/** Follows b for a while. Then b sends two changes of members at once, and takes both back. */
function receiveConflict(core: RaftCore): void {
  for (let index = 1; index <= 50; index++) {
    const entries = [entry(index, 1)]
    const prevTerm = index === 1 ? 0 : 1
    core.step('b', { kind: 'append', term: 1, prevIndex: index - 1, prevTerm, commit: index, entries })
    pump(core, index)
  }
  const change = { term: 1, type: EntryType.configuration, data: encodeConfiguration({ servers }) }
  const after = { kind: 'append', prevIndex: 50, prevTerm: 1, commit: 50 } as const
  core.step('b', { ...after, term: 1, entries: [51, 52].map((index) => ({ ...change, index })) })
  core.step('b', { ...after, term: 2, prevIndex: 49, entries: [entry(50, 1), entry(51, 2)] })
}

/** Is elected and writes. Then another server claims to lead the same term. */
function meetSecondLeader(core: RaftCore): void {
  core.step('b', { kind: 'heartbeat', term: 1, commit: 0, round: 0 })
  core.step('b', { kind: 'timeout-now', term: 1 })
  pump(core, 0)
  core.step('c', { kind: 'vote-reply', term: 2, pre: false, granted: true })
  for (let nowMs = 1; nowMs <= 50; nowMs++) {
    core.propose(EntryType.command, Buffer.from('secret'))
    pump(core, nowMs)
    const matchIndex = core.status().lastIndex
    core.step('c', { kind: 'append-reply', term: 2, ok: true, matchIndex, hintIndex: 0 })
  }
  core.step('b', { kind: 'heartbeat', term: 2, commit: 0, round: 1 })
}

test.each([
  ['a follower, from its start', 1_000, receiveConflict],
  ['a follower, from a later moment', 20, receiveConflict],
  ['a leader, from its start', 1_000, meetSecondLeader],
  ['a leader, from a later moment', 20, meetSecondLeader],
])('a new core violates the same invariant when it replays the inputs of %s', (_, inputsMax, live) => {
  const { core, recording } = start(inputsMax)
  expect(() => live(core)).toThrow()
  const text = JSON.stringify(recording())
  const recorded = parseRecording(text)
  expect(recorded.inputs.length).toBeLessThan(2 * inputsMax + 10)
  expect(replayRecording(recorded)).toBe(recorded.failure)
  expect(text).not.toContain(Buffer.from('secret').toJSON().data.join(','))
})

test('there is no recording of a core that violates no invariant', () => {
  const { core, recording } = start(10)
  pump(core, 0)
  expect(recording()).toBeUndefined()
})
