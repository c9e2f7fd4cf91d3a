import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../base/condition.ts'
import { failure } from '../../../base/failure.ts'
import { Listeners } from '../../../base/listeners.ts'
import type { Logger } from '../../../base/logger.ts'
import { type Random, shuffle } from '../../../base/random.ts'
import type { CheckData } from '../../../state/records.ts'
import { type CatalogChange, type NodeContents, compare, same, withoutServices } from './compare.ts'
import { type ChangeTokens, Denials, resultsIn, type SentChange, withTokens } from './denials.ts'
import { Endings } from './endings.ts'
import { reportForeign } from './foreign-changes.ts'
import type { KnownContents, NodeCatalog, Refusal } from './node-catalog.ts'
import { PortFallback } from './port-fallback.ts'

export interface AntiEntropyParts {
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly catalog: NodeCatalog
  readonly tokens: ChangeTokens
  /** Undefined if the agent saves nothing. */
  readonly endings?: Endings | undefined
  /** Number of agents that share the servers. The more there are, the less often each one reads the catalog. */
  readonly clusterSize: () => number
  /** How old the output of a check may be in the catalog. Output changes with every run, and few readers need it. */
  readonly outputsEveryMs: number
  /** What the catalog should contain. */
  readonly local: () => NodeContents
  /** The IDs of services that must not be sent as they are now. */
  readonly heldBack?: Pick<ReadonlySet<string>, 'has' | 'size'>
  /** The tags were changed in the catalog, and the service allows that. */
  readonly onTagsOverridden: (serviceId: string, tags: readonly string[]) => void
  /** The catalog has this check from an earlier process with the same node ID. Called before anything is sent. */
  readonly onEarlierResult: (check: CheckData) => void
}

/** For those who answer about this node while the catalog cannot. */
export interface CatalogSync {
  /** What the catalog should contain. */
  registrations(): NodeContents
  /** What it contained when the agent last read or changed it. Undefined before the first read. */
  published(): NodeContents | undefined
  /** Whether the last pass got no response at all. */
  isUnanswered(): boolean
  /** The same, unless the cluster has no leader, which concerns all agents alike. */
  isCutOff(): boolean
  /** Whether the catalog may show a wrong health for this node, because it refuses tokens. */
  conditions(): readonly Condition[]
  /** Notified after each local change. */
  readonly changes: Pick<Listeners, 'add'>
}

const readEveryMs = 60_000
const retryMsMin = 250
const retryMsMax = 30_000
/** A new leader is elected soon, so only an outage beyond this many attempts is worth a warning. */
const quietFailures = 4
/** The first token follows the first election, and a new one takes a moment to reach every server. */
const lateTokenMs = 3_000
/** After losing the same leader, agents reconnect spread over this time, at most one in a millisecond. */
const comebackMs = 500
/** Enough that a thousand services are registered within a second, although each write waits for disks. */
const requestsMax = 64
/** Maximum time that a caller waits for the catalog. */
const settleMsMax = 2_000

interface Outcome {
  /** False: the cluster did not respond at all. */
  readonly answered: boolean
  readonly refusal: string | undefined
}

/**
 * Keeps this node up to date in the catalog. Passes run one at a time: each reads the catalog if that is due,
 * compares it with memory, and sends the differences. Between two reads, the content of the catalog is known from
 * acknowledged changes, so that a local change costs one request. Rejected changes are still different in the next
 * pass.
 */
export class AntiEntropy implements CatalogSync {
  readonly changes = new Listeners()
  readonly endings: Endings
  readonly #parts: AntiEntropyParts
  readonly #waiting = new Set<() => void>()
  /** The next pass publishes the output of these checks, although it is not due. */
  readonly #urgentOutputs = new Set<string>()
  #started = false
  #passing = false
  /** Something changed locally since the last pass began. */
  #changed = false
  /** Number of passes in a row that left differences. */
  #failures = 0
  /** Number of passes in a row without any response. During that time changes wait for the next attempt. */
  #silences = 0
  #lastRefusal: string | undefined
  #known: KnownContents | undefined
  /** After a failure, also the time of the next attempt, because it is unknown which changes took effect. */
  #readAtMs = 0
  /** Why the token of the agent may not read the catalog. */
  #readDenial: string | undefined
  /** The first and the last of such reads in a row. Their number says little, since events start passes too. */
  #denied: { readonly fromMs: number; readonly untilMs: number } | undefined
  #outputsAtMs = 0
  #cancelPass = (): void => {}
  readonly #denials: Denials
  readonly #fallback: PortFallback

