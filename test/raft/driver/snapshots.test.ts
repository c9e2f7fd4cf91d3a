import { describe, expect, test } from 'vitest'
import type { FailureCode } from '../../../src/base/failure.ts'
import { EntryType, type Message, type SnapshotMeta } from '../../../src/raft/core/types.ts'
import type { Chunks } from '../../../src/raft/ports.ts'
import { MemorySnapshotStore } from '../../../src/raft/store/memory-snapshots.ts'
import { MemoryLogStore } from '../../../src/raft/store/memory-store.ts'
import { AServer, chunksOf, servers, type Stores } from './a-server.ts'

/** Settings with which a snapshot is due after every few commands. */
const often = { snapshots: { everyBytesMin: 300, retryMs: 1_000 } }

class FullDisk extends MemorySnapshotStore {
  isFull = true

  override write(
    ...write: Parameters<MemorySnapshotStore['write']>
  ): ReturnType<MemorySnapshotStore['write']> {
    return this.isFull ? Promise.reject(new Error('no space left on device')) : super.write(...write)
  }
}

/** All snapshots stored so far can be damaged. Later ones are intact. */
class DamagedDisk extends MemorySnapshotStore {
  isRotten = false
  writes = 0

  override async newest(): ReturnType<MemorySnapshotStore['newest']> {
    return this.isRotten ? undefined : super.newest()
  }

  override write(
    ...write: Parameters<MemorySnapshotStore['write']>
  ): ReturnType<MemorySnapshotStore['write']> {
    this.isRotten = false
    this.writes++
    return super.write(...write)
  }
}

class HungDisk extends MemoryLogStore {
  hangs = false

  override persist(write: Parameters<MemoryLogStore['persist']>[0]): Promise<void> {
    return this.hangs ? new Promise(() => {}) : super.persist(write)
  }
}

async function write(server: AServer, ...texts: readonly string[]): Promise<void> {
  const written = Promise.all(texts.map((text) => server.raft.propose(Buffer.from(text))))
  await server.pass(1)
  await written
}

const twenty = Array.from({ length: 20 }, (_, at) => `command ${at}`)

function metaOf(index: number, term: number): SnapshotMeta {
  return { index, term, configuration: servers('a', 'b', 'c'), configurationIndex: 1 }
}

test('with the default settings, the first snapshot follows 16 MiB of commands', async () => {
  const server = await AServer.alone()
  const mebibyte = 'x'.repeat(1 << 20)
  for (let count = 0; count < 15; count++) await write(server, mebibyte)
  expect(await server.snapshots.newest()).toBeUndefined()
  await write(server, mebibyte)
  await server.pass(1_000)
  expect(await server.snapshots.newest()).toBeDefined()
})

describe('under heavy load', () => {
  /** With its header, more than `everyBytesMin`. */
  const long = 'x'.repeat(250)
  const newestIndex = async (server: AServer): Promise<number> =>
    (await server.snapshots.newest())?.index ?? 0

  /** For each command, whether a snapshot followed it. */
  async function takenAfter(server: AServer, commands: number): Promise<boolean[]> {
    const taken: boolean[] = []
    while (taken.length < commands) {
      const before = await newestIndex(server)
      await write(server, long)
      taken.push((await newestIndex(server)) > before)
    }
    return taken
  }

  test('a snapshot follows whenever the log has grown enough', async () => {
    const server = await AServer.alone({}, often)
    expect(await takenAfter(server, 2)).toEqual([true, true])
  })
})

