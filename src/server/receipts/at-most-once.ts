/**
 * Runs on the leader, and executes each stamped write at most once.
 *
 * An agent that loses its server sends the write again, although the first attempt may be in the log. Or that
 * attempt is stuck at a paused follower, and arrives after the retry and after the caller's next write, which
 * it would undo. So all attempts carry one *stamp*: a random ID, and a log position from before the first of
 * them. Any entry of that write lies above this position.
 *
 * Every server keeps the result of each recent stamped entry, its *receipt*. The receipts are complete above
 * a position, the *floor*. So if a stamp is not below the floor, has no receipt and is not pending, the write
 * has not run. Below the floor nobody can tell, and it is refused. See DESIGN.md.
 */
import { receiptKeyOf } from '../../agent/link/index.ts'
import { failure, isFailure } from '../../base/failure.ts'
import { floorLevel } from '../../domain/format-level.ts'
import { TransientMap } from '../../base/transient-map.ts'
import { isInDoubt, replyOf, type ApiReply } from '../../ports/request.ts'
import { retryPolicyOf, type ClassifiedHandler, type ClassifiedRequest } from '../../ports/route.ts'
import type { Append, Commit, Stamp, StampGuard } from '../../ports/stamp.ts'
import type { RaftServer } from '../../raft/index.ts'
import type { StateReader } from '../../state/index.ts'
import type { Receipts } from './receipts.ts'

export interface StampParts {
  readonly raft: Pick<RaftServer, 'status' | 'readBarrier' | 'waitApplied'>
  readonly state: Pick<StateReader, 'formatLevel' | 'metadata'>
}

/** What agents make their stamps from. Undefined while the cluster accepts no stamps. */
export function commitOf({ raft, state }: StampParts): Commit | undefined {
  const cluster = stampedCluster(state)
  return cluster === undefined ? undefined : { cluster, position: raft.status().commit }
}

/** Below the floor, the log may have no place for stamps yet. */
const stampedCluster = (state: StampParts['state']): string | undefined =>
  state.formatLevel >= floorLevel ? state.metadata('cluster-id') : undefined

export class AtMostOnce {
  readonly #parts: StampParts
  readonly #receipts: Receipts
  readonly #next: ClassifiedHandler
  readonly #holdMs: number
  /** In this term, this server leads and has applied the entries of all earlier leaders. */
  #term = 0
  /** The stamped entries of that term that are not applied yet, by key. */
  #pending = new TransientMap<string, Promise<unknown>>()
  /** The stamps that withdraw other writes, while their own handlers run. */
  readonly #withdrawing = new Set<Stamp>()

  constructor(next: ClassifiedHandler, parts: StampParts & { readonly receipts: Receipts }, holdMs: number) {
    this.#parts = parts
    this.#receipts = parts.receipts
    this.#next = next
    this.#holdMs = holdMs
  }

  readonly handle: ClassifiedHandler = (request) =>
    request.stamp ? this.#handleStamped(request, request.stamp) : this.#next(request)

