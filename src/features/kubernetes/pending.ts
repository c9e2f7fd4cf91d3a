/**
 * A pod without an address is in no slice. If a node is drained and the replacements cannot be scheduled, their Service
 * would look as if it had been scaled to zero. So the agent also watches the pods that are pending, which are few.
 * Over a quota there is not even a pod, so it watches the controllers too, and keeps only those that lack all their pods.
 */
import type { Clock } from '../../base/clock.ts'
import { compareText } from '../../base/order.ts'
import type { Stop } from '../../base/stop.ts'
import type { ApiServer } from './api-server.ts'
import { Mirror } from './mirror.ts'
import type { Kind, Pending, Service } from './objects.ts'

interface Parts {
  readonly server: ApiServer
  readonly clock: Clock
  /** Called when `stuckOf` may have another result in this namespace. */
  readonly onStuck: (namespace: string) => void
  readonly onChange: () => void
}

/** Scheduling a pod, even on a new node, normally takes less. */
export const stuckAfterMs = 120_000

export class PendingObjects {
  readonly mirror: Mirror<Pending>
  readonly #parts: Parts
  /** Both are keyed by `keyOf`. */
  readonly #timers = new Map<string, Stop>()
  readonly #stuck = new Set<string>()

  constructor(kind: Kind<Pending | undefined>, parts: Parts) {
    this.#parts = parts
    const onObject = (key: string, before: Pending | undefined, after: Pending | undefined): void =>
      this.#onObject(key, before, after)
    this.mirror = new Mirror(kind, { ...parts, onObject })
  }

  stop(): void {
    for (const cancel of this.#timers.values()) cancel()
  }

  /** The first of the Service's pods or controllers that has been pending for too long. */
  stuckOf({ namespace, selector }: Service): Pending | undefined {
    const wanted = Object.entries(selector)
    if (wanted.length === 0) return undefined
    return [...this.#stuck]
      .flatMap((key) => this.mirror.objects.get(key) ?? [])
      .filter((each) => each.namespace === namespace)
      .filter(({ labels }) => wanted.every(([key, value]) => labels[key] === value))
      .toSorted((a, b) => compareText(a.name, b.name))[0]
  }

  #onObject(key: string, before: Pending | undefined, after: Pending | undefined): void {
    const { clock, onStuck, onChange } = this.#parts
    if (before && this.#stuck.has(key)) onStuck(before.namespace)
    if (before?.uid === after?.uid) return
    this.#timers.get(key)?.()
    this.#timers.delete(key)
    this.#stuck.delete(key)
    if (!after) return
    const markStuck = (): void => {
      this.#stuck.add(key)
      onStuck(after.namespace)
      onChange()
    }
    this.#timers.set(key, clock.after(stuckAfterMs, markStuck))
  }
}
