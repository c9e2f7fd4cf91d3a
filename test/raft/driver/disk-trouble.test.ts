import { describe, expect, test } from 'vitest'
import type { Entry, LogIndex, Message } from '../../../src/raft/core/types.ts'
import type { Chunks, LogStore, SnapshotMeta } from '../../../src/raft/ports.ts'
import { withDamage, withShortage } from '../../../src/raft/store-errors.ts'
import { MemorySnapshotStore } from '../../../src/raft/store/memory-snapshots.ts'
import { MemoryLogStore } from '../../../src/raft/store/memory-store.ts'
import { failure } from '../../../src/base/failure.ts'
import { append, configurationEntry, entry, vote } from '../core/a-core.ts'
import { AServer, servers } from './a-server.ts'

class TroubledStore extends MemoryLogStore {
  /** Each write waits for this first. */
  before: () => Promise<void> = async () => {}
  readError: Error | undefined
  rottenIndex = 0

  override async persist(batch: Parameters<LogStore['persist']>[0]): Promise<void> {
    await this.before()
    return super.persist(batch)
  }

  override async read(from: LogIndex, bytesMax: number): Promise<readonly Entry[]> {
    if (this.readError) throw this.readError
    const entries = await super.read(from, bytesMax)
    if (entries.some(({ index }) => index === this.rottenIndex))
      throw withDamage(new Error(), '1.log is damaged')
    return entries
  }

  override async *verify(): AsyncIterable<number> {
    yield (await this.read(this.rottenIndex, 0)).length
  }
}

class TroubledSnapshots extends MemorySnapshotStore {
  isRotten = false
  isNearlyFull = false

  override write(meta: SnapshotMeta, chunks: Chunks): ReturnType<MemorySnapshotStore['write']> {
    this.isRotten = false
    return super.write(meta, chunks)
  }

  override read(meta: SnapshotMeta): Chunks {
    if (this.isRotten) throw failure('snapshot.damaged', { reason: 'a bit flipped' })
    return super.read(meta)
  }

  override async makeRoom(): Promise<boolean> {
    return this.isNearlyFull
  }
}

const codes = ({ raft }: AServer): readonly string[] => raft.conditions().map(({ code }) => code)
const delay = (server: AServer, ms: number) => () => new Promise<void>((done) => server.heap.after(ms, done))

async function write(server: AServer, ...texts: readonly string[]): Promise<void> {
  for (const text of texts) {
    const written = server.raft.propose(Buffer.from(text))
    await server.within(5_000, () => server.applied.at(-1) === text)
    await written
  }
}

