import { describe, expect, test } from 'vitest'
import {
  EntryType,
  type Fetch,
  type LogIndex,
  type Message,
  type RaftCore,
} from '../../../src/raft/core/types.ts'
import {
  aCore,
  append,
  configurationEntry,
  configurationOf,
  elect,
  entry,
  logOf,
  settings,
  settle,
} from './a-core.ts'
import { World } from './world.ts'

const x = Buffer.from('x')

function stored(term: number, matchIndex: LogIndex): Message {
  return { kind: 'append-reply', term, ok: true, matchIndex, hintIndex: 0 }
}

function appendsTo(peer: string, core: RaftCore): readonly (readonly LogIndex[])[] {
  return settle(core).flatMap(({ to, message }) =>
    to === peer && message.kind === 'append' ? [message.entries.map(({ index }) => index)] : [],
  )
}

/** Sends the messages to a follower that answers at once, each after the previous answer. */
class Line {
  heartbeatMsMax = 0
  readonly #bytesPerMs: number
  readonly #answers: { readonly atMs: number; readonly message: Message }[] = []
  #freeAtMs = 0

  constructor(bytesPerMs: number) {
    this.#bytesPerMs = bytesPerMs
  }

  carry(message: Message, nowMs: number): void {
    const bytes =
      message.kind === 'append' ? message.entries.reduce((sum, { data }) => sum + data.length, 0) : 0
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + bytes / this.#bytesPerMs
    const atMs = this.#freeAtMs
    if (message.kind === 'append') {
      this.#answers.push({ atMs, message: stored(1, message.prevIndex + message.entries.length) })
    } else if (message.kind === 'heartbeat' && message.round > 0) {
      this.heartbeatMsMax = Math.max(this.heartbeatMsMax, atMs - nowMs)
      this.#answers.push({ atMs, message: { kind: 'heartbeat-reply', term: 1, round: message.round } })
    }
  }

  answersBy(nowMs: number): readonly Message[] {
    const count = this.#answers.findIndex(({ atMs }) => atMs > nowMs)
    return this.#answers.splice(0, count < 0 ? this.#answers.length : count).map(({ message }) => message)
  }
}

/** It has sent its second entry to b, and has no answer yet. */
function leaderThatWaits(): ReturnType<typeof aCore> {
  const core = aCore()
  elect(core)
  core.step('b', stored(1, 1))
  core.propose(EntryType.command, x)
  settle(core)
  return core
}

