/**
 * Sends the changes of one pass, and retries a rejected change in each alternative form that the catalog may
 * accept.
 */
import { anonymousSecret } from '../../../../access/built-in.ts'
import { invariant } from '../../../../base/invariant.ts'
import type { CheckData } from '../../../../state/records.ts'
import { type CatalogChange, same } from './compare.ts'
import { asResults, resultsIn } from './denials.ts'
import type { HiddenResults } from './hidden-results.ts'
import type { PassOutcome } from './schedule.ts'
import { type Emit, isDenial, type KnownContents, type Refusal, type SentChange } from './types.ts'
import type { Unwritten } from './unwritten.ts'

/** Enough that a thousand services are registered within a second, although each write waits for disks. */
const requestsMax = 64

export interface Write {
  readonly wanted: SentChange
  /** The form that was sent last. */
  readonly sent: SentChange
  /** The first denial of an earlier form. */
  readonly denial?: Refusal | undefined
  /** `sent` has only the result of this check, which the agent cannot see in the catalog. */
  readonly hiddenCheck?: CheckData
}

interface BatchParts {
  readonly known: KnownContents
  /** Set after a partial read. */
  readonly hidden?: HiddenResults | undefined
  readonly unwritten?: Pick<Unwritten, 'noteSent' | 'noteAnswer'>
  readonly emit: Emit
  readonly ticket: string | undefined
  /** Called when the catalog has accepted the change or rejected it permanently. */
  readonly onDecided: (write: Write, refusal: Refusal | undefined) => void
}

/** Several changes are in flight at a time, so that servers can write them together. */
export class WriteBatch {
  readonly #parts: BatchParts
  readonly #changes: readonly SentChange[]
  /** By position in `#changes`. */
  readonly #inFlight = new Map<number, Write>()
  /** The refusals that call for another pass soon. Denials and the quota do not, because they would recur. */
  readonly #failures: Refusal[] = []
  #begun = 0

  constructor(parts: BatchParts, changes: readonly SentChange[]) {
    this.#parts = parts
    // Services need their node, and must not overtake a critical node check; see `#mustWait`.
    const isEarly = ({ change }: SentChange): boolean => change.kind === 'register-node' || failsNode(change)
    this.#changes = [...changes.filter(isEarly), ...changes.filter((each) => !isEarly(each))]
    this.#fill()
  }

  /** Undefined while requests are in flight. */
  get outcome(): PassOutcome | undefined {
    if (this.#inFlight.size > 0) return undefined
    // Only a change of a service or check shows that health reaches the catalog.
    const answers = this.#begun - this.#failures.length - (this.#hasNode ? 1 : 0)
    return { isAnswered: answers > 0 || this.#failures.length === 0, refusal: this.#failures[0] }
  }

  /** Whether a write has failed with this code. */
  hasFailed(code: Refusal['code']): boolean {
    return this.#failures.some((failure) => failure.code === code)
  }

  finish(id: number, result: Refusal | undefined): void {
    const { known, onDecided } = this.#parts
    const write = this.#inFlight.get(id)
    invariant(write, 'a write of the sync is answered once')
    // A removal that finds nothing has reached its goal.
    const isGone = result?.code === 'absent' && write.sent.change.kind.startsWith('deregister')
    if (result?.code !== 'failed')
      this.#parts.unwritten?.noteAnswer(write.sent.change, { isAccepted: !result || isGone })
    const refusal = isGone ? undefined : this.#noteHidden(write, result)
    const next = refusal && (nextForm(write, refusal, known) ?? this.#lastResort(write, refusal))
    if (next) return this.#send(id, next)
    this.#inFlight.delete(id)
    if (!refusal) onDecided(write, accept(write, known))
    // The first denial is about the token that the user gave, so it explains more than those of the
    // fallbacks.
    else if (isDenial(refusal)) onDecided(write, write.denial ?? refusal)
    else if (refusal.code === 'over-quota') onDecided(write, refusal)
    else this.#failures.push(refusal)
    // Nothing can be registered without the node.
    const hasNodeFailed = id === 0 && this.#hasNode && this.#failures.length > 0
    if (!hasNodeFailed) this.#fill()
  }

  /**
   * Returns the refusal that applies to the whole change. That stays denied, whether or not the catalog has
   * the hidden check.
   */
  #noteHidden({ hiddenCheck, denial }: Write, result: Refusal | undefined): Refusal | undefined {
    // Any other failure, such as a timeout, says nothing about the check, and is retried like any write.
    const isDecided = !result || isDenial(result) || result.code === 'absent'
    if (!hiddenCheck || !isDecided) return result
    this.#parts.hidden?.note(hiddenCheck, { isAccepted: !result })
    return denial
  }

  /**
   * For a change that was denied in every usual form. Node maintenance can still use the token of the
   * operator who asked for it. And the catalog may have checks that the agent cannot read, whose results it
   * then sends one by one, or a dead instance would stay healthy.
   */
  #lastResort({ wanted, sent, denial: first }: Write, refusal: Refusal): Write | undefined {
    if (!isDenial(refusal)) return undefined
    const { hidden, known } = this.#parts
    const denial = first ?? refusal
    if (sent.callerToken) return { wanted, sent: { change: sent.change, token: sent.callerToken }, denial }
    const hiddenCheck = hidden?.nextIn(wanted.change, known)
    return hiddenCheck && { wanted, sent: asResults([hiddenCheck]), denial, hiddenCheck }
  }

  get #hasNode(): boolean {
    return this.#changes[0]?.change.kind === 'register-node'
  }

