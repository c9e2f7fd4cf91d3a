/**
 * What a server must still know when its log is damaged: term, vote, how far the log reached, and whether it is under
 * repair. The file has a fixed size and stays open, so it can be written on a full disk and without free descriptors.
 *
 * It holds three copies of one record, each in a block of its own. Durable changes write all of them. The frequent
 * checkpoints write only the third, without a sync, and so never endanger the others.
 */
import { constants } from 'node:fs'
import { open, readFile, type FileHandle } from 'node:fs/promises'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { crc32 } from 'node:zlib'
import { syncFolder } from '../../system/files/replace-file.ts'
import type { HardState, ServerId } from '../core/types.ts'
import type { LogNotes } from '../ports.ts'
import { manifestIn } from './leveldb/journal.ts'
import type { Checkpoint } from './log-replay.ts'

const fileName = 'metadata'
const blockBytes = 4_096
const durableCopies = 2
const checkpointEveryMs = 20

export interface Facts {
  readonly node: ServerId
  readonly format: number
  /** LevelDB begins a new manifest whenever it is opened. Another name reveals that an older release has used the log. */
  readonly manifest: string | undefined
  readonly hard: HardState
  readonly notes?: LogNotes | undefined
  readonly checkpoint?: Checkpoint | undefined
  /** This node may have forgotten a vote, and must not take part again. */
  readonly isRetired?: boolean
}

interface Copy extends Facts {
  readonly sequence: number
}

export class Metadata {
  readonly #folder: string
  #facts: Facts | undefined
  #sequence = 0
  #isCurrent = false
  #file: FileHandle | undefined
  #last: Promise<unknown> = Promise.resolve()
  #checkpoint: Checkpoint | undefined
  #timer: NodeJS.Timeout | undefined
  #advancedAtMs = Number.NEGATIVE_INFINITY

  constructor(folder: string) {
    this.#folder = folder
  }

  /** Undefined if the file is missing or damaged. */
  get facts(): Facts | undefined {
    return this.#facts
  }

  /** False if the log may have changed without this file. Term and checkpoint are then only lower limits. */
  get isCurrent(): boolean {
    return this.#isCurrent
  }

  /** Call this before LevelDB is opened. */
  async load(): Promise<void> {
    const copies = await this.#copies()
    const [newest] = copies.filter((copy) => copy !== undefined).toSorted((a, b) => b.sequence - a.sequence)
    if (!newest) return
    const { sequence, ...facts } = newest
    this.#sequence = sequence
    this.#facts = facts
    this.#checkpoint = facts.checkpoint
    const isDurable = copies.slice(0, durableCopies).some((copy) => copy !== undefined)
    this.#isCurrent = isDurable && facts.manifest === (await manifestIn(this.#folder))
  }

  /** The file belongs to an earlier log in this directory. */
  forget(): void {
    this.#facts = this.#checkpoint = undefined
    this.#isCurrent = false
  }

  /** Resolves once the change is durable. The first one must be complete. */
  save(change: Partial<Facts>): Promise<void> {
    const { checkpoint, ...rest } = change
    if ('checkpoint' in change) this.#checkpoint = checkpoint
    return this.#inTurn(async () => {
      const facts = { ...this.#facts, checkpoint: this.#checkpoint, ...rest } as Facts
      if (!this.#file || !isDeepStrictEqual(facts, this.#facts)) await this.#write(facts)
    })
  }

  /**
   * Writes the checkpoint soon, and after a pause at once, which saves a quiet server a wake-up. It survives a process
   * crash, and a power loss once the system has flushed it.
   */
  advance(checkpoint: Checkpoint): void {
    const nowMs = performance.now()
    const isLone = nowMs - this.#advancedAtMs >= checkpointEveryMs
    this.#advancedAtMs = nowMs
    this.#checkpoint = checkpoint
    if (isLone) void this.#writeCheckpoint()
    else this.#timer ??= setTimeout(() => void this.#writeCheckpoint(), checkpointEveryMs).unref()
  }

