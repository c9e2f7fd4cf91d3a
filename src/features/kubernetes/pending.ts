/**
 * A pod without an address is in no slice. If a node is drained and the replacements cannot be scheduled, their Service
 * would look as if it had been scaled to zero. So the agent also watches the pods that are pending, which are few.
 */
import type { Clock } from '../../base/clock.ts'
import { compareText } from '../../base/order.ts'
import type { Stop } from '../../base/stop.ts'
import type { ApiServer } from './api-server.ts'
import { Mirror } from './mirror.ts'
import { pendingPods, type PendingPod, type Service } from './objects.ts'

interface Parts {
  readonly server: ApiServer
  readonly clock: Clock
  /** Called when `stuckPodOf` may have another result in this namespace. */
  readonly onStuck: (namespace: string) => void
  readonly onChange: () => void
}

/** Scheduling a pod, even on a new node, normally takes less. */
export const stuckAfterMs = 120_000

export class PendingPods {
  readonly mirror: Mirror<PendingPod>
  readonly #parts: Parts
  /** Both are keyed by `keyOf`. */
  readonly #timers = new Map<string, Stop>()
  readonly #stuck = new Set<string>()

  constructor(parts: Parts) {
    this.#parts = parts
    const onObject = (key: string, before: PendingPod | undefined, after: PendingPod | undefined): void =>
      this.#onPod(key, before, after)
    this.mirror = new Mirror(pendingPods, { ...parts, onObject })
  }

  stop(): void {
    for (const cancel of this.#timers.values()) cancel()
  }

  /** The first of the Service's pods that has been pending for too long. */
  stuckPodOf({ namespace, selector }: Service): PendingPod | undefined {
    const wanted = Object.entries(selector)
    if (wanted.length === 0) return undefined
    return [...this.#stuck]
      .flatMap((key) => this.mirror.objects.get(key) ?? [])
      .filter((pod) => pod.namespace === namespace && !pod.isTerminating)
      .filter(({ labels }) => wanted.every(([key, value]) => labels[key] === value))
      .toSorted((a, b) => compareText(a.name, b.name))[0]
  }

  #onPod(key: string, before: PendingPod | undefined, after: PendingPod | undefined): void {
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
