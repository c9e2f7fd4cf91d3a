import type { Condition } from '../../../../base/condition.ts'
import { invariant } from '../../../../base/invariant.ts'
import type { Fields } from '../../../../base/logger.ts'
import { shuffle } from '../../../../base/random.ts'
import { unconfirmedPrefix } from '../../../../base/rules/check-ids.ts'
import { type CatalogChange, compare, type NodeContents, same, withoutServices } from './compare.ts'
import { Denials, withTokens } from './denials.ts'
import { reportForeign } from './foreign-changes.ts'
import { Removals } from './removals.ts'
import { type PassOutcome, Schedule } from './schedule.ts'
import {
  type Emit,
  isDenial,
  type KnownContents,
  type Reading,
  type Refusal,
  type Removal,
  type SentChange,
  type SyncEffect,
  type SyncEvent,
  type SyncInputs,
  type SyncLog,
} from './types.ts'
import { type Write, WriteBatch } from './writes.ts'

/** A new leader is elected soon, so only an outage beyond this many attempts is worth a warning. */
const quietFailures = 4
/** Consecutive removals share the read that determines their index. */
const indexReadMs = 1_000

/** A token that does not exist may be about to be created. */
const lateTokenReadMs = 3_000
const wiped = { cause: 'failing', output: 'its agent came back without its data directory' } as const

/** The phases of a pass, in order. A pass without a read starts with `writing`. */
type Phase =
  | { readonly is: 'stopped' | 'idle' }
  | { readonly is: 'reading' }
  /** The agent first takes over results and tags. `before` is what was known until this read. */
  | { readonly is: 'read'; readonly before: NodeContents | undefined }
  | { readonly is: 'writing'; readonly batch: WriteBatch; readonly hasRead: boolean }

/**
 * Decides how this node is kept up to date in the catalog. Passes run one at a time: each reads the catalog if that is due,
 * compares it with memory, and sends the differences. Between two reads, the content of the catalog is known from
 * acknowledged changes, so that a local change costs one request. Rejected changes are still different in the next
 * pass.
 */
export class SyncMachine {
  readonly #inputs: SyncInputs
  readonly #effects: SyncEffect[] = []
  readonly #emit: Emit = (effect) => void this.#effects.push(effect)
  readonly #log: SyncLog = { info: this.#logAt('info'), warn: this.#logAt('warn') }
  readonly #denials = new Denials(this.#log)
  readonly #schedule: Schedule
  readonly #removals: Removals
  /** The next pass publishes the output of these checks, although it is not due. */
  readonly #urgentOutputs = new Set<string>()
  /** The IDs of the services that the catalog has without the fields of format level 4. */
  readonly #reduced = new Set<string>()
  #phase: Phase = { is: 'stopped' }
  #nowMs = 0
  #known: KnownContents | undefined
  /** What may be missing from `#known`: nothing, entries hidden from the token, or the effects of an unanswered request. */
  #gaps: 'none' | 'hidden' | 'unanswered' = 'unanswered'
  #knownSinceMs = Infinity
  #version = 0
  /** The version at which the last pass began. */
  #passVersion = 0

  /** `saved`: the removals from before a restart. */
  constructor(inputs: SyncInputs, saved: readonly Removal[] = []) {
    this.#inputs = inputs
    this.#schedule = new Schedule(inputs)
    this.#removals = new Removals(this.#emit, saved)
  }

  step(event: SyncEvent, nowMs: number): readonly SyncEffect[] {
    this.#nowMs = nowMs
    this.#handle(event)
    return this.#effects.splice(0)
  }

  /** When the machine needs the `timer` event. The time may be in the past, and changes with each step. */
  get wakeAtMs(): number {
    const { is } = this.#phase
    if (is === 'stopped') return Infinity
    if (is === 'read') return -Infinity
    return Math.min(this.#removals.saveAtMs, is === 'idle' ? this.#nextPassAtMs : Infinity)
  }

  /** The version for which a caller must wait. Undefined if the catalog has responded to every change. */
  get unsettledVersion(): number | undefined {
    const { is } = this.#phase
    const isDone = is === 'idle' && this.#version === this.#passVersion && !this.isUnanswered
    return is === 'stopped' || isDone ? undefined : this.#version
  }

  get known(): NodeContents | undefined {
    return this.#known
  }

  /** When the catalog first responded to this process. */
  get knownSinceMs(): number {
    return this.#knownSinceMs
  }

  get isUnanswered(): boolean {
    return this.#schedule.unanswered > 0
  }

  get isCutOff(): boolean {
    return this.isUnanswered && this.#schedule.lastRefusal?.code !== 'no-leader'
  }

  denials(): ReadonlyMap<string, string> {
    return this.#denials.reasons()
  }

  conditions(): readonly Condition[] {
    const effect = 'so it may show the wrong health status for this node'
    const { isDenialLasting, readDenial } = this.#schedule
    if (!isDenialLasting) return this.#denials.conditions(effect)
    const message = `the catalog rejects this agent's token (${readDenial?.reason}), ${effect}; run 'proconsul acl set-agent-token agent TOKEN'`
    return [{ code: 'catalog-refuses', message }]
  }

  get #nextPassAtMs(): number {
    return this.#schedule.nextPassAtMs(this.#version > this.#passVersion)
  }

