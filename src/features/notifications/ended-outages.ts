/** Decides when a watch forgets an outage that it has announced. The service's next outage then pages again. Pure. */
import type { StateReader } from '../../state/index.ts'
import { outageOf } from '../history/states.ts'
import { isCritical, timelineOf } from './evidence.ts'
import { PastTimes } from './past-times.ts'
import { latestMs } from './planner.ts'
import { namespaceOf, ownerKey, type Announced } from './records.ts'

interface Moment {
  readonly states: ReadonlyMap<string, StateReader>
  readonly nowMs: number
  readonly outages: readonly Announced[]
  readonly announced: readonly Announced[]
}

export class EndedOutages {
  readonly #recoveryForMs: number
  readonly #restoredMs: number
  readonly #past = new PastTimes()
  /** By `ownerKey`. The time of a service's status would move with each change between passing and degraded. */
  #endsMs = new Map<string, number>()

  constructor(recoveryForMs: number, restoredMs: number) {
    this.#recoveryForMs = recoveryForMs
    this.#restoredMs = restoredMs
  }

  /** The outages that have been over for `recovery_for`, or whose service no longer has a critical row. */
  due({ states, nowMs, outages, announced }: Moment): readonly Announced[] {
    const before = this.#endsMs
    const alarmed = new Set(outages.length > 0 ? announced.filter(isCritical).map(ownerKey) : [])
    this.#endsMs = new Map()
    this.#past.advance(nowMs)
    return outages.filter((outage) => {
      const state = states.get(namespaceOf(outage))
      const [owner, service] = [ownerKey(outage), state && timelineOf(state, outage.serviceName)]
      if (!alarmed.has(owner)) return true
      if (service && outageOf(service) !== undefined) return false
      const endMs = before.get(owner) ?? (service ? latestMs(service.since) : nowMs)
      this.#endsMs.set(owner, endMs)
      return nowMs >= this.#past.latest(endMs, this.#restoredMs) + this.#recoveryForMs
    })
  }
}
