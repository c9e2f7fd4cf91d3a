/** Quarantines damaged log files at startup, and records what the server may have lost with them. */
import { join } from 'node:path'
import type { Logger } from '../../base/logger.ts'
import { isOnlyVoter } from '../core/membership.ts'
import { laterLoss } from '../core/repair.ts'
import type { Configuration, ServerId } from '../core/types.ts'
import type { SnapshotStore } from '../ports.ts'
import { DamagedFiles } from './damaged-files.ts'
import { manifestIn } from './leveldb/journal.ts'
import { unusable } from './log-errors.ts'
import { LogFiles } from './log-files.ts'
import { findEnd, Replay, type LogEnd } from './log-replay.ts'
import { laterHardState, type Metadata } from './metadata.ts'

export interface RepairSettings {
  readonly log: Logger
  readonly snapshots: Pick<SnapshotStore, 'newest'>
  /** An operator has decided to continue with what is left, so no other server is needed. */
  readonly acceptsLoss: boolean
}

interface RepairParts {
  readonly folder: string
  readonly node: ServerId
  readonly metadata: Metadata
}

export class LogRepair {
  readonly #parts: RepairParts
  readonly #settings: RepairSettings
  readonly #files: LogFiles
  readonly #aside: DamagedFiles

  constructor(parts: RepairParts, settings: RepairSettings) {
    this.#parts = parts
    this.#settings = settings
    this.#files = new LogFiles(parts.folder)
    this.#aside = new DamagedFiles(parts.folder)
  }

  /** Leaves only intact files. `onLoss` runs after a loss was recorded, and before any file changes. */
  async salvage(reason: string, onLoss: () => Promise<void>): Promise<void> {
    const files = this.#files
    const expected = this.#parts.metadata.facts?.checkpoint
    const numbers = await files.numbers()
    const intact = await Replay.of(files, numbers, expected)
    const pathsOf = (chosen: readonly number[]): string[] => chosen.map((number) => files.pathOf(number))
    const covered = await this.#coveredBySnapshot(numbers, intact)
    if (covered) return this.setAside(pathsOf(covered), reason)
    const end = await findEnd(files, expected)
    await this.recordLoss(reason, end, intact.outline.stored().configuration)
    await onLoss()
    await this.setAside(pathsOf(numbers.filter((number) => !intact.used.has(number)).toReversed()), reason)
    for (const rest of intact.rests.filter(({ file }) => intact.used.has(file))) {
      await this.#aside.copy(files.pathOf(rest.file))
      await files.clear(rest)
    }
  }

  async setAside(paths: readonly string[], reason: string): Promise<void> {
    for (const path of paths) await this.#aside.move(path)
    const fields = { folder: this.#parts.folder, reason, aside: this.#aside.folder }
    this.#settings.log.error('set damaged files of the Raft log aside; check the disk', fields)
  }

  /** Throws if no other server can have the data. `end`: undefined if unknown. */
  async recordLoss(reason: string, end: LogEnd | undefined, inLog?: Configuration): Promise<void> {
    const { folder, node, metadata } = this.#parts
    if (!this.#settings.acceptsLoss && (await this.#isOnlyVoter(inLog))) {
      const remedy =
        'no other server has this data; restore the data directory from a backup, or accept the loss of the newest ' +
        `writes: put [{"id": "${node}", "address": "HOST:PORT"}] with this server's address into ` +
        `${join(folder, 'peers.json')}, and start it again`
      throw unusable(folder, reason, remedy)
    }
    const { facts, isCurrent } = metadata
    const hard = laterHardState(end?.hard ?? { term: 0, votedFor: undefined }, facts?.hard)
    const { index, term } = end ?? { index: Number.MAX_SAFE_INTEGER, term: hard.term }
    await metadata.save({
      node: facts?.node ?? node,
      format: 2,
      manifest: await manifestIn(folder),
      hard: {
        ...hard,
        loss: laterLoss(hard.loss, { index, term, reason: `${folder}: ${reason}`.slice(-1_000) }),
      },
      checkpoint: undefined,
      isRetired: facts?.isRetired === true || (!end && !isCurrent),
    })
  }

  /** The oldest files, if they hold all the damage and the snapshot makes them unnecessary. */
  async #coveredBySnapshot(
    numbers: readonly number[],
    first: Replay,
  ): Promise<readonly number[] | undefined> {
    const expected = this.#parts.metadata.facts?.checkpoint
    let [replay, from] = [first, 0]
    while (replay.damage) {
      // After a gap, the file that reveals it may be intact.
      const at = numbers.indexOf(replay.damage.file)
      if (at === -1 || from === numbers.length) return undefined
      from = Math.max(from + 1, at)
      replay = await Replay.of(this.#files, numbers.slice(from), expected)
    }
    if (replay.used.size === 0) return undefined
    const snapshot = await this.#settings.snapshots.newest()
    return replay.outline.firstStored <= (snapshot?.index ?? 0) + 1 ? numbers.slice(0, from) : undefined
  }

  async #isOnlyVoter(inLog: Configuration | undefined): Promise<boolean> {
    const { node, metadata } = this.#parts
    const noted = metadata.isCurrent ? metadata.facts?.notes?.isOnlyVoter : undefined
    if (noted !== undefined) return noted
    const known = inLog?.servers.length ? inLog : (await this.#settings.snapshots.newest())?.configuration
    return known !== undefined && isOnlyVoter(known, node)
  }
}
