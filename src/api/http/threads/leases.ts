/** The leases of one HTTP thread, which the main thread grants and revokes. */
import type { Clock } from '../../../base/clock.ts'
import type { Stop } from '../../../base/stop.ts'
import type { Lease, LeaseTerms, Repeat } from '../../../ports/lease.ts'
import type { RegistryReader } from '../../../ports/registry.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { reapedTopic } from '../../../state/topics.ts'
import type { Grant } from './messages.ts'
import type { SharedMemory } from './shared-memory.ts'

export interface LeaseSource {
  readonly registry: Pick<RegistryReader, 'state' | 'isCaughtUp' | 'readBarrier' | 'contact'>
  readonly leads: () => boolean
  /** Reports changes to everything besides the state that responses depend on: the leader, the settings and the agent's own tokens. */
  readonly onChange: (run: () => void) => Stop
}

const vouchEveryMs = 50
/** After that, reads go to the main thread, so that they fail no later than other reads, and in the same way. */
const barrierMsMax = 500

interface Entry {
  readonly recorders: ((repeat: Repeat) => void)[]
  hasEnded: boolean
  grant?: Grant
  unwatch?: Stop
}

export class Leases {
  readonly #source: LeaseSource
  readonly #memory: SharedMemory
  readonly #clock: Clock
  /** From the arrival of the request until the thread releases the slot, because it may report repeats until then. */
  readonly #bySlot = new Map<number, Entry>()
  readonly #forget: Stop
  #unwatch: Stop
  #cancelTimer: Stop | undefined

  constructor(source: LeaseSource, memory: SharedMemory, clock: Clock) {
    this.#source = source
    this.#memory = memory
    this.#clock = clock
    this.#forget = source.onChange(() => this.#endAll())
    this.#unwatch = this.#watchCommonInputs()
  }

  /** Call this before the request passes any layer, so that a change to anything the layers have read revokes the lease. */
  open(slot: number): Lease {
    const entry: Entry = { recorders: [], hasEnded: false }
    this.#bySlot.set(slot, entry)
    return {
      cover: (terms) => this.#cover(slot, entry, terms),
      end: () => this.#end(slot, entry),
      onRepeat: (record) => void entry.recorders.push(record),
    }
  }

  /** Frees the slot unless its thread may repeat this reply. */
  grant(slot: number, { status, stream }: ApiReply): Grant | undefined {
    const entry = this.#bySlot.get(slot)
    if (entry?.grant && !entry.hasEnded && !stream && (status === 200 || status === 404)) return entry.grant
    this.release(slot)
    return undefined
  }

  noteRepeat(slot: number, repeat: Repeat): void {
    for (const record of this.#bySlot.get(slot)?.recorders ?? []) record(repeat)
  }

  release(slot: number): void {
    const entry = this.#bySlot.get(slot)
    if (entry) this.#end(slot, entry)
    this.#bySlot.delete(slot)
  }

  /** Resolves with true when all remaining leases reflect every write that was acknowledged before this call. */
  barrier(): Promise<boolean> {
    return new Promise((resolve) => {
      const cancelTimer = this.#clock.after(barrierMsMax, () => resolve(false))
      const finish = (hasPassed: boolean): void => {
        cancelTimer()
        resolve(hasPassed && this.#vouch())
      }
      Promise.resolve(this.#source.registry.readBarrier('default')).then(
        () => finish(true),
        () => finish(false),
      )
    })
  }

  close(): void {
    this.#forget()
    this.#unwatch()
    this.#cancelTimer?.()
    for (const slot of this.#bySlot.keys()) this.release(slot)
  }

  #cover(slot: number, entry: Entry, { query, store, isStale, accessorId, expiresAtMs }: LeaseTerms): void {
    if (entry.hasEnded) return
    const { state } = this.#source.registry
    // The emergency token is not stored in the state, so the state cannot signal when it becomes invalid.
    const isStored = accessorId === undefined || state.access.one('tokens', accessorId).run().value
    if (entry.grant || !isStored || !this.#vouch()) return this.#end(slot, entry)
    entry.grant = { isStale, expiresAtMs }
    const topics = [...query.topics, ...(query.busyTopics ?? []), ...(store ? [reapedTopic] : [])]
    entry.unwatch = (store ?? state).watch(topics, () => this.#end(slot, entry))
    this.#memory.setHolds(slot, true)
    this.#cancelTimer ??= this.#clock.after(vouchEveryMs, this.#keepVouching)
  }

  #end(slot: number, entry: Entry): void {
    // The slot may belong to another lease by now.
    if (entry.hasEnded) return
    entry.hasEnded = true
    this.#memory.setHolds(slot, false)
    entry.unwatch?.()
  }

  #endAll(): void {
    for (const [slot, entry] of this.#bySlot) this.#end(slot, entry)
  }

  /** A restore changes all topics, and so these too. */
  #watchCommonInputs(): Stop {
    const { state } = this.#source.registry
    const ofRights = (['tokens', 'policies', 'roles'] as const).flatMap(
      (kind) => state.access.all(kind).topics,
    )
    return state.watch([...ofRights, reapedTopic], () => {
      this.#endAll()
      this.#unwatch = this.#watchCommonInputs()
    })
  }

  /** Returns false if this server must not serve cached responses right now. */
  #vouch(): boolean {
    const { registry, leads } = this.#source
    const { knownLeader, lastContactMs } = registry.contact()
    if (!knownLeader || !registry.isCaughtUp()) return false
    this.#memory.vouch(lastContactMs === 0 && leads() ? 'leads' : lastContactMs)
    return true
  }

  readonly #keepVouching = (): void => {
    if (!this.#vouch()) this.#endAll()
    this.#cancelTimer =
      this.#bySlot.size > 0 ? this.#clock.after(vouchEveryMs, this.#keepVouching) : undefined
  }
}
