/**
 * Budgets the file descriptors of this process. Connections are rejected when the remaining descriptors are needed for more important
 * ones, and the last are reserved for files: the Raft log, snapshots and registrations.
 */
import type { EventEmitter } from 'node:events'
import { readFileSync, readdirSync, statSync } from 'node:fs'
import { performance } from 'node:perf_hooks'
import { report } from 'node:process'
import { processLocal } from '../../base/process-local.ts'

/** The part of the reserve that each kind of socket must leave free. */
const reserveLeft = {
  http: 1,
  dns: 1,
  recursor: 1,
  /** A refused connection that stays open until its client has read the reason. */
  refusal: 3 / 4,
  gossip: 1 / 2,
  agent: 1 / 2,
  server: 1 / 4,
} as const

export type SocketKind = keyof typeof reserveLeft

/** This many sockets of each kind get the same priority as server connections, so that one kind cannot starve another. */
const guaranteed = 4
/** Counting takes time in proportion to the open descriptors, except on Linux 6.2 and later. */
const recountMs = 5_000
/** How long a refusal counts as a current shortage. */
const shortageMs = 10_000

export interface DescriptorSources {
  readonly nowMs: () => number
  /** `previous`: the last result, if any. */
  readonly count: (previous: DescriptorCount | undefined) => DescriptorCount
}

export interface DescriptorCount {
  readonly limit: number
  /** Undefined if the system does not report it. */
  readonly open: number | undefined
}

export interface Shortage {
  readonly limit: number
  /** Connections that were refused since the process started. */
  readonly refused: number
}

export class DescriptorBudget {
  readonly #sources: DescriptorSources
  readonly #byKind = new Map<SocketKind, number>()
  #sockets = 0
  /** Descriptors that did not pass `admit`: files, listeners, outgoing connections, checks. */
  #others = 0
  #count: DescriptorCount | undefined
  #countedAtMs = -Infinity
  #refusedAtMs = -Infinity
  #refused = 0

  constructor(sources: DescriptorSources) {
    this.#sources = sources
  }

  /** Counts the socket until it closes. Returns false if the caller must close it instead. */
  admit(socket: Pick<EventEmitter, 'once'>, kind: SocketKind): boolean {
    const isGuaranteed = kind !== 'refusal' && (this.#byKind.get(kind) ?? 0) < guaranteed
    if (!this.#hasRoom(isGuaranteed ? 'server' : kind)) {
      if (kind !== 'refusal') this.noteRefusal()
      return false
    }
    this.#add(kind, 1)
    socket.once('close', () => this.#add(kind, -1))
    return true
  }

  /** Records a connection that the operating system refused. */
  noteRefusal(): void {
    this.#refused += 1
    this.#refusedAtMs = this.#sources.nowMs()
  }

  /** Undefined if there are enough descriptors. */
  shortage(): Shortage | undefined {
    const isShort = !this.#hasRoom('http') || this.#sources.nowMs() < this.#refusedAtMs + shortageMs
    return isShort ? { limit: this.limit, refused: this.#refused } : undefined
  }

  /** Read again from time to time, because `prlimit` can raise it while the agent runs. */
  get limit(): number {
    const nowMs = this.#sources.nowMs()
    if (!this.#count || nowMs >= this.#countedAtMs + recountMs) {
      this.#countedAtMs = nowMs
      this.#count = this.#sources.count(this.#count)
      this.#others = Math.max(0, (this.#count.open ?? 0) - this.#sockets)
    }
    return this.#count.limit
  }

  /** The last count, which is a few seconds old at most. */
  get counted(): DescriptorCount {
    return { limit: this.limit, open: this.#count?.open }
  }

  #hasRoom(kind: SocketKind): boolean {
    const { limit } = this
    const reserve = Math.min(2_048, Math.max(limit / 8, Math.min(64, limit / 3)))
    return limit - this.#others - this.#sockets > reserve * reserveLeft[kind]
  }

  #add(kind: SocketKind, count: number): void {
    this.#sockets += count
    this.#byKind.set(kind, (this.#byKind.get(kind) ?? 0) + count)
  }
}

/** Whether this process or the whole system has no free descriptor. */
export function lacksDescriptor(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.some(lacksDescriptor)
  const code = (error as NodeJS.ErrnoException | undefined)?.code
  return code === 'EMFILE' || code === 'ENFILE'
}

/** For messages. */
export function shortageText(limit: number): string {
  return (
    `this agent uses nearly all of its ${limit} file descriptors and refuses new connections; ` +
    'close connections, or raise the limit (LimitNOFILE, ulimit -n)'
  )
}

function countOwn(previous: DescriptorCount | undefined): DescriptorCount {
  try {
    const limit = Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1])
    const open = statSync('/proc/self/fd').size || readdirSync('/proc/self/fd').length
    return { limit: limit || Infinity, open }
  } catch (error) {
    const limit = previous?.limit ?? reportedLimit()
    return { limit, open: lacksDescriptor(error) && limit < Infinity ? limit : undefined }
  }
}

/** For systems without `/proc`. Windows has no limit. */
function reportedLimit(): number {
  // Otherwise the report would look up the name of every peer.
  const facts = Object.assign(report, { excludeNetwork: true }).getReport()
  const { userLimits } = facts as { readonly userLimits?: { open_files?: { soft: number | string } } }
  return Number(userLimits?.open_files?.soft) || Infinity
}

/** The limit applies to the process, so all embedded agents share this budget. */
export const descriptors = processLocal(
  () => new DescriptorBudget({ nowMs: () => performance.now(), count: countOwn }),
)