  #handle(event: SyncEvent): void {
    const phase = this.#phase
    switch (event.kind) {
      case 'start':
        this.#phase = { is: 'idle' }
        this.#version += 1
        return this.#schedule.start(this.#nowMs)
      case 'stop':
        this.#phase = { is: 'stopped' }
        this.#removals.save()
        return this.#emit({ kind: 'settled', version: this.#version })
      case 'changed':
        if (event.urgentOutput !== undefined) this.#urgentOutputs.add(event.urgentOutput)
        this.#version += 1
        return
      case 'removed':
        this.#version += 1
        return this.#removals.add(event.removal, this.#nowMs)
      case 'sync-soon':
        this.#removals.repeatLatest(this.#nowMs)
        if (this.#schedule.readDenial) this.#forgetEntries()
        return this.#schedule.readSoon(this.#nowMs)
      case 'sync-now':
        this.#version += 1
        return this.#schedule.readBy(this.#nowMs)
      case 'timer':
        if (this.#nowMs >= this.#removals.saveAtMs) this.#removals.save()
        if (phase.is === 'read') this.#write(phase)
        else if (phase.is === 'idle' && this.#nowMs >= this.#nextPassAtMs) this.#beginPass()
        return
      case 'read-done':
        if (phase.is === 'stopped') return
        invariant(phase.is === 'reading', 'a pass of the sync waits for its read')
        return this.#onRead(event.result)
      case 'write-done':
        if (phase.is === 'stopped') return
        invariant(phase.is === 'writing', 'a pass of the sync waits for all its writes')
        if (event.refusal?.code === 'failed') this.#schedule.noteWriteInDoubt(this.#nowMs)
        phase.batch.finish(event.id, event.refusal)
        return this.#endIfWritten(phase)
    }
  }

  /** No read will show what the catalog has lost, so everything is sent again. */
  #forgetEntries(): void {
    this.#known?.services.clear()
    this.#known?.checks.clear()
    this.#gaps = 'hidden'
  }

  #beginPass(): void {
    this.#passVersion = this.#version
    const isDue = this.#schedule.takeRead(this.#nowMs)
    if (this.#known && !isDue) return this.#write(undefined)
    this.#phase = { is: 'reading' }
    this.#emit({ kind: 'read' })
  }

  #onRead(result: Reading | Refusal): void {
    const before = this.#known
    this.#schedule.noteRead('code' in result ? result : undefined, this.#nowMs)
    if ('code' in result) {
      // Services with tokens of their own must still report their health. At startup, the token may simply not have propagated yet.
      const goesOn = isDenial(result) && (before !== undefined || this.#schedule.isDenialLasting)
      if (!goesOn) return this.#endPass({ isAnswered: false, refusal: result })
      this.#known ??= { node: undefined, services: new Map(), checks: new Map() }
    } else {
      if (!before) this.#takeOver(result.contents)
      this.#adoptTags(result.contents)
      this.#removals.noteReading(result, this.#nowMs)
      this.#known = result.contents
      this.#gaps = result.isPartial ? 'hidden' : 'none'
    }
    this.#knownSinceMs = Math.min(this.#knownSinceMs, this.#nowMs)
    this.#phase = { is: 'read', before }
  }

  /** With another node ID, the results are those of another host that had this name. */
  #takeOver(found: NodeContents): void {
    const { node, services, checks } = this.#inputs.local()
    if (found.node?.id !== node?.id) return
    // With a fixed node ID, the node may never have failed, and these services would appear to have stopped normally.
    for (const id of this.#inputs.hasLostData ? found.services.keys() : [])
      if (!services.has(id)) this.#removals.add({ kind: 'service', id, ending: wiped }, this.#nowMs)
    for (const check of found.checks.values()) {
      if (checks.get(check.id)?.serviceId === check.serviceId) this.#emit({ kind: 'inherit-result', check })
    }
  }

  /** Keeps tags that were set in the catalog, unless the service was registered here with new tags since then. */
  #adoptTags(found: NodeContents): void {
    for (const { id, tags, enableTagOverride } of this.#inputs.local().services.values()) {
      const theirs = enableTagOverride ? found.services.get(id)?.tags : undefined
      const before = this.#known?.services.get(id)?.tags ?? tags
      if (!theirs || same(theirs, tags) || !same(before, tags)) continue
      this.#emit({ kind: 'adopt-tags', serviceId: id, tags: theirs })
    }
  }

