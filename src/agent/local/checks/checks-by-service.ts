import type { CheckData } from '../../../state/records.ts'

type Owned = Pick<CheckData, 'id' | 'serviceId'>

/** Finds the checks of a service without visiting the others. The empty service ID stands for the node. */
export class ChecksByService {
  /** The position of each check in the order of registration. */
  readonly #positions = new Map<string, Map<string, number>>()
  #added = 0

  /** A check that replaces another keeps its position, also if it moves to another service. */
  set({ id, serviceId }: Owned, before: Owned | undefined): void {
    const position = (before && this.#positions.get(before.serviceId)?.get(id)) ?? this.#added++
    if (before) this.delete(before)
    this.#positions.getOrInsertComputed(serviceId, () => new Map()).set(id, position)
  }

  delete({ id, serviceId }: Owned): void {
    const own = this.#positions.get(serviceId)
    if (own?.delete(id) && own.size === 0) this.#positions.delete(serviceId)
  }

  /** In the order of registration, which decides the output of an alias with several failing checks. */
  idsOf(...serviceIds: readonly string[]): string[] {
    const found = [...new Set(serviceIds)].flatMap((each) => [...(this.#positions.get(each) ?? [])])
    return found.toSorted(([, a], [, b]) => a - b).map(([id]) => id)
  }
}