describe('a follower', () => {
  test('acknowledges only entries that are on its disk', () => {
    const core = aCore()
    core.step('b', append(1, { entries: logOf(1, 1) }))
    const { send, persist } = core.takeEffects()
    expect(send).toEqual([])
    expect(persist?.after).toEqual([{ to: 'b', message: stored(1, 2) }])
    core.step('b', append(1, { prevIndex: 2, prevTerm: 1 }))
    expect(core.takeEffects()).toMatchObject({ send: [], persist: undefined })
    core.persisted(persist?.seq ?? 0)
    expect(core.takeEffects()).toMatchObject({
      send: [{ to: 'b', message: stored(1, 2) }],
      persist: undefined,
    })
  })

  test('commits no further than the append proves, because its later entries may be from another leader', () => {
    const core = aCore({ tail: logOf(1, 1, 1, 1) })
    core.step('b', append(2, { prevIndex: 1, prevTerm: 1, entries: logOf(1, 1).slice(1), commit: 4 }))
    expect(core.status()).toMatchObject({ commit: 2, lastIndex: 4 })
  })

  test('commits what a leader has confirmed outside of its messages, but no entry of another term', () => {
    const core = aCore({ tail: logOf(1, 2, 2) })
    core.step('b', append(2, { prevIndex: 3, prevTerm: 2 }))
    core.committed(2, 2)
    expect(core.status().commit).toBe(2)
    core.committed(3, 3)
    expect(core.status().commit).toBe(2)
  })

  test('commits what a leader has confirmed as soon as it has it', () => {
    const core = aCore({ tail: logOf(1) })
    core.committed(2, 1)
    expect(core.status().commit).toBe(0)
    core.step('b', append(1, { prevIndex: 1, prevTerm: 1, entries: [entry(2, 1)] }))
    expect(core.status().commit).toBe(2)
  })

  test('accepts entries that follow one which only its store still has', () => {
    const core = aCore({ beforeIndex: 5, beforeTerm: 1, tail: [entry(6, 1)], commit: 5 })
    const entries = [3, 4, 5, 6, 7].map((index) => entry(index, 1))
    core.step('b', append(1, { prevIndex: 2, prevTerm: 1, entries }))
    expect(settle(core)).toEqual([{ to: 'b', message: stored(1, 7) }])
    expect(core.status().lastIndex).toBe(7)
  })

  test('also acknowledges entries that it already had, or its leader would resend them forever', () => {
    const core = aCore({ tail: logOf(1, 1, 1, 1) })
    core.step('b', append(2, { prevIndex: 1, prevTerm: 1, entries: [entry(2, 1)] }))
    expect(settle(core)).toEqual([{ to: 'b', message: stored(2, 2) }])
    core.step('b', append(2, { prevIndex: 2, prevTerm: 1, entries: [entry(3, 2)] }))
    expect(settle(core)).toEqual([{ to: 'b', message: stored(2, 3) }])
    expect(core.status().lastIndex).toBe(3)
  })

  test('keeps its longer log when an old append arrives late', () => {
    const core = aCore({ tail: logOf(1, 1, 1) })
    core.step('b', append(1, { entries: logOf(1) }))
    expect(core.status().lastIndex).toBe(3)
  })

  test.each([
    { entries: [entry(1, 1), entry(3, 1)], why: 'a gap' },
    { entries: [entry(1, 2), entry(2, 1)], why: 'falling terms' },
    { entries: [entry(1, 9)], why: 'a future term' },
    { entries: [{ ...entry(1, 1), type: EntryType.configuration }], why: 'an invalid configuration' },
  ])('ignores an append with $why', ({ entries }) => {
    const core = aCore()
    core.step('b', append(2, { entries }))
    expect(core.takeEffects()).toMatchObject({ send: [], persist: undefined })
  })

  test('rolls back a configuration that was never committed', () => {
    const core = aCore()
    core.step('b', append(1, { entries: [entry(1, 1), configurationEntry(2, 1, 'a b c d')] }))
    expect(core.status().configuration).toEqual(configurationOf('a b c d'))
    core.step('c', append(2, { prevIndex: 1, prevTerm: 1, entries: [entry(2, 2)] }))
    expect(core.status().configuration).toEqual(configurationOf('a b c'))
  })

  test('rolls back a configuration that was already in its log when it started', () => {
    const core = aCore({
      tail: [entry(1, 1), configurationEntry(2, 1, 'a b c d')],
      configuration: configurationOf('a b c d'),
    })
    core.step('c', append(2, { prevIndex: 1, prevTerm: 1, entries: [entry(2, 2)] }))
    expect(core.status().configuration).toEqual(configurationOf('a b c'))
  })
})

