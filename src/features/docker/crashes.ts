/**
 * The history only sees instances through the catalog, and the sync only sends differences. If a container crashes
 * before the catalog has its service, the registration and the removal would cancel out, and a failed deployment would
 * look like a clean shutdown. So such a service stays registered, as critical, until the catalog has seen it.
 */
import { BoundedMap } from '../../base/bounded-map.ts'
import type { Ending } from '../../domain/ending.ts'

interface Crash {
  readonly ending: Ending
  isListed: boolean
  /** The servers have had their moment, and a running container with the same service ID need not wait longer. */
  mayYield: boolean
}

/** Beyond this, the oldest are removed unseen. */
export const crashesMax = 64

export class Crashes {
  readonly #byId = new BoundedMap<string, Crash>({ countMax: crashesMax })
  readonly #onChange: () => void

  constructor(onChange: () => void) {
    this.#onChange = onChange
  }

  has(serviceId: string): boolean {
    return this.#byId.has(serviceId)
  }

  /** `settled` resolves after a short time even without servers. `listed` does not. */
  add(serviceId: string, ending: Ending, waits: Record<'settled' | 'listed', Promise<unknown>>): void {
    const crash = { ending, isListed: false, mayYield: false }
    this.#byId.set(serviceId, crash)
    const note = (change: Partial<Crash>): void => {
      Object.assign(crash, change)
      this.#onChange()
    }
    void waits.settled.then(() => note({ mayYield: true }))
    void waits.listed.then(() => note({ isListed: true }))
  }

  /** Returns the endings of the services that may be removed now, by their IDs. */
  takeDue(isWanted: (serviceId: string) => boolean): ReadonlyMap<string, Ending> {
    const due = [...this.#byId].filter(
      ([id, { isListed, mayYield }]) => isListed || (mayYield && isWanted(id)),
    )
    for (const [id] of due) this.#byId.delete(id)
    return new Map(due.map(([id, { ending }]) => [id, ending]))
  }

  forget(serviceId: string): void {
    this.#byId.delete(serviceId)
  }
}
