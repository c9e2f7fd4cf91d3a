import { failure } from '../../base/failure.ts'
import type { CoreSettings, CoreStart, Entry, Loss } from '../core/types.ts'
import { laterLoss } from '../core/repair.ts'
import { isOnlyVoter } from '../core/membership.ts'
import type { StoredLog, StoredSnapshot } from '../ports.ts'
import type { RaftParts, RaftSettings, SnapshotSettings } from './types.ts'

const MiB = 1_048_576

/** Returns the timings for a multiplier, and limits that bound the memory used. */
export function coreSettings({
  multiplier,
  hostBytes = Infinity,
  core,
}: Pick<RaftSettings, 'multiplier' | 'hostBytes' | 'core'>): CoreSettings {
  return {
    heartbeatMs: 75 * multiplier,
    electionMinMs: 400 * multiplier,
    electionMaxMs: 800 * multiplier,
    earlyElectionMaxMs: 50 * multiplier,
    appendBytesMax: MiB,
    appendEntriesMax: 512,
    entryBytesMax: MiB / 2,
    inFlightMax: 8,
    uncommittedBytesMax: Math.min(64 * MiB, hostBytes / 8),
    memoryEntriesMax: 8_192,
    memoryBytesMax: Math.min(32 * MiB, hostBytes / 32),
    ...core,
  }
}

export function snapshotSettings({ multiplier, snapshots }: RaftSettings): SnapshotSettings {
  const times = { retryMs: 1_000 * multiplier, verifyEveryMs: 600_000 }
  return { everyBytesMin: 16 * MiB, chunkBytes: MiB / 4, ...times, ...snapshots }
}

/**
 * What a server finds on its disk: the newest snapshot, if there is one, and the log that continues from it.
 */
export interface StoredState {
  readonly stored: StoredLog
  readonly snapshot: StoredSnapshot | undefined
}

export async function openStores(parts: RaftParts, settings: RaftSettings): Promise<StoredState> {
  const { store, snapshots } = parts
  const stored = await store.open()
  const snapshot = await snapshots.newest()
  const { firstIndex, hard, commit } = stored
  const { index, term } = snapshot ?? { index: 0, term: 0 }
  if (index < firstIndex - 1) {
    const loss = await lossOfSnapshot({ stored, snapshot }, parts, settings)
    await store.reset(index, term, { ...hard, loss })
    return { stored: await store.open(), snapshot }
  }
  if (!snapshot || index <= commit) return { stored, snapshot }
  // The server crashed after the snapshot was durable but before the log was updated.
  if ((await store.term(index)) === term) return { stored: { ...stored, commit: index }, snapshot }
  await store.reset(index, term, term > hard.term ? { ...hard, term, votedFor: undefined } : hard)
  return { stored: await store.open(), snapshot }
}

/** The log is of no use without the snapshot that it continues, but it still shows which entries this server had. */
async function lossOfSnapshot(
  { stored, snapshot }: StoredState,
  { store }: RaftParts,
  { id, configuration: recovered }: RaftSettings,
): Promise<Loss> {
  const { firstIndex, lastIndex, hard, notes, configuration } = stored
  const missing = failure('raft.snapshot-missing', { firstIndex })
  const known = configuration.servers.length > 0 ? configuration : (snapshot?.configuration ?? configuration)
  if (!recovered && (notes?.isOnlyVoter ?? isOnlyVoter(known, id))) throw missing
  return laterLoss(hard.loss, {
    index: lastIndex,
    term: await store.term(lastIndex),
    reason: missing.message,
  })
}

export async function restoreState({ machine, snapshots }: RaftParts, from: StoredSnapshot): Promise<void> {
  const restore = machine.restore('snapshot')
  for await (const chunk of snapshots.read(from)) restore.add(chunk)
  restore.finish(from.index)
}

/**
 * Collects what the core needs from the log: all entries that are not committed, and the last committed one, which it
 * compares with the leader's.
 */
export async function coreStart(
  { stored, snapshot }: StoredState,
  { store, random }: RaftParts,
  settings: RaftSettings,
): Promise<CoreStart> {
  const { commit, firstIndex } = stored
  const beforeIndex = Math.max(commit, firstIndex) - 1
  const { term, votedFor } = stored.hard
  const tail: Entry[] = []
  while (beforeIndex + tail.length < stored.lastIndex) {
    tail.push(...(await store.read(beforeIndex + tail.length + 1, MiB)))
  }
  const inLog = [stored.configuration, stored.previousConfiguration].filter(
    ({ servers }) => servers.length > 0,
  )
  const settled = snapshot?.configuration ?? { servers: [] }
  const [configuration = settled, previousConfiguration = settled] = inLog
  return {
    id: settings.id,
    // An operator who sets the configuration accepts the loss of data.
    hard: settings.configuration ? { term, votedFor } : stored.hard,
    configuration: settings.configuration ?? configuration,
    previousConfiguration: settings.configuration ?? previousConfiguration,
    beforeIndex,
    beforeTerm: await store.term(beforeIndex),
    tail,
    commit,
    settings: coreSettings(settings),
    random,
  }
}