describe('a leader', () => {
  test('sends entries before its own disk has them, but counts itself only afterwards', () => {
    const core = aCore({ configuration: configurationOf('a b') })
    elect(core)
    core.step('b', stored(1, 1))
    settle(core)
    core.propose(EntryType.command, x)
    const { send, persist } = core.takeEffects()
    expect(send).toMatchObject([{ to: 'b', message: { kind: 'append', entries: [{ index: 2 }] } }])
    core.step('b', stored(1, 2))
    expect(core.status().commit).toBe(1)
    core.persisted(persist?.seq ?? 0)
    expect(core.status().commit).toBe(2)
  })

  test('announces the commit index with the next append, or in a message of its own when told to', () => {
    const core = aCore()
    elect(core)
    const sent = (): string[] => core.takeEffects().send.map(({ to, message }) => `${message.kind} to ${to}`)
    core.step('b', stored(1, 1))
    expect(core.takeEffects()).toMatchObject({ send: [], isUnannounced: true })
    core.propose(EntryType.command, x)
    const { send, persist, isUnannounced } = core.takeEffects()
    expect([send[0]?.message, isUnannounced]).toMatchObject([{ kind: 'append', commit: 1 }, false])
    core.persisted(persist?.seq as number)
    core.step('b', stored(1, 2))
    settle(core)
    core.announceCommit()
    expect(sent()).toEqual(['heartbeat to b'])
  })

  test('without peers, commits only entries that are on its disk', () => {
    const core = aCore({ configuration: configurationOf('a') })
    settle(core)
    core.propose(EntryType.command, x)
    const { persist, commit } = core.takeEffects()
    expect(commit).toBe(1)
    core.persisted(persist?.seq ?? 0)
    expect(core.takeEffects().commit).toBe(2)
  })

  test('sends all proposals between two takeEffects as one append', () => {
    const core = aCore()
    elect(core)
    core.step('b', stored(1, 1))
    settle(core)
    for (let count = 0; count < 5; count++) core.propose(EntryType.command, x)
    expect(appendsTo('b', core)).toEqual([[2, 3, 4, 5, 6]])
  })

  test('limits the appends in flight, and then sends all that waited as one', () => {
    const core = aCore({ settings: { ...settings, inFlightMax: 2 } })
    elect(core)
    core.step('b', stored(1, 1))
    const sent = [1, 2, 3, 4].map(() => {
      core.propose(EntryType.command, x)
      return appendsTo('b', core)
    })
    expect(sent).toEqual([[[2]], [[3]], [], []])
    core.step('b', stored(1, 2))
    expect(appendsTo('b', core)).toEqual([[4, 5]])
  })

  test.each([150, 10_000])(
    'fills a connection of %i bytes per millisecond without delaying heartbeats for an election timeout',
    (bytesPerMs) => {
      const core = aCore({ settings: { ...settings, uncommittedBytesMax: 10_000_000 } })
      elect(core)
      core.step('b', stored(1, 1))
      for (let count = 0; count < 600; count++) core.propose(EntryType.command, Buffer.alloc(5_000))
      const line = new Line(bytesPerMs)
      const untilMs = 1_000 + 500 + (1.2 * 600 * 5_000) / bytesPerMs
      for (let nowMs = 1_000; nowMs < untilMs; nowMs += 5) {
        for (const answer of line.answersBy(nowMs)) core.step('b', answer)
        core.tick(nowMs)
        for (const { to, message } of settle(core)) if (to === 'b') line.carry(message, nowMs)
      }
      expect(core.status().commit).toBe(601)
      expect(line.heartbeatMsMax).toBeLessThan(settings.electionMinMs - settings.heartbeatMs)
    },
  )

  test('refuses commands while too many bytes are uncommitted', () => {
    const core = aCore({ settings: { ...settings, uncommittedBytesMax: 1_000 } })
    elect(core)
    const big = Buffer.alloc(800)
    expect(core.propose(EntryType.command, big)).toMatchObject({ ok: true, index: 2 })
    expect(core.propose(EntryType.command, big)).toEqual({ ok: false, why: 'overloaded' })
    settle(core)
    core.step('b', stored(1, 2))
    expect(core.propose(EntryType.command, big)).toMatchObject({ ok: true, index: 3 })
  })

  test('accepts a single command above the limit, which could otherwise never be written', () => {
    const tight = { ...settings, uncommittedBytesMax: 10 }
    const core = aCore({ configuration: configurationOf('a'), settings: tight })
    settle(core)
    expect(core.propose(EntryType.command, Buffer.alloc(800))).toMatchObject({ ok: true })
  })

  test('after a broken stream, waits for an answer from the peer and then resends what was in flight', () => {
    const core = leaderThatWaits()
    core.peerLost('b')
    core.propose(EntryType.command, x)
    expect(appendsTo('b', core)).toEqual([])
    core.step('b', { kind: 'heartbeat-reply', term: 1, round: 1 })
    expect(appendsTo('b', core)).toEqual([[2, 3]])
  })

  test('ignores repeated, late and reordered answers', () => {
    const core = aCore()
    elect(core)
    for (let count = 0; count < 3; count++) core.propose(EntryType.command, x)
    settle(core)
    for (const index of [4, 2, 4, 1]) core.step('b', stored(1, index))
    core.step('b', { kind: 'append-reply', term: 1, ok: false, matchIndex: 2, hintIndex: 0 })
    core.step('b', stored(1, 99))
    expect(core.replicas().get('b')?.lastIndex).toBe(4)
    core.propose(EntryType.command, x)
    expect(appendsTo('b', core)).toEqual([[5]])
  })

  test('probes for a lost append at heartbeats, not with every read confirmation', () => {
    const core = leaderThatWaits()
    const read = (token: number): readonly (readonly LogIndex[])[] => {
      core.readIndex(token)
      const sent = appendsTo('b', core)
      core.step('b', { kind: 'heartbeat-reply', term: 1, round: token + 1 })
      return sent
    }
    expect([1, 2, 3, 4].flatMap(read)).toEqual([])
    const atHeartbeats = [10_000, 10_075].map((nowMs) => {
      core.tick(nowMs)
      return appendsTo('b', core)
    })
    expect(atHeartbeats).toEqual([[], [[]]])
  })

  test('reads old entries from the store for a peer that is far behind', () => {
    const core = aCore({ beforeIndex: 9, beforeTerm: 2, tail: [entry(10, 2)], commit: 10 })
    elect(core)
    core.step('b', { kind: 'append-reply', term: 3, ok: false, matchIndex: 10, hintIndex: 4 })
    const { fetch } = core.takeEffects()
    expect(fetch).toEqual([{ peer: 'b', from: 5 }])
    core.fetched(fetch[0] as Fetch, { termBefore: 1, entries: [entry(5, 1), entry(6, 1)] })
    expect(core.takeEffects().send).toMatchObject([
      { to: 'b', message: { prevIndex: 4, prevTerm: 1, entries: [{ index: 5 }, { index: 6 }] } },
    ])
    core.step('b', stored(3, 6))
    expect(core.takeEffects().fetch).toEqual([{ peer: 'b', from: 7 }])
  })

  test('reads further back if the peer refuses again while old entries are in flight', () => {
    const core = aCore({ beforeIndex: 9, beforeTerm: 2, tail: [entry(10, 2)], commit: 10 })
    elect(core)
    core.step('b', { kind: 'append-reply', term: 3, ok: false, matchIndex: 10, hintIndex: 4 })
    expect(core.takeEffects().fetch).toEqual([{ peer: 'b', from: 5 }])
    core.step('b', { kind: 'append-reply', term: 3, ok: false, matchIndex: 4, hintIndex: 2 })
    core.fetched({ peer: 'b', from: 5 }, { termBefore: 1, entries: [entry(5, 1), entry(6, 1)] })
    expect(core.takeEffects()).toMatchObject({ send: [], fetch: [{ peer: 'b', from: 3 }] })
  })

  test('starts one repair for several refusals of the same gap', () => {
    const core = aCore()
    elect(core)
    core.step('b', stored(1, 1))
    for (let count = 0; count < 3; count++) {
      core.propose(EntryType.command, x)
      settle(core)
    }
    const sent = [2, 3].flatMap((matchIndex) => {
      core.step('b', { kind: 'append-reply', term: 1, ok: false, matchIndex, hintIndex: 1 })
      return appendsTo('b', core)
    })
    expect(sent).toEqual([[2, 3, 4]])
  })

  test('does not resend the whole log to a peer that was never reached', () => {
    const core = aCore({ tail: logOf(1, 1, 1) })
    elect(core)
    core.peerLost('b')
    core.step('b', { kind: 'heartbeat-reply', term: 2, round: 1 })
    expect(appendsTo('b', core)).toEqual([[4]])
  })
})

