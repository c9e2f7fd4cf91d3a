/** Runs on the leader: executes a stamped write unless an attempt with the same stamp has a log entry. See DESIGN.md. */
import { hash } from 'node:crypto'
import { failure, isFailure } from '../../base/failure.ts'
import { gates } from '../../base/format-level.ts'
import { TransientMap } from '../../base/transient-map.ts'
import { isInDoubt, replyOf, type ApiReply } from '../../ports/request.ts'
import { retryPolicyOf, type ClassifiedHandler, type ClassifiedRequest } from '../../ports/route.ts'
import type { Commit, Stamp, StampGuard } from '../../ports/stamp.ts'
import type { RaftServer } from '../../raft/index.ts'
import { stampKeyBytes, type StateReader } from '../../state/index.ts'
import type { Receipts } from './receipts.ts'

export interface StampParts {
  readonly raft: Pick<RaftServer, 'status' | 'readBarrier' | 'waitApplied'>
  readonly state: Pick<StateReader, 'formatLevel' | 'metadata'>
}

/** Undefined while the cluster accepts no stamps. */
export function commitOf({ raft, state }: StampParts): Commit | undefined {
  const cluster = stampedCluster(state)
  return cluster === undefined ? undefined : { cluster, position: raft.status().commit }
}

const stampedCluster = (state: StampParts['state']): string | undefined =>
  state.formatLevel >= gates.stamps ? state.metadata('cluster-id') : undefined

/** A receipt answers only the same endpoint and token, and the log does not reveal the ID that obtains it. */
const keyOf = ({ method, path, headers }: ClassifiedRequest, { id }: Stamp): string =>
  hash('sha256', `${id} ${method} ${path} ${headers['x-consul-token']}`, 'binary').slice(0, stampKeyBytes)

export class AtMostOnce {
  readonly #parts: StampParts
  readonly #receipts: Receipts
  readonly #next: ClassifiedHandler
  readonly #holdMs: number
  /** In this term, this server leads and has applied the entries of all earlier leaders. */
  #term = 0
  /** The stamped entries of that term that are not applied yet, by key. */
  #pending = new TransientMap<string, Promise<unknown>>()

  constructor(next: ClassifiedHandler, parts: StampParts & { readonly receipts: Receipts }, holdMs: number) {
    this.#parts = parts
    this.#receipts = parts.receipts
    this.#next = next
    this.#holdMs = holdMs
  }

  readonly handle: ClassifiedHandler = (request) =>
    request.stamp ? this.#handleStamped(request, request.stamp) : this.#next(request)

  async #handleStamped(request: ClassifiedRequest, stamp: Stamp): Promise<ApiReply> {
    // A later release may stamp more routes.
    if (retryPolicyOf(request) !== 'stamped') return replyOf(failure('raft.stamp-refused'))
    if (this.#parts.raft.status().term !== this.#term && !(await this.#enterTerm()))
      return replyOf(failure('raft.no-leader'))
    const key = keyOf(request, stamp)
    if (this.#isKnown(key)) return this.#replay(request, key)
    // A first attempt must leave room for its retries.
    const floor = stamp.isRetry ? this.#receipts.floor : this.#receipts.midpoint
    if (stamp.cluster !== stampedCluster(this.#parts.state) || stamp.position < floor)
      return replyOf(failure('raft.stamp-refused'))

    let appliedIndex: number | undefined
    const guard: StampGuard = {
      isRetry: stamp.isRetry,
      propose: async (append) => {
        // The handler tries again after a conflict. Its receipt already excludes all other attempts.
        if (appliedIndex !== undefined) return append()
        const applied = await this.#propose(stamp, key, append)
        appliedIndex = applied.index
        return applied
      },
    }
    const reply = await this.#next({ ...request, guard })
    if (appliedIndex !== undefined)
      return { ...reply, appliedIndex: reply.appliedIndex ?? appliedIndex, hasReceipt: true }
    // Another attempt may have overtaken this one while its handler waited.
    return this.#isKnown(key) && !isInDoubt(reply) ? this.#replay(request, key) : reply
  }

  /** An earlier attempt may be among the entries that a new leader has not applied yet. */
  async #enterTerm(): Promise<boolean> {
    const { raft } = this.#parts
    const { role, term, ready, applied, commit } = raft.status()
    if (role !== 'leader') return false
    try {
      if (!ready || applied < commit) await raft.readBarrier(this.#holdMs)
    } catch {
      return false
    }
    if (raft.status().term !== term) return false
    if (this.#term !== term) this.#pending = new TransientMap()
    this.#term = term
    return true
  }

  #isKnown(key: string): boolean {
    return this.#pending.has(key) || this.#receipts.find(key) !== undefined
  }

  /** Nothing may wait between these checks and the proposal. */
  #propose<T>({ position }: Stamp, key: string, append: (key: string) => Promise<T>): Promise<T> {
    const { raft } = this.#parts
    const { term, lastIndex } = raft.status()
    if (term !== this.#term) throw failure('raft.not-leader')
    if (position < this.#receipts.floor || position > lastIndex || this.#isKnown(key))
      throw failure('raft.stamp-refused')
    const [pending, proposal] = [this.#pending, append(key)]
    const forget = (): void => pending.delete(key)
    pending.set(key, proposal)
    proposal.then(forget, (error: unknown) => {
      // Raft has stopped waiting for the entry, which can still be committed.
      if (isFailure(error, 'raft.outcome-unknown'))
        raft.waitApplied(raft.status().lastIndex, Infinity).then(forget, () => {})
      else forget()
    })
    return proposal
  }

  /** Never runs the handler again: it would not find the record that it has deleted. */
  async #replay(request: ClassifiedRequest, key: string): Promise<ApiReply> {
    const failed = await this.#pending.get(key)?.then(() => undefined, replyOf)
    const receipt = this.#receipts.find(key)
    if (!receipt) return failed ?? replyOf(failure('raft.outcome-unknown'))
    const reply =
      'result' in receipt
        ? await this.#next({ ...request, receipt })
        : replyOf(failure('raft.outcome-unknown'))
    return { ...reply, appliedIndex: receipt.position, hasReceipt: true }
  }
}