  constructor(parts: AntiEntropyParts) {
    this.#parts = parts
    this.endings = parts.endings ?? new Endings(parts.log)
    this.#denials = new Denials(parts.log)
    this.#fallback = new PortFallback(parts.catalog, parts.log)
  }

  /** Why something is not in the catalog, by names like `service web`. */
  denials(): ReadonlyMap<string, string> {
    return this.#denials.reasons()
  }

  conditions(): readonly Condition[] {
    const effect = 'so it may show a wrong health for this node'
    const message =
      this.#deniedMs >= lateTokenMs
        ? `the catalog refuses the token of this agent (${this.#readDenial}), ${effect}; run 'proconsul acl set-agent-token agent TOKEN'`
        : this.#denials.ofHealth(effect)
    return message === undefined ? [] : [{ code: 'catalog-refuses', message }]
  }

  registrations(): NodeContents {
    return this.#parts.local()
  }

  published(): NodeContents | undefined {
    return this.#known
  }

  isUnanswered(): boolean {
    return this.#silences > 0
  }

  isCutOff(): boolean {
    return this.isUnanswered() && !this.#lastRefusal?.includes(failure('raft.no-leader').message)
  }

  start(): void {
    this.#started = true
    this.#changed = true
    this.#readAtMs = this.#parts.clock.nowMs()
    this.#outputsAtMs = this.#readAtMs + this.#jittered(this.#parts.outputsEveryMs)
    this.#schedule()
  }

