/** Collects the writes of several services into log entries that each take a few milliseconds to apply. */
import { isFailure } from '../../../base/failure.ts'
import type { Registry } from '../../../ports/registry.ts'
import { withoutGrowth, type RowWrite } from '../core/import-plan.ts'
import type { ChangeImports } from '../state/imports.ts'
import type { PeeringRef } from '../state/peerings.ts'
import { rowsPerEntry } from './sweep.ts'

/** Below the most that one write may take from the registry's reserve. */
const replacementGrowthMax = 16_384

export class ImportBatch {
  /** The services whose writes the registry's quota has cut short, with its reason. */
  readonly refused = new Map<string, string>()
  /** What the waiting writes will add. */
  growth = 0
  readonly #registry: Registry
  readonly #peering: PeeringRef
  #writes: RowWrite[] = []
  #services = new Set<string>()
  #arrived: string[] = []
  #isReplacement = true

  constructor(registry: Registry, { name, id }: PeeringRef) {
    this.#registry = registry
    this.#peering = { name, id }
  }

  get isFull(): boolean {
    const usesReserve = this.#isReplacement && this.growth > replacementGrowthMax
    return usesReserve || Math.max(this.#writes.length, this.#arrived.length) >= rowsPerEntry
  }

  add(service: string, write: RowWrite): void {
    this.#writes.push(write)
    this.#services.add(service)
    this.growth += write.growth
    if (write.isAddition) this.#isReplacement = false
  }

  /** Call it after the last write of an awaited service. */
  noteArrival(service: string): void {
    this.#arrived.push(service)
  }

  async flush(): Promise<void> {
    if (this.#writes.length + this.#arrived.length === 0) return
    try {
      await this.#write(this.#writes)
    } catch (error) {
      if (!isFailure(error, 'limits.state-quota')) throw error
      for (const service of this.#services) this.refused.set(service, error.message)
      await this.#write(this.#writes.map(withoutGrowth))
    }
    this.#writes = []
    this.#services = new Set()
    this.#arrived = []
    this.#isReplacement = true
    this.growth = 0
  }

  /** Resolves when all earlier writes of this leader are applied. */
  async barrier(): Promise<void> {
    await this.#write([])
  }

  async #write(writes: readonly RowWrite[]): Promise<void> {
    const command: ChangeImports = {
      type: 'change-imports',
      ...this.#peering,
      put: writes.flatMap(({ put }) => put ?? []),
      statuses: writes.flatMap(({ status }) => (status ? [status] : [])),
      removed: writes.flatMap(({ removed }) => removed ?? []),
      isReplacement: this.#isReplacement,
      arrived: this.#arrived,
    }
    await this.#registry.write(command)
  }
}