describe('a growing log', () => {
  test('is compacted up to the second newest snapshot', async () => {
    const server = await AServer.alone({}, often)
    const ends: number[] = [0]
    for (const text of twenty) {
      await write(server, text)
      const { index = 0 } = (await server.snapshots.newest()) ?? {}
      if (index > (ends.at(-1) as number)) ends.push(index)
      expect((await server.store.open()).firstIndex).toBe((ends.at(-2) ?? 0) + 1)
    }
    expect(ends.length).toBeGreaterThan(3)
  })

  test('gives the same state after a restart, together with its snapshot', async () => {
    const server = await AServer.alone({}, often)
    for (const text of twenty) await write(server, text)
    const again = await AServer.start(server, often)
    await again.until(() => again.raft.status().role === 'leader')
    await write(again, 'more')
    expect(again.applied).toEqual([...twenty, 'more'])
    expect(again.raft.status().configuration).toEqual(servers('a'))
  })

  test('grows while no snapshot can be written (pitfall 52), and is compacted once there is space again', async () => {
    const snapshots = new FullDisk()
    const server = await AServer.alone({ snapshots }, often)
    for (const text of twenty) {
      await write(server, text)
      await server.pass(2_000)
    }
    expect(server.fatal).toEqual([])
    expect(server.alarms).toEqual(['could not take a snapshot; the Raft log keeps growing'])
    expect((await server.store.open()).firstIndex).toBe(1)
    snapshots.isFull = false
    await server.pass(1_000)
    for (const text of twenty) await write(server, text)
    expect((await server.store.open()).firstIndex).toBeGreaterThan(20)
  })

  test('that starts after the newest snapshot is refused', async () => {
    const server = await AServer.alone({}, often)
    for (const text of twenty) await write(server, text)
    const damaged = { store: server.store, snapshots: new MemorySnapshotStore() }
    await expect(AServer.start(damaged)).rejects.toMatchObject({ code: 'raft.snapshot-missing' })
  })
})

describe('a snapshot from the leader', () => {
  test('replaces log and state', async () => {
    const server = await AServer.start()
    await server.raft.bootstrap(servers('a', 'b', 'c'))
    const installed = server.install(metaOf(9, 3), 'x', 'y')
    await server.pass(1)
    await installed
    expect(server.applied).toEqual(['x', 'y'])
    expect(server.raft.status()).toMatchObject({ applied: 9, commit: 9, lastIndex: 9, term: 3 })
    expect(await server.store.open()).toMatchObject({
      firstIndex: 10,
      lastIndex: 9,
      beforeTerm: 3,
      commit: 9,
    })
  })

  test('does not block its receiver during the transfer', async () => {
    const server = await AServer.start()
    await server.raft.bootstrap(servers('a', 'b', 'c'))
    const end = Promise.withResolvers<void>()
    const installed = server.installFrom(metaOf(9, 3), slowly(end.promise, 'x', 'y'))
    for (let round = 1; round <= 40; round++) {
      server.receive('b', { kind: 'heartbeat', term: 3, commit: 0, round })
      await server.pass(75)
    }
    const replies = server.sent.filter(({ message }) => message.kind === 'heartbeat-reply')
    expect(replies).toHaveLength(40)
    expect(server.raft.status()).toMatchObject({ term: 3, leader: 'b', applied: 0 })
    end.resolve()
    await server.pass(1)
    await installed
    expect(server.applied).toEqual(['x', 'y'])
  })

  test('that is older than the own state changes nothing (pitfall 25)', async () => {
    const server = await AServer.alone()
    await write(server, 'x', 'y')
    await server.install(metaOf(3, 2), 'x')
    expect(server.applied).toEqual(['x', 'y'])
    expect(await server.snapshots.newest()).toBeUndefined()
  })

  test('is kept if the log has the same entries only in memory, because its sender will never resend them', async () => {
    const store = new HungDisk()
    const server = await AServer.start({ store })
    await server.raft.bootstrap(servers('a', 'b', 'c'))
    await server.pass(1)
    store.hangs = true
    const [prevIndex, term] = [1, 3]
    const entries = [2, 3].map((index) => ({ index, term, type: EntryType.command, data: Buffer.from('x') }))
    server.receive('b', { kind: 'append', term, prevIndex, prevTerm: 1, commit: 3, entries })
    const installed = server.install(metaOf(3, term), 'x', 'x')
    await server.pass(1)
    await installed
    // The power fails before the log is written.
    store.hangs = false
    const again = await AServer.start(server)
    expect(again.raft.status()).toMatchObject({ applied: 3, lastIndex: 3, lastTerm: term })
    expect(again.applied).toEqual(['x', 'x'])
  })

  test('that is damaged changes nothing, and leaves no files', async () => {
    const server = await AServer.start()
    const installed = server.install(metaOf(9, 3), 'x', '')
    installed.catch(() => {})
    await server.pass(1)
    await expect(installed).rejects.toMatchObject({ code: 'snapshot.damaged' })
    expect(server.raft.status()).toMatchObject({ applied: 0, lastIndex: 0 })
    expect(await server.snapshots.newest()).toBeUndefined()
  })

  test('is used at the next start, even if the log was not updated yet (pitfall 45)', async () => {
    const server = await AServer.start()
    await server.raft.bootstrap(servers('a', 'b', 'c'))
    await server.pass(1)
    await server.snapshots.write({ ...metaOf(9, 3) }, chunksOf('x', 'y'))
    const again = await AServer.start(server)
    expect(again.applied).toEqual(['x', 'y'])
    expect(again.raft.status()).toMatchObject({ applied: 9, lastIndex: 9, lastTerm: 3, term: 3 })
    expect(again.raft.status().configuration).toEqual(servers('a', 'b', 'c'))
  })
})

