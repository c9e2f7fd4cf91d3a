import { describe, expect, test } from 'vitest'
import type { FailureCode } from '../../../src/base/failure.ts'
import { EntryType, type Entry, type LogIndex, type Message } from '../../../src/raft/core/types.ts'
import { MemoryLogStore } from '../../../src/raft/store/memory-store.ts'
import { AServer, servers } from './a-server.ts'

const stored = { kind: 'append-reply', ok: true, hintIndex: 0 } as const
const heartbeat: Message = { kind: 'heartbeat', term: 1, commit: 0, round: 0 }

/** Claims to have stored its first entry, but has not. */
class ForgetfulStore extends MemoryLogStore {
  override async read(from: LogIndex, bytesMax: number): Promise<readonly Entry[]> {
    return from === 1 ? [] : super.read(from, bytesMax)
  }
}

class BrokenStore extends MemoryLogStore {
  /** The outcome of every write from now on. */
  broken: Promise<void> | undefined

  override persist(batch: Parameters<MemoryLogStore['persist']>[0]): Promise<void> {
    return this.broken ?? super.persist(batch)
  }
}

/** The error code that a promise was rejected with. Undefined while it is pending, 'none' if it resolved. */
function watch(promise: Promise<unknown>): { readonly code: FailureCode | 'none' | undefined } {
  const seen: { code: FailureCode | 'none' | undefined } = { code: undefined }
  promise.then(
    () => (seen.code = 'none'),
    (error: { readonly code: FailureCode }) => (seen.code = error.code),
  )
  return seen
}

function commands(term: number, from: number, ...texts: readonly string[]): readonly Entry[] {
  const { command: type } = EntryType
  return texts.map((text, at) => ({ index: from + at, term, type, data: Buffer.from(text) }))
}

/** A log with a single term, of which a part is known to be committed. */
async function storeWith(commit: number, ...texts: readonly string[]): Promise<BrokenStore> {
  const store = new BrokenStore()
  const hard = { term: 1, votedFor: undefined }
  await store.persist({ hard, truncateFrom: undefined, entries: commands(1, 1, ...texts), commit })
  return store
}

/** The ids of the read requests that this server sent to its leader. */
function questions({ sent }: AServer): readonly number[] {
  return sent.flatMap(({ message }) => (message.kind === 'read-index' ? [message.id] : []))
}

/** A new server that follows b, which has answered its first question for the commit index. */
async function follower(): Promise<AServer> {
  const server = await AServer.start()
  await server.raft.bootstrap(servers('a', 'b', 'c'))
  server.receive('b', heartbeat)
  await server.pass(1)
  server.receive('b', { kind: 'read-index-reply', term: 1, id: questions(server)[0] as number, index: 0 })
  await server.pass(1)
  server.sent.length = 0
  return server
}

/** Makes a the leader of a, b and c. b grants every request for a vote. */
async function elect(server: AServer): Promise<void> {
  await server.raft.bootstrap(servers('a', 'b', 'c'))
  let answered = 0
  await server.until(() => {
    for (; answered < server.sent.length; answered++) {
      const { to, message } = server.sent[answered] as (typeof server.sent)[number]
      if (to !== 'b' || message.kind !== 'vote') continue
      server.receive('b', { kind: 'vote-reply', term: message.term, pre: message.pre, granted: true })
    }
    return server.raft.status().role === 'leader'
  })
}