test('a follower whose disk stalls for long catches up without a new leader', () => {
  const world = new World('a b c', { memoryEntriesMax: 16, inFlightMax: 2 })
  world.elect('a')
  world.slowDisk('b')
  for (let step = 0; step < 200; step++) {
    world.propose('a', `${step}`)
    for (const id of ['a', 'b', 'c']) world.pass(id, 25)
    world.deliver()
  }
  for (let step = 0; step < 200; step++) {
    world.finishWrite('b')
    for (const id of ['a', 'b', 'c']) world.pass(id, 25)
    world.deliver()
  }
  expect(world.core('a').status()).toMatchObject({ role: 'leader', term: 1, commit: 201 })
  expect(world.log('b')).toEqual(world.log('a'))
})

test('one refusal is enough to repair a long divergent log, however few entries the leader has in memory', () => {
  const world = new World('a b c', { memoryEntriesMax: 16 })
  world.elect('a')
  world.split(['a'], ['b', 'c'])
  world.disconnect('a', 'b', 'c')
  for (let count = 0; count < 200; count++) world.propose('a', `lost ${count}`)
  world.elect('b')
  for (let count = 0; count < 100; count++) world.propose('b', `${count}`)
  world.deliver()
  world.crash('b')
  world.disconnect('b', 'c')
  world.pass('a', 1_000)
  world.split()
  world.elect('c')
  expect(world.log('a')).toEqual(world.log('c'))
  expect(world.events.filter((line) => line.includes('a → c') && line.includes('reject'))).toHaveLength(1)
})

test('a server that lost its disk but kept its id receives everything again from the same leader', () => {
  const world = new World('a b c')
  world.elect('a')
  for (const text of ['x', 'y', 'z']) world.propose('a', text)
  world.deliver()
  world.crash('b')
  world.disconnect('b', 'a', 'c')
  world.add('b')
  world.pass('a', 75)
  world.deliver()
  world.propose('a', 'more')
  world.deliver()
  expect(world.core('a').status()).toMatchObject({ role: 'leader', term: 1 })
  expect(world.log('b')).toEqual(world.log('a'))
})

test('a peer whose snapshot ended before the entries that it lacks is probed again', () => {
  const core = aCore({ beforeIndex: 5, beforeTerm: 1, tail: [entry(6, 1)], commit: 5 })
  elect(core)
  const refusal = {
    kind: 'append-reply',
    term: 2,
    ok: false,
    matchIndex: 6,
    hintIndex: 3,
  } as const
  core.step('b', refusal)
  const { fetch } = core.takeEffects()
  for (const each of fetch) core.fetched(each, undefined)
  expect(core.takeEffects().snapshots).toEqual(['b'])
  core.snapshotSent('b', 2)
  const asked = settle(core).filter(({ to, message }) => to === 'b' && message.kind === 'append')
  expect(asked).toHaveLength(1)
})
