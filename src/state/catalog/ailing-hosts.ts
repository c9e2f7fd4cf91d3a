import { compareKeys } from '../../base/order.ts'
import { foldCase } from '../topics.ts'
import type { Host } from './host.ts'

/** Finds the few hosts with a check that does not pass, without visiting the others. */
export class AilingHosts {
  /** Also has every host that is new, or whose checks have changed, since the last read. So a write examines nothing. */
  readonly #candidates = new Set<Host>()

  changed(host: Host): void {
    this.#candidates.add(host)
  }

  removed(host: Host): void {
    this.#candidates.delete(host)
  }

  /** Sorted by case-folded name. */
  all(): readonly Host[] {
    for (const host of this.#candidates)
      if (host.shownChecks().every(({ status }) => status === 'passing')) this.#candidates.delete(host)
    const named = Array.from(this.#candidates, (host) => [foldCase(host.record.name), host] as const)
    return named.toSorted(compareKeys).map(([, host]) => host)
  }
}
