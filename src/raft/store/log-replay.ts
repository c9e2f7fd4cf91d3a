/** Reads the files of a log at the start, without changing them. */
import type { HardState } from '../core/types.ts'
import { unknownEntryType } from './log-errors.ts'
import type { LogFiles } from './log-files.ts'
import { LogOutline, type RecordOffset } from './log-outline.ts'
import {
  decodeRecord,
  endOfContent,
  frameAt,
  lastFrame,
  restAfter,
  type LogRecord,
  type Position,
} from './log-record.ts'

/** A write that was durable, and its file. The log cannot end before it. */
export interface Checkpoint {
  readonly write: number
  readonly file: number
  readonly size: number
}

export interface UsedFile {
  readonly size: number
  /** The end of the file's last complete write. */
  end: number
}

export interface Damage {
  readonly reason: string
  readonly file: number
}

/** What the files contain, up to the first damage. */
export class Replay {
  readonly outline = new LogOutline()
  /** The files with complete writes, oldest first. */
  readonly used = new Map<number, UsedFile>()
  /** Non-zero data after the last complete write of a file. */
  readonly rests: RecordOffset[] = []
  /** Number of the last complete write. */
  write = 0
  damage: Damage | undefined
  readonly #files: LogFiles

  private constructor(files: LogFiles) {
    this.#files = files
  }

  static async of(files: LogFiles, numbers: readonly number[], expected?: Checkpoint): Promise<Replay> {
    const replay = new Replay(files)
    for (const file of numbers) {
      const reason = await replay.#addFile(file, expected)
      replay.damage = reason === undefined ? undefined : { reason, file }
      if (replay.damage) return replay
    }
    if (expected && replay.write < expected.write) {
      const { file, write } = expected
      const what = numbers.includes(file) ? `ends with write ${replay.write} of ${write}` : 'is missing'
      replay.damage = { reason: `${files.nameOf(file)} ${what}`, file }
    }
    return replay
  }

  /** Returns what is wrong with the file. */
  async #addFile(file: number, expected: Checkpoint | undefined): Promise<string | undefined> {
    const name = this.#files.nameOf(file)
    const bytes = await this.#files.content(file)
    if (!bytes) return `${name} cannot be read`
    const [torn] = this.rests
    if (torn && frameAt(bytes, 0)?.number === this.write + 1) {
      return `${this.#files.nameOf(torn.file)} is damaged, because ${name} continues it`
    }
    const { end, intactTo, wrong } = this.#addWrites(file, bytes)
    if (end > 0) this.used.set(file, { size: bytes.length, end })
    const contentEnd = endOfContent(bytes, end)
    if (contentEnd > end) this.rests.push({ file, at: end, end: contentEnd })
    if (wrong) return wrong
    if (isCut(file, bytes, expected)) return `${name} has ${bytes.length} of its ${expected?.size} bytes`
    const rest = restAfter(bytes, intactTo, this.write + 1)
    return rest === 'damaged' ? `${name} is damaged at byte ${intactTo}` : undefined
  }

  /** Returns where the last complete write ends, and the last intact record. */
  #addWrites(file: number, bytes: Buffer): { end: number; intactTo: number; wrong?: string } {
    let end = 0
    let at = 0
    const parts: { readonly record: LogRecord; readonly place: RecordOffset }[] = []
    for (let frame = frameAt(bytes, at); frame; at = frame.end, frame = frameAt(bytes, at)) {
      if (this.write !== 0 && frame.number !== this.write + 1) {
        const wrong = `write ${frame.number} follows write ${this.write} in ${this.#files.nameOf(file)}`
        return { end, intactTo: at, wrong }
      }
      const record = decodeRecord(frame.body)
      if (!record) throw unknownEntryType(this.#files.logFolder)
      parts.push({ record, place: { file, at, end: frame.end } })
      if (!frame.isLast) continue
      for (const part of parts.splice(0)) {
        const wrong = this.outline.add(part.record, part.place)
        if (wrong) return { end, intactTo: at, wrong }
      }
      this.write = frame.number
      end = frame.end
    }
    return { end, intactTo: at }
  }
}

function isCut(file: number, bytes: Buffer, expected: Checkpoint | undefined): boolean {
  return file === expected?.file && bytes.length < expected.size
}

export interface LogEnd extends Position {
  readonly hard: HardState
}

/** The last entry, term and vote of a damaged log, taken from its last write if that is intact and certainly the last. */
export async function findEnd(
  files: LogFiles,
  expected: Checkpoint | undefined,
): Promise<LogEnd | undefined> {
  for (const file of (await files.numbers()).toReversed()) {
    const bytes = await files.content(file)
    if (!bytes || isCut(file, bytes, expected)) return undefined
    if (endOfContent(bytes, 0) === 0) continue
    const frame = lastFrame(bytes)
    if (!frame?.isLast || frame.number < (expected?.write ?? 0)) return undefined
    const record = decodeRecord(frame.body)
    if (!record) return undefined
    const { index, term } = record.entries.at(-1) ?? record.previous
    return { index, term, hard: record.hard }
  }
  return undefined
}
