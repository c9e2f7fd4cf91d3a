import type { Condition } from '../../../../domain/condition.ts'
import { invariant } from '../../../../base/invariant.ts'
import type { Fields } from '../../../../base/logger.ts'
import { shuffle } from '../../../../base/random.ts'
import { type CatalogChange, compare, type NodeContents, withoutServices } from './compare.ts'
import { Denials, withCallerToken, withTokens } from './denials.ts'
import { mayBeUnreadable, reportForeign } from './foreign-changes.ts'
import { HiddenResults } from './hidden-results.ts'
import { keyOf, Removals } from './removals.ts'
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
  type TicketResult,
} from './types.ts'
import { type Write, WriteBatch } from './writes.ts'
import { wiped, type Inventory, type InventoryResult } from '../../../../ports/agent-sync.ts'
import { tagsAfterRead, tagsAfterWrite, withTagIntent } from './tags.ts'
import { Ticket } from './ticket.ts'
import { type OutInstances, Unwritten } from './unwritten.ts'

/** A new leader is elected soon, so only an outage beyond this many attempts is worth a warning. */
const quietFailures = 4
/** A token that does not exist may be about to be created. */
const lateTokenReadMs = 3_000

/** The phases of a pass, in order. A pass without a read starts with `writing`. */
type Phase =
  | { readonly is: 'stopped' | 'idle' }
  | { readonly is: 'ticket' }
  | { readonly is: 'reading' }
  /**
   * The agent takes over results and tags, and confirms saved results. `before` is what was known until this
   * read.
   */
  | { readonly is: 'preparing'; readonly before: NodeContents | undefined }
  /**
   * Only a pass with a read has an inventory. It dates from the comparison, so that later removals keep their
   * causes.
   */
  | { readonly is: 'writing'; readonly batch: WriteBatch; readonly inventory: Inventory | undefined }
  | { readonly is: 'inventory'; readonly outcome: PassOutcome; readonly unconfirmed: readonly string[] }

/**
 * Decides how this node is kept up to date in the catalog. It runs one *pass* at a time:
 *
 * 1. Fetch a *ticket*, if due. Writes carry it, and the leader rejects late ones that have an older ticket.
 * 2. Read the catalog, if due and the ticket has not brought it. In between, acknowledged changes tell
 *    what it has.
 * 3. Write the differences. A rejected change still differs in the next pass, so there is no queue.
 * 4. Send the *inventory* of all local IDs, if due. The leader then removes leftovers that ACLs hide from
 *    reads, and lets a failed node return.
 */
export class SyncMachine {
  readonly #inputs: SyncInputs
  readonly #effects: SyncEffect[] = []
  readonly #emit: Emit = (effect) => void this.#effects.push(effect)
  readonly #log: SyncLog = { info: this.#logAt('info'), warn: this.#logAt('warn') }
  readonly #denials = new Denials(this.#log)
  readonly #schedule: Schedule
  readonly #removals: Removals
  readonly #ticket = new Ticket()
  readonly #unwritten: Unwritten
  /** The next pass publishes the output of these checks, although it is not due. */
  readonly #urgentOutputs = new Set<string>()
  #phase: Phase = { is: 'stopped' }
  #nowMs = 0
  #known: KnownContents | undefined
  /**
   * What may be missing from `#known`: nothing, entries hidden from the token, or the effects of an
   * unanswered request.
   */
  #gaps: 'none' | 'hidden' | 'unanswered' = 'unanswered'
  /** Set if the last read was partial. */
  #hidden: HiddenResults | undefined
  #hasLostData: boolean
  /** A precaution has arrived during the first pass. */
  #hasPrecaution = false
  /** Counts local changes. */
  #version = 0
  /** The version at which the last pass began. */
  #passVersion = 0
  /** The version of the last pass that needs no retry. */
  #settledVersion = 0

