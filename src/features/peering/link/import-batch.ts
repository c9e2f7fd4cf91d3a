/** Collects the writes of several services into log entries that each take a few milliseconds to apply. */
import { isFailure } from '../../../base/failure.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { RowWrite } from '../core/import-plan.ts'
import type { PeeringRef } from '../state/peerings.ts'
import { rowsPerEntry } from './sweep.ts'

/** Below the most that one write may take from the registry's reserve. */
const replacementGrowthMax = 16_384

/** What is left of a write after the registry has refused its batch once, and after it has refused it twice. */
const reductions: readonly ((write: RowWrite) => RowWrite | undefined)[] = [
  // One service's new instance must not keep another's deployment from the reserve.
  (write) => (write.isAddition ? undefined : write),
  (write) => (write.growth > 0 ? write.fallback : write),
]

export class ImportBatch {
  readonly #registry: Pick<Registry, 'write'>
  readonly #peering: PeeringRef
  readonly #refused = new Map<string, string>()
  #growth = 0
  #replacementGrowth = 0
  #writes: { readonly service: string; readonly write: RowWrite }[] = []
  #arrived: string[] = []

  constructor(registry: Pick<Registry, 'write'>, { name, id }: PeeringRef) {
    this.#registry = registry
    this.#peering = { name, id }
  }

  /** The services whose writes the registry's quota has cut short, with its reason. */
  get refused(): ReadonlyMap<string, string> {
    return this.#refused
  }

  /** What the waiting writes will add. */
  get growth(): number {
    return this.#growth
  }

  get isFull(): boolean {
    const count = Math.max(this.#writes.length, this.#arrived.length)
    return count >= rowsPerEntry || this.#replacementGrowth > replacementGrowthMax
  }

  add(service: string, write: RowWrite): void {
    this.#writes.push({ service, write })
    this.#growth += write.growth
    if (!write.isAddition) this.#replacementGrowth += write.growth
  }

  /** Call it after the last write of an awaited service. */
  noteArrival(service: string): void {
    this.#arrived.push(service)
  }

  async flush(): Promise<void> {
    if (this.#writes.length + this.#arrived.length > 0) await this.#writeWhatFits(reductions)
    this.#writes = []
    this.#arrived = []
    this.#growth = this.#replacementGrowth = 0
  }

  /** Resolves when all earlier writes of this leader are applied. */
  barrier(): Promise<void> {
    return this.#write([])
  }

  async #writeWhatFits([reduce, ...further]: typeof reductions): Promise<void> {
    try {
      await this.#write(this.#writes.map(({ write }) => write))
    } catch (error) {
      if (!reduce || !isFailure(error, 'limits.state-quota')) throw error
      this.#writes = this.#writes.flatMap(({ service, write }) => {
        const rest = reduce(write)
        if (rest !== write) this.#refused.set(service, error.message)
        return rest ? [{ service, write: rest }] : []
      })
      await this.#writeWhatFits(further)
    }
  }

  async #write(writes: readonly RowWrite[]): Promise<void> {
    await this.#registry.write({
      type: 'change-imports',
      ...this.#peering,
      put: writes.flatMap(({ put }) => put ?? []),
      statuses: writes.flatMap(({ status }) => (status ? [status] : [])),
      removed: writes.flatMap(({ removed }) => removed ?? []),
      isReplacement: !writes.some(({ isAddition }) => isAddition),
      arrived: this.#arrived,
    })
  }
}