describe('a peer that lacks entries which are no longer in the log', () => {
  const peer = { kind: 'append-reply', hintIndex: 0 } as const

  /** a leads a and (b). Its log is short, and the log of b is empty. */
  async function leader(stores?: Partial<Stores>): Promise<AServer> {
    const server = await AServer.alone(stores, { ...often, core: { memoryEntriesMax: 2 } })
    for (const text of twenty) await write(server, text)
    const [a] = servers('a').servers
    const b = { id: 'b', address: 'b:8300', voter: false }
    const added = server.raft.changeConfiguration({ servers: [a as typeof b, b] })
    await server.pass(1)
    await added
    const { term, lastIndex } = server.raft.status()
    server.receive('b', { ...peer, term, ok: false, matchIndex: lastIndex - 1 })
    await server.pass(1)
    return server
  }

  function appends(server: AServer): readonly Message[] {
    return server.sent.flatMap(({ message }) => (message.kind === 'append' ? [message] : []))
  }

  test('receives the newest snapshot, then the entries that follow it', async () => {
    const server = await leader()
    const newest = await server.snapshots.newest()
    expect(server.transfers.map(({ to, sent }) => [to, sent.snapshot])).toEqual([['b', newest]])
    server.transfers[0]?.resolve()
    await write(server, 'more')
    expect(appends(server).at(-1)).toMatchObject({ prevIndex: newest?.index, prevTerm: newest?.term })
  })

  test('finds the entries that follow its snapshot, however long the transfer takes (pitfall 51)', async () => {
    const server = await leader()
    const first = server.transfers[0]?.sent.snapshot.index as number
    for (const text of [...twenty, ...twenty]) await write(server, text)
    expect((await server.store.open()).firstIndex).toBeLessThanOrEqual(first + 1)
    server.transfers[0]?.resolve()
    await server.pass(1)
    expect(appends(server)).toContainEqual(expect.objectContaining({ prevIndex: first }))
    expect(server.transfers).toHaveLength(1)
  })

  test('is probed again after a pause if the snapshot did not arrive', async () => {
    const server = await leader()
    server.transfers[0]?.reject(new Error('no space left on device'))
    await server.pass(900)
    expect(server.transfers).toHaveLength(1)
    const before = appends(server).length
    await server.pass(200)
    expect(appends(server).length).toBeGreaterThan(before)
    const { term, lastIndex } = server.raft.status()
    server.receive('b', { ...peer, term, ok: false, matchIndex: lastIndex - 1 })
    await server.pass(1)
    expect(server.transfers).toHaveLength(2)
  })

  test('causes a new snapshot, and only one, if all are damaged', async () => {
    const snapshots = new DamagedDisk()
    const server = await leader({ snapshots })
    while ((await snapshots.newest())?.index !== server.raft.status().applied) await write(server, 'more')
    const { writes } = snapshots
    snapshots.isRotten = true
    server.transfers[0]?.reject(new Error('a checksum is wrong'))
    await server.pass(1_100)
    const { term, lastIndex } = server.raft.status()
    server.receive('b', { ...peer, term, ok: false, matchIndex: lastIndex - 1 })
    await server.pass(1_000)
    expect(snapshots.writes).toBe(writes + 1)
  })
})