  #fill(): void {
    // All writes of a pass carry the same ticket, so the leader would reject the rest too.
    if (this.hasFailed('void-ticket')) return
    // The node goes alone, because the others need it. A whole window of failures ends the pass, so that an
    // outage does not cost a request for each of thousands of services.
    const inFlightMax = this.#begun === 0 && this.#hasNode ? 1 : requestsMax
    while (this.#inFlight.size < inFlightMax && this.#failures.length < requestsMax) {
      const wanted = this.#changes[this.#begun]
      if (!wanted || this.#mustWait(wanted.change)) return
      this.#send(this.#begun++, { wanted, sent: wanted })
    }
  }

  /**
   * A host in maintenance that returns from a leave registers everything anew. Services that overtook the
   * maintenance check would get traffic until it arrives. Any answer ends the wait, because an agent without
   * a token must still register its services.
   */
  #mustWait(change: CatalogChange): boolean {
    if (change.kind !== 'register' || !change.service) return false
    return this.#inFlight.values().some(({ wanted }) => failsNode(wanted.change))
  }

  #send(id: number, write: Write): void {
    invariant(id === 0 || !this.#hasNode || !this.#inFlight.has(0), 'other writes wait for that of the node')
    this.#inFlight.set(id, write)
    this.#parts.unwritten?.noteSent(write.sent.change)
    this.#parts.emit({ kind: 'write', id, sent: write.sent, ticket: this.#parts.ticket })
  }
}

/** A critical node check, such as maintenance, takes all instances of the node out of service. */
const failsNode = (change: CatalogChange): boolean =>
  change.kind === 'register' &&
  change.checks.some(({ serviceId, status }) => serviceId === '' && status === 'critical')

/** What to send instead of a rejected write, if anything. */
function nextForm(write: Write, refusal: Refusal, known: KnownContents): Write | undefined {
  const { sent } = write
  const { change } = sent
  // Only services and checks have other forms, and bare results are the last of them.
  if (change.kind !== 'register' || sent.isResults) return undefined
  if (!isDenial(refusal)) return undefined
  const denial = write.denial ?? refusal
  const { formerToken, ...others } = sent
  // The agent's default token may have changed since the registration, or been lost in a restart.
  if (formerToken) return { ...write, sent: { ...others, token: formerToken }, denial }
  // The anonymous token has allowed a registration without a token, and may have more permissions than the
  // agent's token.
  if (refusal.code === 'forbidden' && sent.token === '')
    return { ...write, sent: { ...sent, token: anonymousSecret }, denial }
  // Tokens can expire while their services run, and health updates must continue.
  const results = resultsIn(change, known)
  return results && { wanted: write.wanted, sent: results, denial }
}

/** Adds an accepted change to `known`. Returns the denial of what it has left out. */
function accept({ wanted: { change }, sent, denial }: Write, known: KnownContents): Refusal | undefined {
  apply(sent.change, known)
  if (!sent.isResults || change.kind !== 'register') return undefined
  // Only results were accepted. If the change had nothing else, nothing remains denied.
  const isAll = !change.service && change.checks.every((check) => same(check, known.checks.get(check.id)))
  return isAll ? undefined : denial
}

function apply(change: CatalogChange, known: KnownContents): void {
  switch (change.kind) {
    case 'register-node':
      known.node = change.node
      return
    case 'register':
      if (change.service) known.services.set(change.service.id, change.service)
      for (const check of change.checks) known.checks.set(check.id, check)
      return
    case 'deregister-service':
      known.services.delete(change.id)
      for (const check of known.checks.values())
        // The catalog removes a service's checks with it.
        if (check.serviceId === change.id) known.checks.delete(check.id)
      return
    case 'deregister-check':
      known.checks.delete(change.id)
  }
}
