import type { InstanceCounts } from '../reader.ts'
import type { ServiceRecord } from '../records.ts'

/** Counts instances as they come and go, so that no reader walks the catalog. */
export class InstanceCounter {
  readonly #byKind = new Map<string, number>()
  #all = 0
  #native = 0
  #billable = 0

  get all(): number {
    return this.#all
  }

  count({ kind, name, connect }: ServiceRecord, sign: 1 | -1): void {
    const ofKind = (this.#byKind.get(kind) ?? 0) + sign
    if (ofKind === 0) this.#byKind.delete(kind)
    else this.#byKind.set(kind, ofKind)
    this.#all += sign
    if (connect?.native) this.#native += sign
    if (kind === '' && name !== 'consul') this.#billable += sign
  }

  copy(): InstanceCounts {
    return { byKind: new Map(this.#byKind), native: this.#native, billable: this.#billable }
  }
}