describe('a proposal', () => {
  test('resolves with the result of the state machine, in log order', async () => {
    const server = await AServer.alone()
    const [first, second] = [server.raft.propose(Buffer.from('x')), server.raft.propose(Buffer.from('y'))]
    await server.pass(1)
    expect(await first).toEqual({ index: 3, result: 'x at 3' })
    expect(await second).toEqual({ index: 4, result: 'y at 4' })
    expect(server.applied).toEqual(['x', 'y'])
  })

  test('is refused by a server that does not lead, and never enters its log', async () => {
    const server = await AServer.start()
    await server.raft.bootstrap(servers('a', 'b', 'c'))
    await expect(server.raft.propose(Buffer.from('x'))).rejects.toMatchObject({ code: 'raft.not-leader' })
    expect(server.raft.status().lastIndex).toBe(1)
  })

  test('is refused while too many bytes are uncommitted', async () => {
    const server = await AServer.start({}, { core: { uncommittedBytesMax: 500 } })
    await elect(server)
    watch(server.raft.propose(Buffer.alloc(400)))
    await expect(server.raft.propose(Buffer.alloc(400))).rejects.toMatchObject({ code: 'raft.overloaded' })
  })

  test('that another leader replaced is refused once that is final, so that it can be retried', async () => {
    const server = await AServer.start()
    await elect(server)
    const { term, lastIndex } = server.raft.status()
    const lost = ['mine', 'mine too', 'and mine'].map((text) => watch(server.raft.propose(Buffer.from(text))))
    await server.pass(1)
    const entries = commands(term + 1, lastIndex, 'theirs', 'theirs too')
    const append = { kind: 'append', term: term + 1, prevIndex: 1, prevTerm: 1 } as const
    server.receive('c', { ...append, commit: lastIndex + 1, entries })
    await server.pass(1)
    expect(lost.map(({ code }) => code)).toEqual(['raft.not-leader', 'raft.not-leader', 'raft.not-leader'])
    expect(server.applied).toEqual(['theirs', 'theirs too'])
  })

  test('that was replaced has an unknown outcome until the replacement is committed', async () => {
    const server = await AServer.start()
    await elect(server)
    const { term, lastIndex } = server.raft.status()
    const waiting = watch(server.raft.propose(Buffer.from('mine')))
    await server.pass(1)
    const entries = commands(term + 1, lastIndex, 'theirs', 'theirs too')
    server.receive('c', { kind: 'append', term: term + 1, prevIndex: 1, prevTerm: 1, commit: 1, entries })
    await server.pass(1_000)
    expect(waiting.code).toBeUndefined()
    await server.pass(10_000)
    expect(waiting.code).toBe('raft.outcome-unknown')
  })

  test('of a deposed leader waits for the next leader, but not forever', async () => {
    const server = await AServer.start()
    await elect(server)
    const waiting = watch(server.raft.propose(Buffer.from('x')))
    await server.until(() => server.raft.status().role !== 'leader')
    await server.pass(1_000)
    expect(waiting.code).toBeUndefined()
    await server.pass(10_000)
    expect(waiting.code).toBe('raft.outcome-unknown')
  })
})

describe('a leadership transfer', () => {
  test('resolves when another server leads', async () => {
    const server = await AServer.start()
    await elect(server)
    const { term, lastIndex } = server.raft.status()
    const transfer = watch(server.raft.transferLeadership('b'))
    server.receive('b', { ...stored, term, matchIndex: lastIndex })
    await server.pass(1)
    expect(server.sent).toContainEqual({ to: 'b', message: { kind: 'timeout-now', term } })
    server.receive('b', {
      kind: 'vote',
      term: term + 1,
      lastIndex,
      lastTerm: term,
      pre: false,
      transfer: true,
    })
    await server.pass(1)
    expect(transfer.code).toBeUndefined()
    server.receive('b', { ...heartbeat, term: term + 1 })
    await server.pass(1)
    expect(transfer.code).toBe('none')
  })

  test('to a given server fails when another one becomes leader', async () => {
    const server = await AServer.start()
    await elect(server)
    const { term } = server.raft.status()
    const [named, any] = [watch(server.raft.transferLeadership('b')), watch(server.raft.transferLeadership())]
    server.receive('c', { ...heartbeat, term: term + 1 })
    await server.pass(1)
    expect([named.code, any.code]).toEqual(['raft.transfer-failed', 'none'])
  })

  test('fails when the transferee does not take over, and the leader accepts writes again', async () => {
    const server = await AServer.start()
    await elect(server)
    const { term } = server.raft.status()
    const transfer = watch(server.raft.transferLeadership())
    await expect(server.raft.propose(Buffer.from('x'))).rejects.toMatchObject({ code: 'raft.not-leader' })
    for (let ms = 0; ms < 1_000; ms += 100) {
      server.receive('c', { kind: 'heartbeat-reply', term, round: 1 })
      await server.pass(100)
    }
    expect(transfer.code).toBe('raft.transfer-failed')
    const { lastIndex } = server.raft.status()
    watch(server.raft.propose(Buffer.from('y')))
    expect(server.raft.status().lastIndex).toBe(lastIndex + 1)
  })

  test('is refused if there is no other voter or no leader', async () => {
    const [alone, follower] = [await AServer.alone(), await AServer.start()]
    await expect(alone.raft.transferLeadership()).rejects.toMatchObject({ code: 'raft.transfer-failed' })
    await expect(follower.raft.transferLeadership()).rejects.toMatchObject({ code: 'raft.not-leader' })
  })
})

