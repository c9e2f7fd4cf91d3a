import { appendFile, readFile } from 'node:fs/promises'
import type { Logger } from '../../../base/logger.ts'
import type { CheckStatus } from '../../../state/records.ts'
import { readStatus } from '../../../consul-json/check.ts'
import { membersOf, text } from '../../../records/decode.ts'
import { replaceFile } from '../../../system/files/replace-file.ts'
import { fileWrites, writeRetryMs } from '../../../system/files/write-queue.ts'

/** The last result of a check. */
export interface CheckState {
  readonly id: string
  readonly status: CheckStatus
  readonly output: string
  /** Wall-clock time until which the status of a TTL check stays valid. */
  readonly ttlEndsAtMs: number | undefined
  /** The ID of the host boot during which the state was saved. */
  readonly bootId?: string | undefined
  /** The result is unconfirmed. Release 0.6.0 knows no mask, so the file has `critical` as the status, and the result beside it. */
  readonly isMasked?: boolean | undefined
}

/** The file is rewritten after growing by this much, and by a multiple of its minimum size. */
const growthBytesMin = 1024 * 1024
const growthFactor = 4
/** With more unwritten removals than this, the file is rewritten instead. */
const removedMax = 1_024

/**
 * The last result of every check, one line each, in an append-only file. The last line about a check counts; a line
 * with only an ID means that the check was removed. Changes during a write go into the next one. Survives a crash of
 * the process; a power failure may lose the newest lines.
 */
export class StateJournal {
  readonly #path: string
  readonly #log: Logger
  readonly #states = new Map<string, CheckState>()
  /** IDs whose line is not written yet. */
  #unwritten = new Set<string>()
  /** The batch that waits for the current one, and the last of the two. */
  #nextBatch: Promise<void> | undefined
  #lastBatch: Promise<void> = Promise.resolve()
  /** The file may lack lines or end with an incomplete one, so nothing can be appended. */
  #needsRewrite = true
  #growthBytes = 0
  #growthBytesMax = growthBytesMin
  #failing = false
  #retry: NodeJS.Timeout | undefined

  constructor(path: string, log: Logger) {
    this.#path = path
    this.#log = log
  }

  async load(): Promise<CheckState[]> {
    const lines = (await readIfThere(this.#path)).split('\n')
    // A process that was killed may leave an incomplete line at the end.
    const damaged = lines.slice(0, -1).filter((line) => !this.#take(line)).length
    if (damaged > 0) {
      this.#log.warn('some saved check results were damaged; those checks start from their initial status', {
        file: this.#path,
        lines: damaged,
      })
    }
    if (lines.length > 1 || lines[0]) await this.#writeBatch()
    return [...this.#states.values()]
  }

  /** `state` undefined: the check was removed. */
  write(id: string, state: CheckState | undefined): void {
    if (state) this.#states.set(id, state)
    else this.#states.delete(id)
    this.#unwritten.add(id)
    // Checks that come and go while the disk stalls would grow the set forever.
    if (this.#unwritten.size > this.#states.size + removedMax) this.#needRewrite()
    this.#schedule()
  }

  #needRewrite(): void {
    this.#unwritten.clear()
    this.#needsRewrite = true
  }

  #schedule(): void {
    clearTimeout(this.#retry)
    this.#nextBatch ??= this.#lastBatch.then(() => this.#writeBatch())
    this.#lastBatch = this.#nextBatch
  }

  /** Resolves when everything noted so far is written, or the write failed or stalls. */
  written(): Promise<void> {
    return fileWrites.unlessStalled(() => this.#lastBatch).catch(() => {})
  }

  /** Like `written`, after a last attempt if writing has failed. */
  async close(): Promise<void> {
    if (this.#failing) this.#schedule()
    await this.written()
    clearTimeout(this.#retry)
  }

  #take(line: string): boolean {
    const state = readLine(line)
    if (!state) return false
    if (typeof state === 'string') this.#states.delete(state)
    else this.#states.set(state.id, state)
    return true
  }

  async #writeBatch(): Promise<void> {
    const ids = this.#unwritten
    this.#unwritten = new Set()
    this.#nextBatch = undefined
    try {
      await fileWrites.run(this.#path, () => this.#append(ids))
      this.#failing = false
    } catch (error) {
      this.#needRewrite()
      this.#retry = setTimeout(() => this.#schedule(), writeRetryMs).unref()
      this.#logFailure(error)
    }
  }

  async #append(ids: ReadonlySet<string>): Promise<void> {
    if (this.#needsRewrite || this.#growthBytes > this.#growthBytesMax) return this.#rewrite()
    let lines = ''
    for (const id of ids) lines += lineOf(this.#states.get(id) ?? { id })
    await appendFile(this.#path, lines, { mode: 0o600 })
    this.#growthBytes += lines.length
  }

  async #rewrite(): Promise<void> {
    const lines = [...this.#states.values()].map(lineOf).join('')
    this.#needsRewrite = false
    await replaceFile(this.#path, lines)
    this.#growthBytes = 0
    this.#growthBytesMax = Math.max(growthBytesMin, growthFactor * lines.length)
  }

  #logFailure(error: unknown): void {
    if (this.#failing) return
    this.#failing = true
    this.#log.warn('could not save check results; a restart would restore old ones', {
      file: this.#path,
      error,
    })
  }
}

function lineOf(state: CheckState | { readonly id: string }): string {
  if (!('status' in state) || !state.isMasked) return `${JSON.stringify(state)}\n`
  const { isMasked: _, status, output, ...others } = state
  return `${JSON.stringify({ ...others, status: 'critical', output: '', masked: { status, output } })}\n`
}

/** A string is the ID of a removed check; undefined: damaged. */
function readLine(line: string): CheckState | string | undefined {
  let json: unknown
  try {
    json = JSON.parse(line)
  } catch {
    return undefined // Counted and reported by the caller.
  }
  const { id, ttlEndsAtMs, bootId, masked } = membersOf(json)
  const { status, output } = membersOf(masked ?? json)
  if (!text(id) || status === undefined) return text(id) || undefined
  return {
    id: text(id),
    status: readStatus(status),
    output: text(output),
    ttlEndsAtMs: typeof ttlEndsAtMs === 'number' ? ttlEndsAtMs : undefined,
    bootId: text(bootId) || undefined,
    ...(masked !== undefined && { isMasked: true }),
  }
}

async function readIfThere(path: string): Promise<string> {
  try {
    return await readFile(path, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return ''
    throw error
  }
}
