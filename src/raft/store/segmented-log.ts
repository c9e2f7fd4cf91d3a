import { invariant } from '../../base/invariant.ts'
import type { Entry, HardState, LogIndex, Term } from '../core/types.ts'
import type { LogStore, StoredLog } from '../ports.ts'
import { shortageOf, systemShortage } from '../store-errors.ts'
import { damaged, explainedForRetry } from './log-errors.ts'
import { LogFiles, writeDurably, type Preallocation, type LogFile } from './log-files.ts'
import { LogOutline, type RecordOffset } from './log-outline.ts'
import { decodeRecord, encodeWrite, frameAt, type LogRecord, type Position } from './log-record.ts'
import { Replay, type Checkpoint, type UsedFile } from './log-replay.ts'
import { blocksOf } from './record.ts'

/** Each file has twice the size of the one before, so that small clusters need little space. */
const defaultFileBytes = 1_048_576
const fileBytesMax = 16_777_216
/** The file size on a nearly full disk. */
const fileBytesMin = 65_536

/** More than the longest record. */
const verifiedBytes = 1_048_576

type Batch = Parameters<LogStore['persist']>[0]

/** The file after the current one, created in advance. */
interface Spare {
  readonly filling: Preallocation
  readonly file: Promise<LogFile>
}

/** Stores the log in segment files: format 2. */
export class SegmentedLog implements LogStore {
  readonly #folder: string
  readonly #files: LogFiles
  readonly #firstFileBytes: number
  #outline = new LogOutline()
  #used = new Map<number, UsedFile>()
  /** Receives the next write, at `#at`. */
  #current: LogFile | undefined
  #at = 0
  #spare: Spare | undefined
  /** The sequence number of the last write. */
  #number = 0
  /** The remains of a write that ran out of space. Only copy-on-write file systems run out of space within a preallocated file. */
  #leftover: RecordOffset | undefined
  /** The file that was current when damage was found. It gets no more writes, so that compaction can remove it too. */
  #damagedFile = 0
  /** Writes are made one after another. After one that failed permanently, all others fail. */
  #last: Promise<void> = Promise.resolve()

  constructor(folder: string, firstFileBytes = defaultFileBytes) {
    this.#folder = folder
    this.#firstFileBytes = firstFileBytes
    this.#files = new LogFiles(folder)
  }