describe('a read barrier', () => {
  test('resolves at once on a single server', async () => {
    const server = await AServer.alone()
    const read = watch(server.raft.readBarrier(1_000))
    await server.pass(1)
    expect(read.code).toBe('none')
    expect(server.sent).toEqual([])
  })

  test('is shared: readers that arrive during a round wait for the next one', async () => {
    const server = await follower()
    const first = [1, 2, 3].map(() => watch(server.raft.readBarrier(1_000)))
    await server.pass(1)
    const second = [1, 2, 3].map(() => watch(server.raft.readBarrier(1_000)))
    await server.pass(1)
    expect(questions(server)).toHaveLength(1)
    server.receive('b', { kind: 'read-index-reply', term: 1, id: questions(server)[0] as number, index: 0 })
    await server.pass(1)
    expect(first.map(({ code }) => code)).toEqual(['none', 'none', 'none'])
    expect(second.map(({ code }) => code)).toEqual([undefined, undefined, undefined])
    expect(questions(server)).toHaveLength(2)
  })

  test('waits until the index it learned is applied here', async () => {
    const server = await follower()
    const read = watch(server.raft.readBarrier(1_000))
    await server.pass(1)
    server.receive('b', { kind: 'read-index-reply', term: 1, id: questions(server)[0] as number, index: 2 })
    await server.pass(1)
    expect(read.code).toBeUndefined()
    const entries = commands(1, 2, 'x')
    server.receive('b', { kind: 'append', term: 1, prevIndex: 1, prevTerm: 1, commit: 2, entries })
    await server.pass(1)
    expect(read.code).toBe('none')
  })

  test('fails if no leader is found in time', async () => {
    const server = await AServer.start()
    await server.raft.bootstrap(servers('a', 'b', 'c'))
    const [read, wait] = [watch(server.raft.readBarrier(3_000)), watch(server.raft.waitApplied(9, 3_000))]
    await server.pass(2_900)
    expect([read.code, wait.code]).toEqual([undefined, undefined])
    await server.pass(200)
    expect([read.code, wait.code]).toEqual(['raft.no-leader', 'raft.no-leader'])
  })
})

describe('the first configuration', () => {
  test('is the same on every server, in whatever order the servers are given', async () => {
    const [one, other] = [await AServer.start(), await AServer.start()]
    await one.raft.bootstrap(servers('a', 'b', 'c'))
    await other.raft.bootstrap(servers('c', 'a', 'b'))
    await one.pass(1)
    await other.pass(1)
    expect(await one.store.read(1, 1_000)).toHaveLength(1)
    expect(await one.store.read(1, 1_000)).toEqual(await other.store.read(1, 1_000))
  })

  test('is refused by a server that has state or a configuration already', async () => {
    const server = await AServer.start()
    expect(server.raft.hasState()).toBe(false)
    expect(await server.raft.bootstrap(servers('a'))).toBe(true)
    expect(server.raft.hasState()).toBe(true)
    expect(await server.raft.bootstrap(servers('a', 'b'))).toBe(false)
    expect(server.raft.status().configuration).toEqual(servers('a'))
  })
})

