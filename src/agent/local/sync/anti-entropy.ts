import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../base/condition.ts'
import { Listeners } from '../../../base/listeners.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Stop } from '../../../base/stop.ts'
import type { CheckData } from '../../../state/records.ts'
import type { NodeContents } from './core/compare.ts'
import { SyncMachine } from './core/sync-machine.ts'
import type { Reading, Refusal, Removal, SyncEffect, SyncEvent, SyncInputs } from './core/types.ts'
import type { NodeCatalog } from './node-catalog.ts'
import type { RemovalFiles } from './removal-files.ts'

export interface AntiEntropyParts extends SyncInputs {
  readonly clock: Clock
  readonly log: Logger
  readonly catalog: NodeCatalog
  /** Undefined if the agent saves nothing. */
  readonly files: RemovalFiles | undefined
  readonly onTagsOverridden: (serviceId: string, tags: readonly string[]) => void
  readonly onEarlierResult: (check: CheckData) => void
  /** Also called for each failed attempt. If it returns a promise, the first writes wait for it. */
  readonly onFirstRead: (result: Reading | Refusal) => Promise<void> | undefined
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
  /** The conditions raised when the catalog may show the wrong health status for this node because it rejects tokens. */
  conditions(): readonly Condition[]
  /** Notified after each local change. */
  readonly changes: Pick<Listeners, 'add'>
}

/** Maximum time that a caller waits for the catalog. */
const settleMsMax = 2_000

/** Keeps this node up to date in the catalog: gives `SyncMachine` its events, and carries out its effects. */
export class AntiEntropy implements CatalogSync {
  readonly changes = new Listeners()
  readonly #parts: AntiEntropyParts
  readonly #machine: SyncMachine
  /** The waiting callers, each with the version that it waits for. */
  readonly #waiting = new Map<() => void, number>()
  #timer: { readonly atMs: number; readonly cancel?: Stop } = { atMs: Infinity }

  constructor(parts: AntiEntropyParts) {
    this.#parts = parts
    this.#machine = new SyncMachine(parts, parts.files?.takeLoaded())
  }

  /** Why something is not in the catalog, by names like `service web`. */
  denials(): ReadonlyMap<string, string> {
    return this.#machine.denials()
  }

  conditions(): readonly Condition[] {
    return this.#machine.conditions()
  }

  registrations(): NodeContents {
    return this.#parts.local()
  }

  published(): NodeContents | undefined {
    return this.#machine.known
  }

  /** The time since the catalog first responded to this process. Negative until then. */
  knownForMs(): number {
    return this.#parts.clock.nowMs() - this.#machine.knownSinceMs
  }

  isUnanswered(): boolean {
    return this.#machine.isUnanswered
  }

  isCutOff(): boolean {
    return this.#machine.isCutOff
  }

  start(): void {
    this.#step({ kind: 'start' })
  }

  stop(): void {
    this.#step({ kind: 'stop' })
    this.#parts.catalog.stop()
  }

  /** Something changed locally. While the cluster does not respond, the next attempt includes the change. */
  changed(): void {
    this.changes.notify()
    this.#step({ kind: 'changed' })
  }

  removed(removal: Removal): void {
    this.#step({ kind: 'removed', removal })
  }

  /** Publishes the output of a check now. Resolves like `settled`. */
  publishOutput(checkId: string): Promise<void> {
    this.changes.notify()
    this.#step({ kind: 'changed', urgentOutput: checkId })
    return this.settled()
  }

  syncSoon(): void {
    this.#step({ kind: 'sync-soon' })
  }

  /** Compares everything now. Resolves like `settled`. */
  syncAll(): Promise<void> {
    this.#step({ kind: 'sync-now' })
    return this.settled()
  }

  /** Resolves when the catalog has every change made so far, or after a timeout. */
  settled(): Promise<void> {
    const version = this.#machine.unsettledVersion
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

  #step(event: SyncEvent): void {
    for (const effect of this.#machine.step(event, this.#parts.clock.nowMs())) this.#perform(effect)
    this.#setTimer(this.#machine.wakeAtMs)
  }

  #perform(effect: SyncEffect): void {
    const { catalog, files, log, onEarlierResult, onFirstRead, onTagsOverridden } = this.#parts
    switch (effect.kind) {
      case 'read':
        return void catalog.read().then(async (result) => {
          const preparation = this.#machine.known ? undefined : onFirstRead(result)
          if (preparation) await preparation
          this.#step({ kind: 'read-done', result })
          // The writes only wait for the effects of the read. A turn later, the leader may have created the node without its addresses.
          this.#step({ kind: 'timer' })
        })
      case 'write':
        return void catalog
          .write(effect.sent)
          .then((refusal) => this.#step({ kind: 'write-done', id: effect.id, refusal }))
      case 'settled':
        for (const [settle, version] of this.#waiting) if (version <= effect.version) settle()
        return
      case 'inherit-result':
        return onEarlierResult(effect.check)
      case 'adopt-tags':
        return onTagsOverridden(effect.serviceId, effect.tags)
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
      if (this.#timer !== timer) return
      this.#timer = { atMs: Infinity }
      this.#step({ kind: 'timer' })
    }
    const delayMs = atMs - clock.nowMs()
    const timer = delayMs > 0 && delayMs < Infinity ? { atMs, cancel: clock.after(delayMs, fire) } : { atMs }
    this.#timer.cancel?.()
    this.#timer = timer
    if (delayMs <= 0) clock.soon(fire)
  }
}
