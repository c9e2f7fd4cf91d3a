/**
 * Persists the live members and the newest Lamport times across restarts. The file has serf's snapshot format: lines are appended, and
 * later lines about the same thing replace earlier ones.
 */
import { appendFile, mkdir, readFile, truncate } from 'node:fs/promises'
import { dirname } from 'node:path'
import { replaceFile } from '../../system/files/replace-file.ts'
import { fileWrites, writeRetryMs } from '../../system/files/write-queue.ts'
import { formatAddress } from '../../base/address.ts'
import type { Logger } from '../../base/logger.ts'
import type { Clocks } from '../core/serf.ts'
import type { MemberEvent } from '../ports.ts'

const compactBytesMin = 128 * 1_024
const lineBytesTypical = 128
/**
 * In pools up to this size, each join is synced. A server that has lost all members with the power finds nobody, and marks their nodes as
 * failed. One known member is enough, so large pools need not sync every disk at each join.
 */
const syncedMembersMax = 32
/** In larger pools, a member's line waits this long for others. In a storm, every agent would otherwise write for each host. */
const memberDelayMs = 500
/** How many of the latest joins a rewrite keeps for `readPastMembers`, even if those members are gone. */
const joinsKept = 32
const clockWords = { member: 'clock', event: 'event-clock', query: 'query-clock' } as const
const clockKinds = ['member', 'event', 'query'] as const
const leaveLine = 'leave\n'
const noClocks: Clocks = { member: 0, event: 0, query: 0 }

type Join = readonly [name: string, address: string]

interface Content {
  /** Oldest first. */
  readonly joins: readonly Join[]
  readonly alive: Map<string, string>
  readonly clocks: Clocks
}

export class KnownMembers {
  readonly #path: string
  readonly #log: Logger
  /** From name to `host:port`. */
  readonly #alive: Map<string, string>
  #joins: readonly Join[]
  #clocks: Clocks
  #pending = ''
  #writtenBytes: number
  #compactedBytes = 0
  #writing: Promise<void> | undefined
  /** The file lacks lines, or ends with an incomplete one. */
  #needsRewrite = false
  #isFailing = false
  #timer: NodeJS.Timeout | undefined
  #left = false

  private constructor(path: string, log: Logger, content: Content & { readonly bytes: number }) {
    this.#path = path
    this.#log = log
    this.#alive = content.alive
    this.#joins = content.joins.reduce(withJoin, [])
    this.#clocks = content.clocks
    this.#writtenBytes = content.bytes
  }