  /** `saved`: the removals from before a restart. */
  constructor(inputs: SyncInputs, saved: readonly Removal[] = []) {
    this.#inputs = inputs
    this.#hasLostData = inputs.hasLostData ?? false
    this.#schedule = new Schedule(inputs)
    this.#removals = new Removals(this.#emit, saved)
    this.#unwritten = new Unwritten(inputs, saved)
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

  get unwritten(): OutInstances {
    return this.#unwritten.outInstances()
  }

  get isUnanswered(): boolean {
    return this.#schedule.unanswered > 0
  }

  /** A missing leader affects all agents alike, so it does not mean that this one is cut off. */
  get isCutOff(): boolean {
    const code = this.#schedule.lastRefusal?.code
    return this.isUnanswered && code !== 'no-leader' && code !== 'name-taken'
  }

  mayBeHidden(serviceId: string): boolean {
    return this.#removals.mayBeHidden(keyOf({ kind: 'service', id: serviceId }))
  }

  denials(): ReadonlyMap<string, string> {
    return this.#denials.reasons()
  }

  conditions(): readonly Condition[] {
    const effect = 'so it may show the wrong health status for this node'
    const { isDenialLasting, readDenial, lastRefusal, failures } = this.#schedule
    // The first refusals may only mean that the leader does not know this agent's address yet.
    if (lastRefusal?.code === 'name-taken' && failures >= quietFailures)
      return [{ code: 'node-name-taken', message: lastRefusal.reason }]
    // A lasting denial of the agent's own token comes first. A brief one may only mean that the token is new.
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
        this.#unwritten.start()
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
        this.#unwritten.noteRemoval(event.removal)
        return this.#removals.add(event.removal, this.#nowMs)
      case 'sync-soon':
        return this.#syncSoon(event.isPrecaution === true)
      case 'sync-requested':
        this.#ticket.isDue = true
        return this.#schedule.readBy(this.#nowMs)
      case 'sync-now':
        this.#version += 1
        return this.#schedule.readBy(this.#nowMs)
      case 'timer':
        if (this.#nowMs >= this.#removals.saveAtMs) this.#removals.save()
        if (phase.is === 'idle' && this.#nowMs >= this.#nextPassAtMs) this.#beginPass()
        return
      default:
        // Requests that a stop has cancelled still report their end.
        if (phase.is !== 'stopped') this.#continuePass(event, phase)
    }
  }

  #syncSoon(isPrecaution: boolean): void {
    // A starting agent finds its servers while its first pass waits for them. Comparing again for each would
    // double the cost of a start, so such a precaution counts only if that pass fails.
    const isFirstPass = this.#settledVersion === 0 && this.#phase.is !== 'idle'
    if (isPrecaution && isFirstPass) return void (this.#hasPrecaution = true)
    if (this.#schedule.readDenial) this.#forgetEntries()
    // The read can wait if the catalog is probably intact, and has every local change.
    this.#schedule.readSoon(this.#nowMs, isPrecaution && this.#version === this.#settledVersion)
  }

  #continuePass(event: SyncEvent, phase: Phase): void {
    if (event.kind === 'ticket-done' && phase.is === 'ticket') return this.#onTicket(event.result)
    if (event.kind === 'read-done' && phase.is === 'reading') return this.#onRead(event.result)
    if (event.kind === 'prepared' && phase.is === 'preparing') return this.#write(phase)
    if (event.kind === 'inventory-done' && phase.is === 'inventory')
      return this.#onInventory(event.result, phase)
    invariant(
      event.kind === 'write-done' && phase.is === 'writing',
      'a pass of the sync waits for all its requests',
    )
    phase.batch.finish(event.id, event.refusal)
    this.#endIfWritten(phase)
  }

  /**
   * For an agent that may not read: it cannot see what the catalog has lost, so it sends everything again.
   */
  #forgetEntries(): void {
    this.#known?.services.clear()
    this.#known?.checks.clear()
    this.#gaps = 'hidden'
  }

  #beginPass(): void {
    this.#passVersion = this.#version
    const ticket = this.#ticket
    // After an election, a restore or a request without a reply, `#known` may be wrong.
    if (ticket.isDue || this.isUnanswered) this.#schedule.readBy(this.#nowMs)
    const isReadDue = this.#schedule.takeRead(this.#nowMs)
    if (this.#known && !isReadDue) return this.#write(undefined)
    if (ticket.value !== undefined && !ticket.isDue) return this.#read()
    if (ticket.isDue && this.#schedule.readDenial) this.#forgetEntries()
    ticket.isDue = false
    this.#phase = { is: 'ticket' }
    this.#emit({ kind: 'ticket' })
  }

  #onTicket(result: TicketResult | Refusal): void {
    // A denial must not stop health updates: the pass goes on without a ticket.
    if ('code' in result && !isDenial(result)) {
      this.#ticket.isDue = true
      return this.#endPass({ isAnswered: false, refusal: result })
    }
    const issued = 'code' in result ? undefined : result
    this.#ticket.receive(issued)
    if (!issued?.reading) return this.#read()
    if (this.#ticket.isBare(issued.reading)) this.#noteInventory([])
    this.#onRead(issued.reading)
  }

  #read(): void {
    this.#phase = { is: 'reading' }
    this.#emit({ kind: 'read' })
  }

  #onRead(result: Reading | Refusal): void {
    const before = this.#known
    this.#hidden = undefined
    this.#schedule.noteRead('code' in result ? result : undefined, this.#nowMs)
    if ('code' in result) {
      // Despite a denial, services with tokens of their own must report their health. Only at startup is it
      // worth waiting for a new token to propagate, unless a failed node is waiting for this pass to return.
      const awaitsToken = !before && !this.#schedule.isDenialLasting && !this.#ticket.isNodeFailed
      if (!isDenial(result) || awaitsToken) return this.#endPass({ isAnswered: false, refusal: result })
      if (!before) this.#takeOver(undefined)
      this.#known ??= { node: undefined, services: new Map(), checks: new Map() }
    } else {
      if (!before) this.#takeOver(result)
      tagsAfterRead(result.contents, this.#inputs).forEach(this.#emit)
      this.#removals.noteReading(result)
      this.#unwritten.noteReading(result)
      this.#known = result.contents
      this.#gaps = result.isPartial ? 'hidden' : 'none'
      // A token that cannot even see the node may not report results either.
      if (result.isPartial && result.contents.node) this.#hidden = new HiddenResults()
    }
    // A restore may have revived entries that this read does not show.
    if ('code' in result || result.isPartial) this.#ticket.needsInventory = true
    this.#phase = { is: 'preparing', before }
    this.#emit({
      kind: 'prepare',
      standing: this.#ticket.takeStanding('code' in result ? undefined : result),
    })
  }

  /**
   * Inherits from the agent's previous process, at the first read. `reading`: undefined if that was denied.
   */
  #takeOver(reading: Reading | undefined): void {
    const { node, services, checks } = this.#inputs.local()
    this.#emit({ kind: 'first-read', ...this.#ticket.firstRead(reading, node?.id) })
    const found = reading?.contents
    // With another node ID, the results are those of another host that had this name.
    if (!found || found.node?.id !== node?.id) return
    // The data directory is lost, but the node ID is fixed. The node may never have failed, so without a
    // cause the lost services would appear to have stopped normally.
    for (const id of this.#hasLostData ? found.services.keys() : [])
      if (!services.has(id)) this.#removals.add({ kind: 'service', id, ending: wiped }, this.#nowMs)
    for (const check of found.checks.values()) {
      // A check ID that now belongs to another service says nothing about that service's health.
      if (checks.get(check.id)?.serviceId === check.serviceId) this.#emit({ kind: 'inherit-result', check })
    }
  }

  /** `read`: set if this pass began with a read, even a denied one. */
  #write(read: { readonly before: NodeContents | undefined } | undefined): void {
    const { tokens, random } = this.#inputs
    const local = this.#inputs.local()
    const known = this.#known
    invariant(known, 'the sync reads the catalog before it writes')
    const differences = this.#differences(local, known)
    // Only a successful read can reveal what others have changed.
    if (read && !this.#schedule.readDenial) {
      const changes = differences.filter(
        (change) => this.#gaps !== 'hidden' || !mayBeUnreadable(change, known),
      )
      reportForeign(this.#log, { local, before: read.before, changes })
    }
    const isExact = this.#gaps === 'none'
    const all = withTokens(this.#removals.complete(differences, { local, known, isExact }), tokens).flatMap(
      (each) => withCallerToken(each, tokens.ofMaintenance),
    )
    assertPass(local, all)
    if (read) this.#denials.keepOnly(all)
    const hidden = this.#hidden
    // Denied changes are tried again only after a read, unless they have a new check result to deliver.
    const changes = read
      ? all
      : all.filter((each) => !this.#denials.has(each, known) || hidden?.nextIn(each.change, known))
    // The node stays first, because nothing can be registered without it.
    const node = changes.splice(0, changes[0]?.change.kind === 'register-node' ? 1 : 0)
    // Changes that are always rejected must not delay the others each time.
    shuffle(changes, random)
    const onDecided = (write: Write, refusal: Refusal | undefined): void => this.#onDecided(write, refusal)
    const sent = [...node, ...changes].map((each) => withTagIntent(each, this.#inputs))
    const batch = new WriteBatch(
      { known, hidden, unwritten: this.#unwritten, emit: this.#emit, onDecided, ticket: this.#ticket.value },
      sent,
    )
    const inventory = read && {
      serviceIds: [...local.services.keys()],
      checkIds: [...local.checks.keys()],
      hasLostData: this.#hasLostData,
    }
    this.#phase = { is: 'writing', batch, inventory }
    this.#endIfWritten(this.#phase)
  }

  #differences(local: NodeContents, known: NodeContents): readonly CatalogChange[] {
    const { heldBack, pendingTags } = this.#inputs
    const due = compare(
      local,
      known,
      this.#schedule.takeOutputs(this.#nowMs),
      this.#urgentOutputs,
      pendingTags,
    )
    this.#urgentOutputs.clear()
    return heldBack?.size ? withoutServices(due, heldBack, known) : due
  }

  #onDecided({ wanted, sent }: Write, refusal: Refusal | undefined): void {
    const { change } = wanted
    // Only a complete view of the catalog proves that a service is not in it.
    const isUnlisted = this.#gaps === 'none' && isNewService(change, this.#known)
    const mayTokenBeLate = this.#denials.note(wanted, refusal, isUnlisted)
    if (mayTokenBeLate) this.#schedule.readBy(this.#nowMs + lateTokenReadMs)
    if (refusal) return
    this.#removals.confirm(sent)
    tagsAfterWrite(sent).forEach(this.#emit)
    // If the check is registered again, its result must be sent again.
    if (change.kind === 'deregister-check') this.#hidden?.forget(change.id)
    // The removal has freed quota, so a rejected replacement need not wait for the next periodic read.
    if (change.kind === 'deregister-service' && this.#denials.isOverQuota) this.#schedule.readBy(this.#nowMs)
  }

  #endIfWritten({ batch, inventory }: Extract<Phase, { is: 'writing' }>): void {
    const { outcome: written } = batch
    if (!written) return // Some writes are still in flight.
    const ticket = this.#ticket
    if (written.refusal) this.#gaps = 'unanswered'
    if (batch.hasFailed('void-ticket')) return this.#onVoid(written.refusal)
    // Only a new ticket keeps an unanswered write from taking effect after the next read.
    if (batch.hasFailed('failed')) ticket.isDue = true
    const refusal = written.refusal ?? this.#schedule.readDenial
    // A pass has an inventory only if the cluster has answered its read.
    const outcome = { isAnswered: written.isAnswered || inventory !== undefined, refusal }
    // An inventory lets a failed node return. If a write has not arrived, it would return with old results.
    if (batch.hasFailed('failed') || batch.hasFailed('no-leader')) return this.#endPass(outcome)
    const unconfirmed = this.#unwritten.confirm(this.#known, this.#denials.reasons())
    if (ticket.hasConfirmation(unconfirmed)) {
      ticket.needsInventory = true
      if (!inventory) this.#schedule.readBy(this.#nowMs)
    }
    if (!inventory || ticket.value === undefined || !ticket.needsInventory) return this.#endPass(outcome)
    this.#phase = { is: 'inventory', outcome, unconfirmed }
    this.#emit({
      kind: 'inventory',
      inventory: { ...inventory, unconfirmedIds: unconfirmed },
      ticket: ticket.value,
    })
  }

  #onInventory(
    result: InventoryResult | Refusal,
    { outcome, unconfirmed }: Extract<Phase, { is: 'inventory' }>,
  ): void {
    const ticket = this.#ticket
    if ('code' in result) {
      if (result.code === 'void-ticket') return this.#onVoid(result)
      // An inventory uses up its ticket, and the reply with the next one may have been lost.
      ticket.isDue = true
      return this.#endPass({ ...outcome, refusal: result })
    }
    ticket.value = result.ticket
    this.#noteInventory(unconfirmed)
    if (result.hasRemoved) {
      // What was known of the catalog may include the removed entries.
      if (this.#schedule.readDenial) this.#forgetEntries()
      this.#schedule.readBy(this.#nowMs)
    }
    this.#endPass(outcome)
  }

  #noteInventory(unconfirmed: readonly string[]): void {
    this.#ticket.noteInventory(unconfirmed)
    // This lets the leader remove even what others have registered, which must happen only once.
    this.#hasLostData = false
  }

  /**
   * Every election voids the ticket, so the pass starts over at once. It backs off only if that keeps
   * happening.
   */
  #onVoid(refusal: Refusal | undefined): void {
    if (!this.#ticket.noteVoid()) return this.#endPass({ isAnswered: false, refusal })
    this.#beginPass()
  }

  #endPass(outcome: PassOutcome): void {
    const { isAnswered, refusal } = outcome
    const hadWarned = this.#schedule.failures >= quietFailures
    this.#phase = { is: 'idle' }
    this.#schedule.notePass(outcome, this.#nowMs)
    if (this.#hasPrecaution && refusal) this.#syncSoon(true)
    this.#hasPrecaution = false
    if (this.#schedule.failures === quietFailures)
      this.#log.warn('could not update this node in the catalog; retrying', { reason: refusal?.reason })
    if (hadWarned && !refusal) {
      const refused = this.#denials.reasons().size
      if (refused === 0) this.#log.info('this node is up to date in the catalog again')
      else
        this.#log.info('the catalog is reachable again, but rejects some changes to this node', { refused })
    }
    // Callers wait for the catalog's answer, even a rejection. That covers only the changes from before this
    // pass: a registration that came during it must not return before the next pass has written it.
    if (!isAnswered) return
    this.#ticket.noteCompletePass()
    if (!refusal) this.#settledVersion = this.#passVersion
    this.#emit({ kind: 'settled', version: this.#passVersion })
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