  stop(): void {
    this.#started = false
    this.#cancelPass()
    this.#parts.catalog.stop()
    for (const settle of this.#waiting) settle()
  }

  /** Something changed locally. While the cluster does not respond, the next attempt includes the change. */
  changed(): void {
    this.changes.notify()
    if (this.#changed) return
    this.#changed = true
    this.#schedule()
  }

  /** Publishes the output of a check now. Resolves like `settled`. */
  publishOutput(checkId: string): Promise<void> {
    this.#urgentOutputs.add(checkId)
    this.changed()
    return this.settled()
  }

  /** Compares everything soon, because the cluster has a new leader or a server is reachable again. */
  syncSoon(): void {
    const agents = this.#parts.clusterSize()
    this.#readIn(this.#parts.random.next() * Math.min(agents, comebackMs * clusterScale(agents)))
  }

  /** Compares everything now. Resolves like `settled`. */
  syncAll(): Promise<void> {
    this.#changed = true
    this.#readIn(0)
    return this.settled()
  }

  /** Resolves when the catalog has every change made so far, or did not respond for a while. */
  settled(): Promise<void> {
    const busy = this.#changed || this.#passing || this.#silences > 0
    if (!this.#started || !busy) return Promise.resolve()
    return new Promise((resolve) => {
      const settle = (): void => {
        cancelTimeout()
        this.#waiting.delete(settle)
        resolve()
      }
      const cancelTimeout = this.#parts.clock.after(settleMsMax, settle)
      this.#waiting.add(settle)
    })
  }

  get #deniedMs(): number {
    return this.#denied ? this.#denied.untilMs - this.#denied.fromMs : 0
  }

  #readIn(delayMs: number): void {
    this.#readAtMs = Math.min(this.#readAtMs, this.#parts.clock.nowMs() + delayMs)
    this.#schedule()
  }

  /** Starts the single timer for whatever is due first. Also called at the end of each pass. */
  #schedule(): void {
    if (!this.#started || this.#passing) return
    this.#cancelPass()
    const { clock, outputsEveryMs } = this.#parts
    const changesAtMs = this.#changed && this.#silences === 0 ? 0 : Infinity
    // Without a delay for output, it is sent as a change.
    const outputsAtMs = this.#silences === 0 && outputsEveryMs > 0 ? this.#outputsAtMs : Infinity
    const delayMs = Math.min(this.#readAtMs, changesAtMs, outputsAtMs) - clock.nowMs()
    if (delayMs > 0) this.#cancelPass = clock.after(delayMs, () => void this.#pass())
    else clock.soon(() => void this.#pass())
  }

  async #pass(): Promise<void> {
    if (!this.#started || this.#passing) return
    this.#passing = true
    this.#changed = false
    const early = [...this.#waiting]
    const outcome = await this.#synchronise()
    this.#passing = false
    if (!this.#started) return
    this.#judge(outcome)
    // Callers that came during the pass are served by it only if nothing changed in the meantime.
    if (outcome.answered) for (const settle of this.#changed ? early : [...this.#waiting]) settle()
    this.#schedule()
  }

  async #synchronise(): Promise<Outcome> {
    const { clock, catalog, local, clusterSize, outputsEveryMs, heldBack } = this.#parts
    const nowMs = clock.nowMs()
    const before = this.#known
    const reads = !before || nowMs >= this.#readAtMs
    if (reads) {
      this.#readAtMs = nowMs + this.#jittered(readEveryMs * clusterScale(clusterSize()))
      const found = await catalog.read()
      this.#readDenial = 'reason' in found && found.isDenied ? found.reason : undefined
      // The request may have waited for a leader.
      const untilMs = clock.nowMs()
      this.#denied =
        this.#readDenial === undefined ? undefined : { fromMs: this.#denied?.fromMs ?? untilMs, untilMs }
      if ('reason' in found) {
        // Services with tokens of their own must still report their health. At a start, the token may only be late.
        if (!found.isDenied || (!before && this.#deniedMs < lateTokenMs))
          return { answered: false, refusal: found.reason }
        this.#known ??= { node: undefined, services: new Map(), checks: new Map() }
      } else {
        if (!before) this.#offerResults(found)
        this.#acceptTags(found)
        this.#known = found
      }
    }
    const known = this.#known as KnownContents
    const outputsToo = nowMs >= this.#outputsAtMs
    if (outputsToo) this.#outputsAtMs = nowMs + this.#jittered(outputsEveryMs)
    const differences = compare(local(), known, outputsToo, this.#urgentOutputs)
    const changes = heldBack?.size ? withoutServices(differences, heldBack, known) : differences
    this.#urgentOutputs.clear()
    if (reads && this.#readDenial === undefined) {
      const unexplained = changes.filter((change) => !this.#fallback.explains(change))
      reportForeign(this.#parts.log, { local: local(), before, changes: unexplained })
    }
    const sent = withTokens(
      changes.map((change) => this.#withEnding(change)),
      this.#parts.tokens,
    )
    if (reads) this.#denials.keepOnly(sent)
    const outcome = await this.#send(
      reads ? sent : sent.filter((each) => !this.#denials.has(each, known)),
      known,
    )
    const refusal = outcome.refusal ?? this.#readDenial
    // After a refusal, the catalog may have more than is known.
    if (refusal === undefined)
      this.endings.keepOnly((id) => known.services.has(id) && !local().services.has(id))
    return { refusal, answered: outcome.answered || reads }
  }

  #withEnding(change: CatalogChange): CatalogChange {
    if (change.kind !== 'deregister-service') return change
    const ending = this.endings.of(change.id)
    return ending ? { ...change, ending } : change
  }

  /** Sends several changes at a time, so that servers can write them as one batch. */
  async #send(changes: SentChange[], known: KnownContents): Promise<Outcome> {
    const { random } = this.#parts
    if (changes[0]?.change.kind === 'register-node') {
      const refusal = await this.#apply(changes[0], known)
      if (refusal !== undefined) return { answered: false, refusal }
      changes.shift()
    }
    // Changes that are always rejected must not delay the others each time.
    shuffle(changes, random)
    const refusals: string[] = []
    let next = 0
    const sendOneByOne = async (): Promise<void> => {
      while (next < changes.length && refusals.length < requestsMax) {
        const refusal = await this.#apply(changes[next++] as SentChange, known)
        if (refusal !== undefined) refusals.push(refusal)
      }
    }
    await Promise.all(Array.from({ length: Math.min(requestsMax, changes.length) }, sendOneByOne))
    return { answered: refusals.length < next || next === 0, refusal: refusals[0] }
  }

  /** Returns why the change must be tried again soon. */
  async #apply(sent: SentChange, known: KnownContents): Promise<string | undefined> {
    let refusal = await this.#fallback.apply(sent, known)
    if (refusal?.isDenied) refusal = await this.#applyResults(sent.change, refusal, known)
    if (refusal && !refusal.isDenied && !refusal.isOverQuota) return refusal.reason
    this.#denials.note(sent, refusal)
    // The instance that replaces this one need not wait for the next read.
    if (!refusal && sent.change.kind === 'deregister-service' && this.#denials.isOverQuota) this.#readIn(0)
    return undefined
  }

  /** Tokens expire while their services run, and health must not stand still then. Returns what remains of the denial. */
  async #applyResults(
    change: CatalogChange,
    denial: Refusal,
    known: KnownContents,
  ): Promise<Refusal | undefined> {
    const results = resultsIn(change, known)
    if (!results || change.kind !== 'register') return denial
    const refusal = await this.#parts.catalog.apply(results, known)
    if (refusal) return refusal.isDenied ? denial : refusal
    const isAll = !change.service && change.checks.every((check) => same(check, known.checks.get(check.id)))
    return isAll ? undefined : denial
  }

  #judge({ answered, refusal }: Outcome): void {
    const { clock, log } = this.#parts
    this.#lastRefusal = refusal
    this.#silences = answered ? 0 : this.#silences + 1
    if (refusal === undefined) {
      if (this.#failures >= quietFailures) {
        const refused = this.#denials.reasons().size
        if (refused === 0) log.info('this node is up to date in the catalog again')
        else log.info('the catalog answers again, but refuses some changes of this node', { refused })
      }
      this.#failures = 0
      return
    }
    this.#failures += 1
    const attempts = answered ? this.#failures : this.#silences
    const backOffMs = this.#denied ? retryMsMin + this.#deniedMs : retryMsMin * 2 ** (attempts - 1)
    const delayMs = this.#jittered(Math.min(retryMsMax, backOffMs))
    this.#readAtMs = Math.min(this.#readAtMs, clock.nowMs() + delayMs)
    if (this.#failures !== quietFailures) return
    log.warn('could not update this node in the catalog; retrying', { reason: refusal })
  }

  /** With another node ID, the results are those of another host that had this name. */
  #offerResults(found: KnownContents): void {
    const { node, checks } = this.#parts.local()
    if (found.node?.id !== node?.id) return
    for (const check of found.checks.values()) {
      if (checks.get(check.id)?.serviceId === check.serviceId) this.#parts.onEarlierResult(check)
    }
  }

  /** Keeps tags that were set in the catalog, unless the service was registered here with new tags since. */
  #acceptTags(found: KnownContents): void {
    for (const { id, tags, enableTagOverride } of this.#parts.local().services.values()) {
      const theirs = enableTagOverride ? found.services.get(id)?.tags : undefined
      const before = this.#known?.services.get(id)?.tags ?? tags
      if (!theirs || same(theirs, tags) || !same(before, tags)) continue
      this.#parts.onTagsOverridden(id, theirs)
    }
  }

  #jittered(ms: number): number {
    return ms * (0.75 + this.#parts.random.next() / 2)
  }
}

/** 1 for up to 128 agents, then one more with every doubling, so that the load on the servers grows slowly. */
export function clusterScale(agents: number): number {
  return agents <= 128 ? 1 : Math.ceil(Math.log2(agents / 128)) + 1
}