test('a large command is split in the log and applied as one', async () => {
  const server = await AServer.alone({}, { core: { entryBytesMax: 10 } })
  const text = 'a command of more than forty characters, in all'
  await write(server, 'before', text, 'after')
  expect(server.applied).toEqual(['before', text, 'after'])
  expect(server.raft.status().lastIndex).toBe(2 + 1 + 5 + 1)
})

async function* slowly(end: Promise<void>, ...texts: readonly string[]): Chunks {
  yield* chunksOf(...texts)
  await end
}

describe('a restore by a user', () => {
  const codeOf = (promise: Promise<unknown>): Promise<FailureCode | undefined> =>
    promise.then(
      () => undefined,
      (error: { readonly code: FailureCode }) => error.code,
    )

  test('replaces everything written until then, but keeps the members', async () => {
    const server = await AServer.alone()
    await write(server, 'x')
    const end = Promise.withResolvers<void>()
    const restored = server.raft.restoreSnapshot(slowly(end.promise, 'p', 'q', 'r'))
    await write(server, 'written meanwhile')
    expect(server.applied).toEqual(['x', 'written meanwhile'])
    end.resolve()
    await server.pass(1)
    expect(await restored).toBe(server.raft.status().applied)
    await write(server, 'y')
    expect(server.applied).toEqual(['p', 'q', 'r', 'y'])
    expect(server.raft.status().configuration).toEqual(servers('a'))
  })

  test('changes nothing if the content is damaged or incomplete', async () => {
    const server = await AServer.alone()
    await write(server, 'x')
    const damaged = codeOf(server.raft.restoreSnapshot(chunksOf('p', '')))
    await server.pass(1)
    expect(await damaged).toBe('snapshot.damaged')
    const broken = slowly(Promise.reject(new Error('the client disconnected')), 'p')
    const given = expect(server.raft.restoreSnapshot(broken)).rejects.toThrow('disconnected')
    await server.pass(1)
    await given
    expect(server.applied).toEqual(['x'])
  })

  test('stops a server that cannot read what the leader could', async () => {
    const server = await AServer.alone()
    const { term, lastIndex } = server.raft.status()
    const steps = [Buffer.of(0), Buffer.from('\x01p\n\n'), Buffer.from('\x01q\n'), Buffer.of(2)]
    const entries = steps.map((data, at) => {
      return { index: lastIndex + 1 + at, term: term + 1, type: EntryType.restore, data }
    })
    const known = await server.store.read(1, 1_000)
    const append = {
      kind: 'append',
      term: term + 1,
      prevIndex: 0,
      prevTerm: 0,
      entries: [...known, ...entries],
    } as const
    // The leader may still find that it cannot read the content either, and abandon the restore.
    server.receive('b', { ...append, commit: lastIndex + 3 })
    await server.pass(1)
    expect([server.fatal, server.applied]).toEqual([[], []])
    server.receive('b', { kind: 'heartbeat', term: term + 1, commit: lastIndex + 4, round: 1 })
    await server.pass(1)
    expect(server.fatal.map(String)).toEqual([expect.stringMatching(/an empty command; update this server/)])
  })

  test('is refused while another one runs', async () => {
    const server = await AServer.alone()
    const [first, second] = [1, 2].map(() => codeOf(server.raft.restoreSnapshot(chunksOf('p'))))
    await server.pass(1)
    expect(await Promise.all([first, second])).toEqual([undefined, 'raft.restore-refused'])
  })

  test('delays snapshots only until it ends', async () => {
    const server = await AServer.alone({}, often)
    const end = Promise.withResolvers<void>()
    const restored = server.raft.restoreSnapshot(slowly(end.promise, 'p'))
    for (const text of twenty) await write(server, text)
    expect(await server.snapshots.newest()).toBeUndefined()
    end.resolve()
    await server.pass(1)
    expect(await server.snapshots.newest()).toMatchObject({ index: await restored })
  })
})