  #write(read: { readonly before: NodeContents | undefined } | undefined): void {
    const { tokens, random } = this.#inputs
    const [local, known] = [this.#inputs.local(), this.#known]
    invariant(known, 'the sync reads the catalog before it writes')
    const differences = this.#differences(local, known)
    if (read && !this.#schedule.readDenial) {
      const changes = differences.filter((change) => !this.#isExplained(change, known))
      reportForeign(this.#log, { local, before: read.before, changes })
    }
    const isExact = this.#gaps === 'none'
    const all = withTokens(this.#removals.complete(differences, { local, known, isExact }), tokens)
    assertPass(local, all)
    if (read) this.#denials.keepOnly(all)
    const changes = read ? all : all.filter((each) => !this.#denials.has(each, known))
    const node = changes.splice(0, changes[0]?.change.kind === 'register-node' ? 1 : 0)
    // Changes that are always rejected must not delay the others each time.
    shuffle(changes, random)
    const onDecided = (write: Write, refusal: Refusal | undefined): void => this.#onDecided(write, refusal)
    const batch = new WriteBatch({ known, emit: this.#emit, onDecided }, [...node, ...changes])
    this.#phase = { is: 'writing', batch, hasRead: read !== undefined }
    this.#endIfWritten(this.#phase)
  }

  #differences(local: NodeContents, known: NodeContents): readonly CatalogChange[] {
    const { heldBack, confirmed } = this.#inputs
    const all = compare(local, known, this.#schedule.takeOutputs(this.#nowMs), this.#urgentOutputs)
    this.#urgentOutputs.clear()
    let healthy: ReadonlySet<string> | undefined
    const due = all.filter((change) => {
      if (change.kind !== 'deregister-check' || !change.id.startsWith(unconfirmedPrefix)) return true
      return (healthy ??= confirmed?.())?.has(change.id.slice(unconfirmedPrefix.length)) ?? true
    })
    return heldBack?.size ? withoutServices(due, heldBack, known) : due
  }

  /** Whether a difference after a read has another cause than a change by somebody else. */
  #isExplained(change: CatalogChange, known: NodeContents): boolean {
    const isPartial = this.#gaps === 'hidden'
    if (change.kind === 'register-node') return isPartial && !known.node
    if (change.kind === 'deregister-check') return change.id.startsWith(unconfirmedPrefix)
    if (change.kind !== 'register') return false
    const id = change.service?.id
    if (id === undefined) return isPartial && !known.node
    return this.#reduced.has(id) || (isPartial && !known.services.has(id))
  }

  #onDecided({ wanted, sent, reducedFor }: Write, refusal: Refusal | undefined): void {
    const { change } = wanted
    const isUnlisted = this.#gaps === 'none' && isNewService(change, this.#known)
    if (this.#denials.note(wanted, refusal, isUnlisted)) this.#schedule.readBy(this.#nowMs + lateTokenReadMs)
    if (refusal) return
    if (this.#removals.confirm(sent)) this.#schedule.readBy(this.#nowMs + indexReadMs)
    if (change.kind === 'deregister-service') {
      this.#reduced.delete(change.id)
      // The instance that replaces this one need not wait for the next read.
      if (this.#denials.isOverQuota) this.#schedule.readBy(this.#nowMs)
    }
    if (change.kind !== 'register' || !change.service) return
    const { id, ports } = change.service
    const wasReduced = this.#reduced.delete(id)
    if (!reducedFor) return
    this.#reduced.add(id)
    const message = ports
      ? 'the catalog only has the default port of this service until all servers are upgraded'
      : 'this service is not part of the service mesh until all servers are upgraded'
    if (!wasReduced) this.#log.warn(message, { service: id, reason: reducedFor.reason })
  }

  #endIfWritten({ batch: { outcome }, hasRead }: Extract<Phase, { is: 'writing' }>): void {
    if (!outcome) return
    if (outcome.refusal) this.#gaps = 'unanswered'
    const refusal = outcome.refusal ?? this.#schedule.readDenial
    this.#endPass({ isAnswered: outcome.isAnswered || hasRead, refusal })
  }

  #endPass(outcome: PassOutcome): void {
    const { isAnswered, refusal } = outcome
    const hadWarned = this.#schedule.failures >= quietFailures
    this.#phase = { is: 'idle' }
    this.#schedule.notePass(outcome, this.#nowMs)
    if (this.#schedule.failures === quietFailures)
      this.#log.warn('could not update this node in the catalog; retrying', { reason: refusal?.reason })
    if (hadWarned && !refusal) {
      const refused = this.#denials.reasons().size
      if (refused === 0) this.#log.info('this node is up to date in the catalog again')
      else
        this.#log.info('the catalog is reachable again, but rejects some changes to this node', { refused })
    }
    if (isAnswered) this.#emit({ kind: 'settled', version: this.#passVersion })
  }

  #logAt(level: keyof SyncLog): (message: string, fields?: Fields) => void {
    return (message, fields) => this.#emit({ kind: 'log', level, message, fields })
  }
}

function assertPass({ services, checks }: NodeContents, changes: readonly SentChange[]): void {
  for (const { serviceId } of checks.values())
    invariant(!serviceId || services.has(serviceId), 'the service of a local check is registered')
  for (const { change } of changes) {
    if (change.kind !== 'deregister-service' && change.kind !== 'deregister-check') continue
    const registered = change.kind === 'deregister-service' ? services : checks
    invariant(!registered.has(change.id), 'the sync removes nothing that is registered')
  }
}

const isNewService = (change: CatalogChange, known: NodeContents | undefined): boolean =>
  change.kind === 'register' && change.service !== undefined && !known?.services.has(change.service.id)