describe('passing trouble', () => {
  test('a disk that stands still for a minute costs the leadership, and the server resumes by itself', async () => {
    const store = new TroubledStore()
    const server = await AServer.alone({ store })
    store.before = delay(server, 60_000)
    const outcome = server.raft.propose(Buffer.from('x')).catch(({ code }: { code: string }) => code)
    await server.pass(59_000)
    store.before = async () => {}
    expect([await outcome, server.raft.status().role]).toEqual(['raft.outcome-unknown', 'follower'])
    expect(server.raft.whyNoLeader()).toMatch(/has not completed for 5\d\.\d s; check the disk/)
    expect(server.raft.isCaughtUp()).toBe(true)
    await server.within(5_000, () => server.raft.status().ready)
    await write(server, 'y')
    expect([server.fatal, server.alarms.length, codes(server)]).toEqual([[], 1, []])
  })

  test.each(['disk-full', 'out-of-files'] as const)(
    'a write is repeated until %s is over',
    async (shortage) => {
      const store = new TroubledStore()
      const server = await AServer.alone({ store })
      store.before = () => Promise.reject(withShortage(new Error('the remedy'), shortage))
      server.raft.propose(Buffer.from('x')).catch(() => {})
      await server.pass(30_000)
      expect(server.raft.conditions()).toEqual([{ code: shortage, message: 'the remedy' }])
      store.before = async () => {}
      await server.within(5_000, () => server.applied.includes('x'))
      expect([server.fatal, codes(server)]).toEqual([[], []])
    },
  )

  test('a server can be stopped while its disk is full', async () => {
    const store = new TroubledStore()
    const server = await AServer.alone({ store })
    store.before = () => Promise.reject(withShortage(new Error('full'), 'disk-full'))
    server.raft.propose(Buffer.from('x')).catch(() => {})
    await server.pass(100)
    await server.raft.stop()
    expect(server.fatal).toEqual([])
  })

  test('a slow disk is reported until it has been fast for a while', async () => {
    const store = new TroubledStore()
    const server = await AServer.alone({ store })
    store.before = delay(server, 200)
    await write(server, 'a', 'b', 'c', 'd')
    expect(server.raft.conditions()).toMatchObject([{ message: expect.stringContaining('take 200 ms') }])
    await server.pass(30_000)
    expect(codes(server)).toEqual([])
  })

  test('a server is elected although a sync takes longer than an election timeout', async () => {
    const store = new TroubledStore()
    const server = await AServer.start({ store })
    store.before = delay(server, 1_200)
    await server.raft.bootstrap(servers('a'))
    await server.within(5_000, () => server.raft.status().ready)
    expect(server.raft.status().term).toBe(2)
  })

  test('a server whose disk stands still promises no vote, and accepts no snapshot', async () => {
    const store = new TroubledStore()
    const server = await AServer.start({ store })
    store.before = delay(server, 60_000)
    await server.raft.bootstrap(servers('a', 'b', 'c'))
    await server.pass(4_000)
    server.receive('b', vote(9, { pre: true, lastIndex: 1, lastTerm: 1 }))
    await server.pass(1)
    expect(server.sent.at(-1)?.message).toMatchObject({ kind: 'vote-reply', granted: false })
    const meta = { index: 9, term: 1, configuration: servers('a', 'b', 'c'), configurationIndex: 1 }
    await expect(server.install(meta, 'x')).rejects.toThrow('has not completed')
  })

  test('a follower whose disk stands still forgets a silent leader, and requests no votes', async () => {
    const store = new TroubledStore()
    const server = await AServer.start({ store })
    server.receive('b', append(1, { entries: [configurationEntry(1, 1, 'a b c')] }))
    await server.pass(10)
    store.before = delay(server, 60_000)
    for (let beat = 0; beat < 40; beat++) {
      server.receive('b', append(1, { prevIndex: 1, prevTerm: 1, entries: [entry(2, 1)] }))
      await server.pass(100)
    }
    await server.pass(2_000)
    expect(server.sent.filter(({ message }) => message.kind === 'vote')).toEqual([])
    expect(server.raft.whyNoLeader()).toContain('has not completed')
  })

  test('a leader whose followers answer but store nothing refuses writes until they do', async () => {
    const server = await AServer.alone()
    const { term } = server.raft.status()
    const waiting = server.raft
      .changeConfiguration(servers('a', 'b'))
      .catch(({ code }: { code: string }) => code)
    for (let beat = 0; beat < 60; beat++) {
      server.receive('b', { kind: 'heartbeat-reply', term, round: 1 })
      await server.pass(100)
    }
    expect([await waiting, codes(server)]).toEqual(['raft.outcome-unknown', ['majority-stalled']])
    await expect(server.raft.propose(Buffer.from('x'))).rejects.toThrow('has stored no write for 5 s')
    server.receive('b', { kind: 'append-reply', term, ok: true, matchIndex: 3, hintIndex: 0 })
    await server.pass(100)
    expect(codes(server)).toEqual([])
  })

  test('on a nearly full disk, the log shrinks without waiting for it to grow', async () => {
    const snapshots = new TroubledSnapshots()
    const server = await AServer.alone({ snapshots })
    await write(server, 'a', 'b')
    snapshots.isNearlyFull = true
    await server.pass(10_000)
    expect(await server.store.open()).toMatchObject({ firstIndex: 5, lastIndex: 4 })
  })
})