  async #handleStamped(request: ClassifiedRequest, stamp: Stamp): Promise<ApiReply> {
    // An agent of a later release may stamp a route that leaves no receipt here, so its retry would run
    // again.
    if (retryPolicyOf(request) !== 'stamped') return replyOf(failure('raft.stamp-refused'))
    const hasAllReceipts = this.#parts.raft.status().term === this.#term || (await this.#enterTerm())
    if (!hasAllReceipts) return replyOf(failure('raft.no-leader'))
    const key = receiptKeyOf(request, stamp)
    if (this.#isKnown(key)) return this.#replay(request, key)
    // A first attempt just above the floor could be lost, and its retry a moment later be refused, with an
    // unknown outcome. So it must be in the newer half. Refusing it is harmless: the agent renews the stamp.
    const floor = stamp.isRetry ? this.#receipts.floor : this.#receipts.midpoint
    // A position in the log of another cluster says nothing about this one.
    if (stamp.cluster !== stampedCluster(this.#parts.state) || stamp.position < floor)
      return replyOf(failure('raft.stamp-refused'))

    let appliedIndex: number | undefined
    // The handler proposes its command through this, so that the stamp is checked again at the last moment.
    const guard: StampGuard = {
      needsEntry: stamp.isRetry || stamp.withdrawn.length > 0,
      propose: async (append) => {
        // The handler tries again after a conflict. Its receipt already excludes all other attempts.
        if (appliedIndex !== undefined) return append()
        const applied = await this.#propose(stamp, key, append)
        appliedIndex = applied.index
        return applied
      },
    }
    const guarded = { ...request, guard }
    const reply = await (stamp.withdrawn.length > 0
      ? this.#afterWithdrawn(guarded, stamp)
      : this.#next(guarded))
    if (appliedIndex !== undefined)
      return { ...reply, appliedIndex: reply.appliedIndex ?? appliedIndex, hasReceipt: true }
    // This attempt has no receipt. Another may have overtaken it while its handler waited, and then that
    // result counts. But after a reply in doubt, the pending entry may be this attempt's own.
    return this.#isKnown(key) && !isInDoubt(reply) ? this.#replay(request, key) : reply
  }

  /**
   * A handler may decide by the state that it finds, for example that there is nothing to remove. So a
   * withdrawn write must be applied before it looks, or never.
   */
  async #afterWithdrawn(request: ClassifiedRequest, stamp: Stamp): Promise<ApiReply> {
    this.#withdrawing.add(stamp)
    try {
      await Promise.allSettled(stamp.withdrawn.flatMap((key) => this.#pending.get(key) ?? []))
      return await this.#next(request)
    } finally {
      this.#withdrawing.delete(stamp)
    }
  }

  #isBeingWithdrawn(key: string): boolean {
    return (
      this.#withdrawing.size > 0 && [...this.#withdrawing].some(({ withdrawn }) => withdrawn.includes(key))
    )
  }

  /**
   * The old leader may have committed the first attempt just before it failed. Until this server has applied
   * that entry, it has no receipt for it, and would execute the retry too. So a new leader first applies all
   * entries of earlier terms. Returns false if this server does not lead.
   */
  async #enterTerm(): Promise<boolean> {
    const { raft } = this.#parts
    const { role, term, ready, applied, commit } = raft.status()
    if (role !== 'leader') return false
    try {
      // Until a leader is `ready`, even its commit index may be behind.
      if (!ready || applied < commit) await raft.readBarrier(this.#holdMs)
    } catch {
      return false
    }
    // Another leader may have added entries during the wait.
    if (raft.status().term !== term) return false
    // Several attempts can wait here together. Only the first clears the map, or it would lose its entry to
    // the next.
    if (this.#term !== term) this.#pending = new TransientMap()
    this.#term = term
    return true
  }

  #isKnown(key: string): boolean {
    return this.#pending.has(key) || this.#receipts.find(key) !== undefined
  }

  /**
   * The handler may have waited since the first checks. Meanwhile, an election may have brought new entries,
   * another attempt may have run, and its receipt may even have been evicted. So the checks are repeated, and
   * nothing may wait between them and the proposal.
   */
  #propose<T>({ position, withdrawn }: Stamp, key: string, append: Append<T>): Promise<T> {
    const { raft } = this.#parts
    const { term, lastIndex } = raft.status()
    if (term !== this.#term) throw failure('raft.not-leader')
    // With a position beyond the log, the entry would lie below its own stamp. Its receipt could then be
    // evicted while the stamp is still accepted.
    const isCoveredByReceipts = position >= this.#receipts.floor && position <= lastIndex
    if (!isCoveredByReceipts || this.#isKnown(key) || this.#isBeingWithdrawn(key))
      throw failure('raft.stamp-refused')
    for (const other of withdrawn)
      if (!this.#isKnown(other)) void this.#keepPending(other, append(other, 'empty'))
    return this.#keepPending(key, append(key))
  }

  #keepPending<T>(key: string, proposal: Promise<T>): Promise<T> {
    const { raft } = this.#parts
    const pending = this.#pending
    const forget = (): void => pending.delete(key)
    pending.set(key, proposal)
    proposal.then(forget, (error: unknown) => {
      // Raft has stopped waiting for the entry, which can still be committed. A retry would add a second one,
      // so the key stays pending until the log is applied that far.
      if (isFailure(error, 'raft.outcome-unknown'))
        raft.waitApplied(raft.status().lastIndex, Infinity).then(forget, () => {})
      else forget()
    })
    return proposal
  }

  /**
   * Answers with the result of another attempt. Given a `receipt`, a route only builds its reply. Running the
   * write again would not do: a deletion, for example, would no longer find its record.
   */
  async #replay(request: ClassifiedRequest, key: string): Promise<ApiReply> {
    const failed = await this.#pending.get(key)?.then(() => undefined, replyOf)
    const receipt = this.#receipts.find(key)
    // The other attempt has failed, and this one shares its error. Or the receipt has just been evicted.
    if (!receipt) return failed ?? replyOf(failure('raft.outcome-unknown'))
    // A receipt without its result proves that the write ran, but not whether it succeeded.
    const reply =
      'result' in receipt
        ? await this.#next({ ...request, receipt })
        : replyOf(failure('raft.outcome-unknown'))
    return { ...reply, appliedIndex: receipt.position, hasReceipt: true }
  }
}