describe('the state machine', () => {
  test('receives every entry known to be committed right after a restart, without a leader', async () => {
    const server = await AServer.start({ store: await storeWith(2, 'x', 'y', 'not yet committed') })
    await server.pass(1)
    expect(server.applied).toEqual(['x', 'y'])
  })

  test('receives entries that are no longer in memory from the store', async () => {
    const texts = Array.from({ length: 50 }, (_, at) => `${at}`)
    const server = await AServer.start(
      { store: await storeWith(10, ...texts) },
      { core: { memoryEntriesMax: 4 } },
    )
    const entries = commands(1, 10, ...texts.slice(9))
    server.receive('b', { kind: 'append', term: 1, prevIndex: 9, prevTerm: 1, commit: 50, entries })
    await server.pass(1)
    expect(server.applied).toEqual(texts)
  })

  test('never receives replaced entries, although the store has them while the write is in progress', async () => {
    const store = await storeWith(2, 'x', 'y', 'replaced', 'replaced')
    const server = await AServer.start({ store })
    store.broken = new Promise(() => {})
    server.receive('b', {
      kind: 'append',
      term: 2,
      prevIndex: 1,
      prevTerm: 1,
      commit: 2,
      entries: commands(1, 2, 'y'),
    })
    const append = { kind: 'append', term: 2, prevIndex: 2, prevTerm: 1, commit: 4 } as const
    server.receive('b', { ...append, entries: commands(2, 3, 'new', 'new') })
    await server.pass(1)
    expect(server.applied).toEqual(['x', 'y', 'new', 'new'])
  })

  test('works in short slices, with a flush after each', async () => {
    const server = await AServer.alone()
    server.applyMs = 2
    server.flushes = 0
    for (let count = 0; count < 9; count++) watch(server.raft.propose(Buffer.from('x')))
    await server.until(() => server.applied.length > 0)
    expect([server.applied.length, server.flushes]).toEqual([3, 1])
    await server.until(() => server.applied.length > 3)
    expect([server.applied.length, server.flushes]).toEqual([6, 2])
  })
})

describe('a fatal error', () => {
  test('of the disk stops the server once: nothing is acknowledged, and everything that waits fails', async () => {
    const store = new BrokenStore()
    const server = await AServer.alone({ store })
    store.broken = Promise.reject(new Error('input/output error'))
    const waiting = [server.raft.propose(Buffer.from('x')), server.raft.waitApplied(9, 1_000)].map(watch)
    await server.within(1_000, () => server.fatal.length > 0)
    expect(server.fatal.map(({ message }) => message)).toEqual(['input/output error'])
    expect(waiting.map(({ code }) => code)).toEqual(['raft.outcome-unknown', 'raft.no-leader'])
    await expect(server.raft.propose(Buffer.from('y'))).rejects.toMatchObject({ code: 'raft.not-leader' })
  })

  test('is also a log without entries that were not applied, since this server could lead but never answer', async () => {
    const store = new ForgetfulStore()
    const hard = { term: 1, votedFor: undefined }
    await store.persist({ hard, truncateFrom: undefined, entries: commands(1, 1, 'x', 'y'), commit: 2 })
    const server = await AServer.start({ store })
    await server.pass(1)
    expect(server.fatal.map(({ message }) => message)).toEqual([
      expect.stringContaining('until they are applied'),
    ])
  })
})

test('listeners are notified of a new leader before it sends anything', async () => {
  const server = await AServer.start()
  const seen: string[] = []
  server.raft.onStatus(({ role, ready }) => {
    const appends = server.sent.filter(({ message }) => message.kind === 'append').length
    seen.push(`${role}${ready ? ', ready' : ''} after ${appends} appends`)
  })
  await elect(server)
  await server.pass(1)
  expect(seen.at(-1)).toBe('leader after 0 appends')
})

test('a stopped server schedules nothing more', async () => {
  const server = await AServer.alone()
  const waiting = watch(server.raft.readBarrier(1_000))
  await server.raft.stop()
  expect(waiting.code).toBe('raft.no-leader')
  await expect(server.pass(3_600_000)).rejects.toThrow('no event is scheduled')
})