describe('damage in a running server', () => {
  const letters = 'abcdefghijklmnopqrst'.split('')

  /** Adds the empty non-voter b, which needs entries that have left memory. */
  async function addPeer(server: AServer): Promise<void> {
    const b = { id: 'b', address: 'b:8300', voter: false }
    void server.raft.changeConfiguration({ servers: [...servers('a').servers, b] })
    await server.pass(1)
    const { term, lastIndex } = server.raft.status()
    server.receive('b', { kind: 'append-reply', term, ok: false, matchIndex: lastIndex - 1, hintIndex: 0 })
    await server.pass(1)
  }

  test('a peer that needs a damaged entry gets a snapshot of the state instead', async () => {
    const store = new TroubledStore()
    const server = await AServer.alone({ store }, { core: { memoryEntriesMax: 2 } })
    await write(server, ...letters)
    store.rottenIndex = 5
    await addPeer(server)
    await server.within(1_000, () => server.transfers.length > 0)
    expect(server.transfers[0]?.sent.snapshot.index).toBe(server.raft.status().applied)
    expect([server.fatal, codes(server)]).toEqual([[], []])
  })

  test('entries that cannot be read for lack of descriptors are sent later', async () => {
    const store = new TroubledStore()
    const server = await AServer.alone({ store }, { core: { memoryEntriesMax: 2 } })
    await write(server, ...letters)
    store.readError = withShortage(new Error('EMFILE'), 'out-of-files')
    await addPeer(server)
    store.readError = undefined
    const isFromStart = (message: Message): boolean => message.kind === 'append' && message.prevIndex === 0
    await server.within(1_000, () => server.sent.some(({ message }) => isFromStart(message)))
    expect([server.fatal, server.transfers]).toEqual([[], []])
  })

  test('a verification that cannot read the log does not stop the server', async () => {
    const store = new TroubledStore()
    const server = await AServer.alone({ store }, { snapshots: { verifyEveryMs: 1_000 } })
    store.readError = new Error('permission denied')
    await server.pass(3_000)
    await write(server, 'a')
    expect([server.fatal, codes(server)]).toEqual([[], []])
  })

  test('the log and the snapshot are verified in the background, and replaced if they are damaged', async () => {
    const [store, snapshots] = [new TroubledStore(), new TroubledSnapshots()]
    const server = await AServer.alone({ store, snapshots }, { snapshots: { verifyEveryMs: 5_000 } })
    await write(server, 'a', 'b')
    store.rottenIndex = 3
    await server.pass(6_000)
    expect(await store.open()).toMatchObject({ firstIndex: 5 })
    snapshots.isRotten = true
    await server.pass(6_000)
    expect([snapshots.isRotten, codes(server)]).toEqual([false, []])
    expect(server.alarms).toEqual([
      expect.stringContaining('1.log'),
      expect.stringContaining('snapshot of index 4'),
    ])
  })
})

describe('a server that has lost the snapshot before its log', () => {
  async function damagedStore(): Promise<MemoryLogStore> {
    const store = new MemoryLogStore()
    const hard = { term: 2, votedFor: 'c' }
    await store.reset(7, 1, hard)
    const entries = [configurationEntry(8, 2, 'a b c'), entry(9, 2)]
    await store.persist({ hard, truncateFrom: undefined, entries, commit: 9 })
    return store
  }

  test('keeps its vote and the end of its log in mind, and is repaired by a leader', async () => {
    const store = await damagedStore()
    const server = await AServer.start({ store })
    expect((await store.open()).hard).toMatchObject({ term: 2, votedFor: 'c', loss: { index: 9, term: 2 } })
    expect([codes(server), await server.raft.bootstrap(servers('a'))]).toEqual([['repairing'], false])
    const entries = [configurationEntry(1, 1, 'a b c'), entry(2, 2)]
    server.receive('c', append(2, { entries, commit: 2 }))
    await server.pass(10)
    const confirm = async (): Promise<void> => {
      for (const { message } of server.sent.splice(0)) {
        if (message.kind === 'read-index')
          server.receive('c', { ...message, kind: 'read-index-reply', index: 2 })
      }
      await server.pass(10)
    }
    await confirm()
    expect(server.raft.isCaughtUp()).toBe(false)
    server.receive('c', { kind: 'heartbeat', term: 2, commit: 2, round: 1 })
    await server.pass(10)
    await confirm()
    expect([server.raft.isCaughtUp(), codes(server), (await store.open()).hard.loss]).toEqual([
      true,
      [],
      undefined,
    ])
  })

  test('leads with what is left if an operator says so', async () => {
    const server = await AServer.start({ store: await damagedStore() }, { configuration: servers('a') })
    await server.within(1_000, () => server.raft.status().ready)
    expect((await server.store.open()).hard.loss).toBeUndefined()
  })
})