  /** The last write. Undefined before the first. */
  get checkpoint(): Checkpoint | undefined {
    const current = this.#current
    if (!current || this.#at === 0) return undefined
    return { write: this.#number, file: current.number, size: current.size }
  }

  /** Begins an empty log. A crash may have left files of another attempt. */
  async create(): Promise<void> {
    await this.#files.removeAll()
    await this.open()
  }

  /** Also frees the disk space of a log that could not be completed. */
  async discard(): Promise<void> {
    await this.close()
    await this.#files.removeAll()
  }

  async isThere(): Promise<boolean> {
    return (await this.#files.numbers()).length > 0
  }

  /** False for the files of a log that was never used. */
  async hasWrites(): Promise<boolean> {
    const { used, damage } = await Replay.of(this.#files, await this.#files.numbers())
    return used.size > 0 || damage !== undefined
  }

  async open(expected?: Checkpoint): Promise<StoredLog> {
    if (this.#current) return this.#outline.stored()
    const replay = await Replay.of(this.#files, await this.#files.numbers(), expected)
    const wrong = replay.damage?.reason ?? replay.outline.check()
    if (wrong) throw this.#damaged(wrong)
    await this.#resume(replay)
    return this.#outline.stored()
  }

  /** Opens the files that a repair has left. The log then begins where they do. */
  async openRemains(): Promise<void> {
    const replay = await Replay.of(this.#files, await this.#files.numbers())
    if (replay.damage) throw this.#damaged(replay.damage.reason)
    await this.#resume(replay)
    await this.compact(replay.outline.firstStored - 1)
  }

  persist({ hard, truncateFrom, entries, commit }: Batch): Promise<void> {
    return this.#inTurn(() => {
      const { start, lastIndex } = this.#outline
      const [first] = entries
      let previous = this.#position(Math.min(lastIndex, (truncateFrom ?? Infinity) - 1))
      invariant(!first || first.index === previous.index + 1, 'the log has no gaps', { lastIndex })
      const records: LogRecord[] = []
      for (const block of entries.length > 0 ? blocksOf(entries) : [[]]) {
        records.push({ hard, commit, start, previous, entries: block })
        previous = block.at(-1) ?? previous
      }
      invariant(commit <= previous.index, 'committed entries are stored', { commit, lastIndex })
      return this.#write(records)
    })
  }

  async read(from: LogIndex, bytesMax: number): Promise<readonly Entry[]> {
    const found: Entry[] = []
    let bytes = 0
    for (let index = from; ;) {
      const place = this.#outline.blockOf(index)
      if (!place) return found
      const { file, at, end } = place.block
      const part = await this.#part(file, at, end)
      // The entries were compacted meanwhile.
      if (!part && !this.#outline.blockOf(index)) return found
      for (const entry of entriesIn(part)) {
        if (entry.index !== index || index >= place.next) continue
        bytes += entry.data.length
        if (found.length > 0 && bytes > bytesMax) return found
        found.push(entry)
        index += 1
      }
      if (index < place.next) throw this.#found(file, `entry ${index} cannot be read`)
    }
  }

  async *verify(): AsyncIterable<number> {
    for (const [file, { size, end }] of new Map(this.#used)) {
      for (let at = 0; at < end && this.#used.has(file);) {
        const intact = intactBytes(await this.#part(file, at, Math.min(end, at + verifiedBytes)))
        if (intact === 0 && this.#used.has(file)) throw this.#found(file, `it is damaged at byte ${at}`)
        at += intact
        yield intact
      }
      const isWhole = (await this.#part(file, size - 1, size))?.length === 1
      if (!isWhole && this.#used.has(file)) throw this.#found(file, `it has less than its ${size} bytes`)
    }
  }

  async term(index: LogIndex): Promise<Term> {
    return this.#outline.term(index)
  }

  compact(upTo: LogIndex): Promise<void> {
    return this.#inTurn(async () => {
      const { hard, commit, start, lastIndex } = this.#outline
      if (upTo <= start.index && !this.#used.has(this.#damagedFile)) return
      const [newStart, previous] = [this.#position(Math.max(upTo, start.index)), this.#position(lastIndex)]
      await this.#write([{ hard, commit, start: newStart, previous, entries: [] }])
      await this.#removeOld()
    })
  }

  reset(index: LogIndex, term: Term, hard: HardState): Promise<void> {
    return this.#inTurn(async () => {
      const start = { index, term }
      await this.#write([{ hard, commit: index, start, previous: start, entries: [] }])
      await this.#removeOld()
    })
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#last])
    const spare = await this.#spare?.file.catch(() => undefined)
    await Promise.all([this.#current?.handle.close(), spare?.handle.close()])
  }

  #inTurn(run: () => Promise<void>): Promise<void> {
    const done = this.#last.then(() =>
      run().catch((error: NodeJS.ErrnoException) => {
        throw error.errno === undefined && error.code === undefined
          ? error
          : explainedForRetry(this.#folder, error)
      }),
    )
    this.#last = done.catch((error: unknown) => {
      if (shortageOf(error) === undefined) throw error
    })
    // The caller gets the error.
    this.#last.catch(() => {})
    return done
  }

  #position(index: LogIndex): Position {
    return { index, term: this.#outline.term(index) }
  }

  async #write(records: readonly LogRecord[]): Promise<void> {
    const { bytes, ends } = encodeWrite(records, this.#number + 1)
    if (this.#leftover) await this.#files.clear(this.#leftover)
    this.#leftover = undefined
    const file = await this.#fileFor(bytes.length)
    const from = this.#at
    this.#leftover = { file: file.number, at: from, end: from + bytes.length }
    await writeDurably(file, bytes, from)
    this.#leftover = undefined
    this.#number += 1
    this.#at += bytes.length
    this.#used.set(file.number, { size: file.size, end: this.#at })
    for (const [place, record] of records.entries()) {
      const at = from + (ends[place - 1] ?? 0)
      const wrong = this.#outline.add(record, { file: file.number, at, end: from + (ends[place] as number) })
      invariant(wrong === undefined, 'the log continues where it ended', { wrong })
    }
    if (this.#at > file.size / 2) this.#spare ??= this.#prepare(file)
  }

  /** The current file, or the next one if the bytes do not fit. */
  async #fileFor(bytes: number): Promise<LogFile> {
    const current = this.#current
    invariant(current, 'a log is opened before it is used')
    if (this.#at + bytes <= current.size && current.number !== this.#damagedFile) return current
    const spare = this.#spare
    this.#spare = undefined
    if (spare) spare.filling.neededBytes = bytes
    let next = await spare?.file.catch((error: unknown) => {
      if (systemShortage(error) === undefined) throw error
      return undefined
    })
    if (!next || next.size < bytes) {
      await next?.handle.close()
      next = await this.#create(current.number + 1, { size: sizeAfter(current), neededBytes: bytes })
    }
    this.#current = next
    this.#at = 0
    await current.handle.close()
    return next
  }

  #prepare(current: LogFile): Spare {
    const filling = { size: sizeAfter(current) }
    const file = this.#create(current.number + 1, filling)
    // It is awaited when it is needed.
    file.catch(() => {})
    return { filling, file }
  }

  /** If the disk has no room for the usual size, a smaller file still uses what is left. */
  async #create(number: number, filling: Preallocation): Promise<LogFile> {
    for (; ; filling.size >>= 1) {
      try {
        return await this.#files.create(number, filling)
      } catch (error) {
        const smallest = Math.max(filling.neededBytes ?? 0, fileBytesMin)
        if (systemShortage(error) !== 'disk-full' || filling.size <= smallest) throw error
      }
    }
  }

  async #resume({ outline, used, rests, write }: Replay): Promise<void> {
    this.#outline = outline
    this.#used = used
    this.#number = write
    for (const rest of rests) await this.#files.clear(rest)
    const [number, last] = [...used].at(-1) ?? [(await this.#files.numbers())[0] ?? 1, undefined]
    this.#current = last
      ? await this.#files.open(number, last.size)
      : await this.#create(number, {
          size: this.#firstFileBytes,
          neededBytes: Math.min(this.#firstFileBytes, fileBytesMin),
        })
    this.#at = last?.end ?? 0
    // A killed process may have left its last write only in the page cache.
    await this.#current.handle.datasync()
  }

  async #removeOld(): Promise<void> {
    const { start } = this.#outline
    const needed = this.#outline.blockOf(start.index + 1)?.block.file ?? this.#current?.number ?? 0
    for (const number of this.#used.keys()) if (number < needed) this.#used.delete(number)
    for (const number of await this.#files.numbers()) if (number < needed) await this.#files.remove(number)
  }

  #part(file: number, at: number, end: number): Promise<Buffer | undefined> {
    return this.#files.part(file, at, end).catch((error: Error) => {
      throw explainedForRetry(this.#folder, error)
    })
  }

  /** For damage in a log that is open. */
  #found(file: number, what: string): Error {
    this.#damagedFile = this.#current?.number ?? file
    return this.#damaged(`${this.#files.pathOf(file)}: ${what}`)
  }

  #damaged(reason: string): Error {
    return damaged(this.#folder, reason)
  }
}

function sizeAfter({ size }: LogFile): number {
  return Math.min(2 * size, fileBytesMax)
}

/** Up to the first record that is not intact. */
function* entriesIn(bytes: Buffer = Buffer.alloc(0)): Generator<Entry> {
  for (let frame = frameAt(bytes, 0); frame; frame = frameAt(bytes, frame.end)) {
    yield* decodeRecord(frame.body)?.entries ?? []
  }
}

function intactBytes(bytes: Buffer = Buffer.alloc(0)): number {
  let end = 0
  for (let frame = frameAt(bytes, 0); frame; frame = frameAt(bytes, end)) end = frame.end
  return end
}
