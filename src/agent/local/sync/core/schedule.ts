/**
 * When a *pass* of the sync is due: one round of comparing this node with the catalog and writing the
 * differences. Also when a pass reads the catalog first, sends check outputs, or backs off.
 */
import { exponentialBackoff } from '../../../../base/backoff.ts'
import { isDenial, type Refusal, type SyncInputs } from './types.ts'

const readEveryMs = 60_000
const retryMsMin = 250
const retryMsMax = 30_000
const retryDelayMs = exponentialBackoff({ min: retryMsMin, max: retryMsMax })
/**
 * How long a token may take to appear: the first one is created after the first election, and new ones must
 * reach every server.
 */
const lateTokenMs = 3_000
/**
 * After losing the same leader, agents spread their reconnects over this time, at most one per millisecond.
 */
const comebackMs = 500
/** Those with nothing to publish can wait, so a large pool compares about 200 nodes a second. */
const comparisonMs = 5
const smallClusterMax = 128

export interface PassOutcome {
  /** False: the cluster did not respond at all. */
  readonly isAnswered: boolean
  /** Why the pass must be retried soon. */
  readonly refusal: Refusal | undefined
}

/**
 * The first and last of a series of denied reads. Their count means little, since events also start passes.
 */
interface DeniedReads {
  readonly refusal: Refusal
  readonly fromMs: number
  readonly untilMs: number
}

export class Schedule {
  /** Number of passes in a row that must be retried. */
  failures = 0
  /** Number of passes in a row without any response. During that time changes wait for the next attempt. */
  unanswered = 0
  lastRefusal: Refusal | undefined
  readonly #inputs: SyncInputs
  /** After a failure, also the time of the next attempt, because it is unknown which changes took effect. */
  #readAtMs = 0
  /** When the attempt after `readSoon` is due if something changes meanwhile. */
  #urgentAtMs = Infinity
  #outputsAtMs = 0
  #denied: DeniedReads | undefined

  constructor(inputs: SyncInputs) {
    this.#inputs = inputs
  }

  /** Why the agent's token may not read the catalog. */
  get readDenial(): Refusal | undefined {
    return this.#denied?.refusal
  }

  /** Whether the denial has lasted too long to be explained by a token that has not propagated yet. */
  get isDenialLasting(): boolean {
    return this.#deniedMs >= lateTokenMs
  }

  start(nowMs: number): void {
    this.#readAtMs = nowMs
    this.#outputsAtMs = nowMs + this.#jittered(this.#inputs.outputsEveryMs)
  }

  nextPassAtMs(hasChanges: boolean): number {
    // During an outage, a pass for each change would defeat the backoff. Only after `readSoon`, which hints
    // at a new leader, may a change try early.
    if (this.unanswered > 0) return Math.min(this.#readAtMs, hasChanges ? this.#urgentAtMs : Infinity)
    if (hasChanges) return -Infinity
    // Without a delay for output, it is sent as a change.
    return Math.min(this.#readAtMs, this.#inputs.outputsEveryMs > 0 ? this.#outputsAtMs : Infinity)
  }

  readBy(atMs: number): void {
    this.#readAtMs = Math.min(this.#readAtMs, atMs)
  }

  /**
   * After an election, all agents get here at the same moment, so each picks a random time. One that
   * `canWait` has nothing to publish, and leaves the first moments to the others.
   */
  readSoon(nowMs: number, canWait: boolean): void {
    const agents = this.#inputs.clusterSize()
    const urgentMs = Math.min(agents, comebackMs * clusterScale(agents))
    const spreadMs = canWait ? Math.max(urgentMs, comparisonMs * (agents - smallClusterMax)) : urgentMs
    const share = this.#inputs.random.next()
    this.#urgentAtMs = Math.min(this.#urgentAtMs, nowMs + share * urgentMs)
    this.readBy(nowMs + share * spreadMs)
  }

  /** Whether a read is due. If so, the next one is planned. */
  takeRead(nowMs: number): boolean {
    if (nowMs < this.#readAtMs) return false
    this.#urgentAtMs = Infinity
    this.#readAtMs = nowMs + this.#jittered(readEveryMs * clusterScale(this.#inputs.clusterSize()))
    return true
  }

  /** Like `takeRead`, for check outputs. */
  takeOutputs(nowMs: number): boolean {
    if (nowMs < this.#outputsAtMs) return false
    this.#outputsAtMs = nowMs + this.#jittered(this.#inputs.outputsEveryMs)
    return true
  }

  /** Any outcome but a denial ends the series of denied reads. */
  noteRead(refusal: Refusal | undefined, nowMs: number): void {
    const fromMs = this.#denied?.fromMs ?? nowMs
    this.#denied = refusal && isDenial(refusal) ? { refusal, fromMs, untilMs: nowMs } : undefined
  }

  notePass({ isAnswered, refusal }: PassOutcome, nowMs: number): void {
    this.lastRefusal = refusal
    this.unanswered = isAnswered ? 0 : this.unanswered + 1
    this.failures = refusal ? this.failures + 1 : 0
    if (!refusal) return
    // An outage starts its own backoff, however long some change has been rejected before.
    const attempts = isAnswered ? this.failures : this.unanswered
    // Denials back off by time, not by count. The events of a new cluster start several passes before its
    // first token exists, and counting those would delay the node's registration by many seconds.
    const backOffMs = this.#denied ? retryMsMin + this.#deniedMs : retryDelayMs(attempts)
    this.readBy(nowMs + this.#jittered(Math.min(retryMsMax, backOffMs)))
  }

  get #deniedMs(): number {
    return this.#denied ? this.#denied.untilMs - this.#denied.fromMs : 0
  }

  #jittered(ms: number): number {
    return ms * (0.75 + this.#inputs.random.next() / 2)
  }
}

/**
 * 1 for up to 128 agents, then one more with every doubling, so that the load on the servers grows slowly.
 */
export function clusterScale(agents: number): number {
  return agents <= smallClusterMax ? 1 : Math.ceil(Math.log2(agents / smallClusterMax)) + 1
}