  /** A missing file counts as empty. Rejects if the file cannot be read. */
  static async open(
    path: string,
    { log, rejoinAfterLeave }: { log: Logger; rejoinAfterLeave: boolean },
  ): Promise<KnownMembers> {
    await mkdir(dirname(path), { recursive: true })
    const found = await readFile(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return Buffer.alloc(0)
      throw error
    })
    const bytes = found.lastIndexOf('\n') + 1
    // A crash cut off the last line. Remove it, so that the next one starts correctly.
    if (bytes < found.length) await truncate(path, bytes)
    const text = found.toString('utf8', 0, bytes)
    return new KnownMembers(path, log, { ...replay(text, rejoinAfterLeave), bytes })
  }

  /** Name and `host:port` of each member. */
  list(): readonly (readonly [string, string])[] {
    return [...this.#alive]
  }

  /** The newest Lamport times seen. */
  get clocks(): Clocks {
    return this.#clocks
  }

  recordClocks(clocks: Clocks): void {
    if (this.#left) return
    const moved = clockKinds.filter((kind) => clocks[kind] > this.#clocks[kind])
    if (moved.length === 0) return
    this.#clocks = clocks
    const lines = moved.map((kind) => clockLine(clocks, kind)).join('')
    // The other two clocks keep a restarted agent from handling an event or a query twice.
    if (moved.every((kind) => kind === 'member')) this.#appendSoon(lines)
    else this.#append(lines)
  }

  record({ kind, member }: MemberEvent): void {
    const { name } = member
    if (this.#left || /[\r\n]/.test(name)) return
    const address = formatAddress(member)
    // A member that restarted at another address may never have failed.
    if (kind === 'join' || (kind === 'update' && this.#alive.get(name) !== address)) {
      this.#alive.set(name, address)
      this.#joins = withJoin(this.#joins, [name, address])
      this.#appendSoon(`alive: ${name} ${address}\n`)
    } else if (kind === 'leave' || kind === 'failed') {
      this.#alive.delete(name)
      this.#appendSoon(`not-alive: ${name}\n`)
    }
  }

  /** Records a deliberate leave. Unless configured otherwise, the next start then joins nobody. */
  recordLeave(): void {
    this.#left = true
    this.#append(leaveLine)
  }

  /** Resolves when everything is written, or the disk fails or stalls. */
  async close(): Promise<void> {
    if (this.#needsRewrite || this.#timer) this.#append('')
    await fileWrites.unlessStalled(async () => this.#writing).catch(() => {})
    clearTimeout(this.#timer)
  }

  #appendSoon(line: string): void {
    if (this.#alive.size <= syncedMembersMax) return this.#append(line)
    this.#pending += line
    this.#timer ??= setTimeout(() => this.#append(''), memberDelayMs).unref()
  }

  #append(line: string): void {
    this.#pending += line
    const bytesMax = Math.max(
      compactBytesMin,
      2 * lineBytesTypical * this.#alive.size,
      2 * this.#compactedBytes,
    )
    if (this.#writtenBytes + this.#pending.length > bytesMax) this.#needsRewrite = true
    if (this.#needsRewrite) this.#pending = ''
    clearTimeout(this.#timer)
    this.#timer = undefined
    this.#writing ??= this.#write()
  }

  async #write(): Promise<void> {
    try {
      do
        await fileWrites.run(this.#path, () => (this.#needsRewrite ? this.#compact() : this.#appendPending()))
      while (this.#pending !== '' || this.#needsRewrite)
      this.#isFailing = false
    } catch (error) {
      const effect = 'after a restart, this agent may need -join or -retry-join to find them'
      const fields = { file: this.#path, error: String(error) }
      if (!this.#isFailing) this.#log.warn(`could not save the known members; ${effect}`, fields)
      this.#isFailing = true
      this.#needsRewrite = true
      this.#timer ??= setTimeout(() => this.#append(''), writeRetryMs).unref()
    }
    this.#writing = undefined
  }

  async #appendPending(): Promise<void> {
    const lines = this.#pending
    this.#pending = ''
    this.#writtenBytes += lines.length
    const flush = this.#alive.size <= syncedMembersMax && /^alive: /m.test(lines)
    await appendFile(this.#path, lines, { flush })
  }

  async #compact(): Promise<void> {
    const gone = this.#joins
      .filter(([name, address]) => this.#alive.get(name) !== address)
      .map(([name, address]) => `alive: ${name} ${address}\nnot-alive: ${name}\n`)
    const members = this.list().map(([name, address]) => `alive: ${name} ${address}\n`)
    const clocks = clockKinds.map((kind) => clockLine(this.#clocks, kind))
    const text = [...gone, ...members, ...clocks, ...(this.#left ? [leaveLine] : [])].join('')
    this.#pending = ''
    this.#needsRewrite = false
    this.#writtenBytes = this.#compactedBytes = text.length
    await replaceFile(this.#path, text, 0o666)
  }
}

/** Name and `host:port` of each member that a start would contact. Changes nothing, and rejects if the file cannot be read. */
export async function readKnownMembers(
  path: string,
  rejoinAfterLeave: boolean,
): Promise<ReadonlyMap<string, string>> {
  return replay(await readFile(path, 'utf8'), rejoinAfterLeave).alive
}

/** Like `readKnownMembers`, but with members that have failed or left, and with their earlier addresses. */
export async function readPastMembers(path: string): Promise<readonly Join[]> {
  return replay(await readFile(path, 'utf8'), true).joins
}

function withJoin(joins: readonly Join[], join: Join): readonly Join[] {
  const others = joins.filter(([name, address]) => name !== join[0] || address !== join[1])
  return [...others, join].slice(-joinsKept)
}

function clockLine(clocks: Clocks, kind: keyof Clocks): string {
  return `${clockWords[kind]}: ${clocks[kind]}\n`
}

/** Unknown lines are ignored. */
function replay(text: string, rejoinAfterLeave: boolean): Content {
  const alive = new Map<string, string>()
  const joins: Join[] = []
  let clocks = noClocks
  for (const line of text.split('\n')) {
    const joined = /^alive: (.+) (\S+:\d+)$/.exec(line)
    const clock = clockKinds.find((kind) => line.startsWith(`${clockWords[kind]}: `))
    if (joined) {
      const [, name = '', address = ''] = joined
      alive.set(name, address)
      joins.push([name, address])
    } else if (line.startsWith('not-alive: ')) alive.delete(line.slice('not-alive: '.length))
    else if (clock) clocks = { ...clocks, [clock]: Number(/\d{1,15}$/.exec(line)?.[0] ?? 0) }
    else if (line === 'leave' && !rejoinAfterLeave) {
      alive.clear()
      clocks = noClocks
    }
  }
  return { alive, joins, clocks }
}
