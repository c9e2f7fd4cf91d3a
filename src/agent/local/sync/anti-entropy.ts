import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import type { Listeners } from '../../../base/listeners.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Stop } from '../../../base/stop.ts'
import type { NodeContents } from './core/compare.ts'
import { SyncMachine } from './core/sync-machine.ts'
import type { Removal, SyncEffect, SyncEvent, SyncInputs } from './core/types.ts'
import type { OutInstances } from './core/unwritten.ts'
import { Listings } from './listings.ts'
import type { NodeCatalog } from './node-catalog.ts'
import type { RemovalFiles } from './removal-files.ts'
import type { Registrations } from '../registrations.ts'
import { endingOf } from './core/endings.ts'

export interface AntiEntropyParts extends Pick<
  SyncInputs,
  'random' | 'clusterSize' | 'outputsEveryMs' | 'hasLostData'
> {
  readonly registrations: Registrations
  readonly clock: Clock
  readonly log: Logger
  readonly catalog: NodeCatalog
  /** Undefined if the agent saves nothing. */
  readonly files: RemovalFiles | undefined
}

/** The sync state, for code that serves reads about this node while the catalog is unavailable. */
export interface CatalogSync {
  /** What the catalog should contain. */
  registrations(): NodeContents
  /** What it contained when the agent last read or changed it. Undefined before the first read. */
  published(): NodeContents | undefined
  /** Whether the last pass got no response at all. */
  isUnanswered(): boolean
  /** Like `isUnanswered`, but false if the cluster has no leader, which affects all agents alike. */
  isCutOff(): boolean
  /** The instances that have failed, or were drained or deregistered, while the catalog may not know. */
  unwritten(): OutInstances
  /**
   * The conditions raised when the catalog may show the wrong health status for this node because it rejects
   * tokens.
   */
  conditions(): readonly Condition[]
  /** Notified after each local change. */
  readonly changes: Pick<Listeners, 'add'>
}

/** Maximum time that a caller waits for the catalog. */
const settleMsMax = 2_000

/** Keeps this node up to date in the catalog: gives `SyncMachine` its events, and carries out its effects. */
export class AntiEntropy implements CatalogSync {
  readonly changes: CatalogSync['changes']
  readonly #parts: AntiEntropyParts
  readonly #machine: SyncMachine
  /** The waiting callers, each with the version that it waits for. */
  readonly #waiting = new Map<() => void, number>()
  readonly #listings = new Listings()
  #timer: { readonly atMs: number; readonly cancel?: Stop } = { atMs: Infinity }