  /** Writes the file again if it was damaged or removed while it is open. */
  restore(): Promise<void> {
    return this.#inTurn(async () => {
      const copies = await this.#copies()
      if (!this.#file || !this.#facts || !copies.includes(undefined)) return
      const old = this.#file
      this.#file = await this.#open()
      await old.close()
      await this.#write({ ...this.#facts, checkpoint: this.#checkpoint })
    })
  }

  async close(): Promise<void> {
    if (this.#timer) await this.#writeCheckpoint()
    await this.#inTurn(async () => {
      await this.#file?.close()
      this.#file = undefined
    })
  }

  #inTurn(run: () => Promise<void>): Promise<void> {
    const done = this.#last.then(run)
    this.#last = done.catch(() => {})
    return done
  }

  async #write(facts: Facts): Promise<void> {
    const file = (this.#file ??= await this.#open())
    const block = encode({ ...facts, sequence: ++this.#sequence })
    const bytes = Buffer.concat(Array<Buffer>(durableCopies + 1).fill(block))
    for (let at = 0; at < bytes.length;)
      at += (await file.write(bytes, at, bytes.length - at, at)).bytesWritten
    await file.datasync()
    this.#facts = facts
  }

  async #open(): Promise<FileHandle> {
    const file = await open(join(this.#folder, fileName), constants.O_RDWR | constants.O_CREAT, 0o640)
    await syncFolder(this.#folder).catch(async (error: unknown) => {
      await file.close()
      throw error
    })
    return file
  }

  /** A checkpoint that is not written only leaves an older one in force. */
  async #writeCheckpoint(): Promise<void> {
    clearTimeout(this.#timer)
    await this.#inTurn(async () => {
      this.#timer = undefined
      if (!this.#file || !this.#facts) return
      const block = encode({ ...this.#facts, checkpoint: this.#checkpoint, sequence: ++this.#sequence })
      await this.#file.write(block, 0, block.length, durableCopies * blockBytes)
    }).catch(() => {})
  }

  async #copies(): Promise<readonly (Copy | undefined)[]> {
    const bytes = await readFile(join(this.#folder, fileName)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT' || error.code === 'EIO') return Buffer.alloc(0)
      throw error
    })
    return Array.from({ length: durableCopies + 1 }, (_, at) =>
      decode(bytes.subarray(at * blockBytes, (at + 1) * blockBytes)),
    )
  }
}

/** The server whose log is in this folder. Undefined if that cannot be read; opening the log then reports why. */
export async function readLogOwner(folder: string): Promise<ServerId | undefined> {
  const metadata = new Metadata(folder)
  await metadata.load().catch(() => {})
  return metadata.facts?.node
}

/** A checksum, a length and JSON. Without a repair this fits into one sector, which a crash cannot tear. */
function encode(copy: Copy): Buffer {
  const block = Buffer.alloc(blockBytes)
  const length = block.write(JSON.stringify(copy), 8)
  block.writeUInt32BE(length, 4)
  block.writeUInt32BE(crc32(block.subarray(4, 8 + length)))
  return block
}

function decode(block: Buffer): Copy | undefined {
  if (block.length < blockBytes) return undefined
  const end = 8 + block.readUInt32BE(4)
  if (block.readUInt32BE() !== crc32(block.subarray(4, end))) return undefined
  try {
    return JSON.parse(block.toString('utf8', 8, end)) as Copy
  } catch {
    return undefined // a block of ones has a valid checksum
  }
}

/** Merges the hard state from the log and from this file. Either may lack the last change, which was then never announced. */
export function laterHardState(log: HardState, kept: HardState | undefined): HardState {
  const isLater = kept && (kept.term > log.term || (kept.term === log.term && log.votedFor === undefined))
  const { term, votedFor } = isLater ? kept : log
  return { term, votedFor, ...(kept?.loss && { loss: kept.loss }) }
}