  constructor(parts: AntiEntropyParts) {
    this.#parts = parts
    const { registrations } = parts
    const { tokens, table, tags, changes, removals } = registrations
    const inputs = {
      ...parts,
      tokens,
      heldBack: table.incomplete,
      pendingTags: tags.pending,
      local: () => registrations.contents(),
      isPresumed: (id: string) => registrations.checks.isPresumed(id),
    }
    this.#machine = new SyncMachine(inputs, parts.files?.takeLoaded())
    this.changes = changes
    changes.add(() => this.#step({ kind: 'changed' }))
    removals.add(({ kind, id }) => kind === 'service' && this.#listings.forget(id))
    removals.add((removal) => this.#step({ kind: 'removed', removal: this.#withEnding(removal) }))
  }

  /** Why something is not in the catalog, by names like `service web`. */
  denials(): ReadonlyMap<string, string> {
    return this.#machine.denials()
  }

  /** Whether the agent's token may be unable to read the service in the catalog. */
  mayBeHidden(serviceId: string): boolean {
    return this.#machine.mayBeHidden(serviceId)
  }

  conditions(): readonly Condition[] {
    return this.#machine.conditions()
  }

  registrations(): NodeContents {
    return this.#parts.registrations.contents()
  }

  published(): NodeContents | undefined {
    return this.#machine.known
  }

  isUnanswered(): boolean {
    return this.#machine.isUnanswered
  }

  isCutOff(): boolean {
    return this.#machine.isCutOff
  }

  unwritten(): OutInstances {
    return this.#machine.unwritten
  }

  start(): void {
    this.#step({ kind: 'start' })
  }

  stop(): void {
    this.#step({ kind: 'stop' })
    this.#parts.catalog.stop()
  }

  /** Publishes the output of a check now. Resolves like `settled`. */
  publishOutput(checkId: string): Promise<void> {
    this.#parts.registrations.changes.notify()
    this.#step({ kind: 'changed', urgentOutput: checkId })
    return this.settled()
  }

  syncSoon(isPrecaution: boolean): void {
    this.#step({ kind: 'sync-soon', isPrecaution })
  }

  syncOnRequest(): void {
    this.#step({ kind: 'sync-requested' })
  }

  /** Compares everything now. Resolves like `settled`. */
  syncAll(): Promise<void> {
    this.#step({ kind: 'sync-now' })
    return this.settled()
  }

  /** Resolves when the catalog has every change made so far, or after a timeout. */
  settled(): Promise<void> {
    const version = this.#machine.unsettledVersion
    // Nothing is left to write, or the sync has stopped.
    if (version === undefined) return Promise.resolve()
    return new Promise((resolve) => {
      const settle = (): void => {
        cancelTimeout()
        this.#waiting.delete(settle)
        resolve()
      }
      const cancelTimeout = this.#parts.clock.after(settleMsMax, settle)
      this.#waiting.set(settle, version)
    })
  }

  /** See `LocalAgent`. */
  listed(serviceId: string): Promise<void> {
    return this.#listings.wait(serviceId, this.#machine.unsettledVersion ?? 0)
  }

  /** Adds why an instance has ended, for the history of its service. A check has no such cause. */
  #withEnding(removal: Removal): Removal {
    if (removal.kind === 'check') return removal
    const { checks, table } = this.#parts.registrations
    const evidence = {
      service: table.shown.get(removal.id),
      checks: checks.affecting(removal.id),
      hasResult: (id: string) => checks.hasResult(id),
      published: this.published(),
      isUnanswered: this.isUnanswered(),
    }
    return { ...removal, ending: endingOf(removal.ending, evidence) }
  }

  #step(event: SyncEvent): void {
    for (const effect of this.#machine.step(event, this.#parts.clock.nowMs())) this.#perform(effect)
    this.#setTimer(this.#machine.wakeAtMs)
  }

  #perform(effect: SyncEffect): void {
    const { catalog, files, log, registrations } = this.#parts
    switch (effect.kind) {
      case 'ticket':
        return void catalog.fetchTicket().then((result) => this.#step({ kind: 'ticket-done', result }))
      case 'read':
        return void catalog.read().then((result) => this.#step({ kind: 'read-done', result }))
      case 'prepare':
        return void registrations.checks.confirm(effect.standing).then(() => this.#step({ kind: 'prepared' }))
      case 'inventory':
        return void catalog
          .sendInventory(effect.inventory, effect.ticket)
          .then((result) => this.#step({ kind: 'inventory-done', result }))
      case 'write':
        return void catalog
          .write(effect.sent, effect.ticket)
          .then((refusal) => this.#step({ kind: 'write-done', id: effect.id, refusal }))
      case 'settled':
        for (const [settle, version] of this.#waiting) if (version <= effect.version) settle()
        return this.#listings.settle(
          effect.version,
          (id) => this.published()?.services.has(id) === true || this.denials().has(`service ${id}`),
        )
      case 'inherit-result':
        return registrations.checks.inherit(effect.check)
      case 'first-read':
        return registrations.reviewTags(effect)
      case 'adopt-tags':
        // `first-read`, which comes in the same step, may just have made the agent's own tags due.
        if (registrations.tags.pending.has(effect.serviceId)) return
        return registrations.adoptTags(effect.serviceId, effect.tags)
      case 'tags-acknowledged':
        return registrations.acknowledgeTags(effect.serviceId, effect.tags)
      case 'save-removal':
        return files?.save(effect.key, effect.removal)
      case 'log':
        return log[effect.level](effect.message, effect.fields)
    }
  }

  /** Due work waits for the next turn of the event loop, so that all changes of this turn share one pass. */
  #setTimer(atMs: number): void {
    if (atMs === this.#timer.atMs) return
    const { clock } = this.#parts
    const fire = (): void => {
      // `clock.soon` cannot be cancelled, so a timer that has been replaced may still fire.
      if (this.#timer !== timer) return
      this.#timer = { atMs: Infinity }
      this.#step({ kind: 'timer' })
    }
    const delayMs = atMs - clock.nowMs()
    // An infinite delay means that nothing is planned.
    const timer = delayMs > 0 && delayMs < Infinity ? { atMs, cancel: clock.after(delayMs, fire) } : { atMs }
    this.#timer.cancel?.()
    this.#timer = timer
    if (delayMs <= 0) clock.soon(fire)
  }
}
