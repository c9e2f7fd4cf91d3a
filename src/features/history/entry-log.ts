import type { CustomStore, ReportChange } from '../../state/schema/custom-store.ts'
import { foldCase } from '../../state/topics.ts'
import { bytesOf, evict } from './eviction.ts'
import type { Entry } from './records.ts'

/** The entries of the history, oldest first. */
export class EntryLog implements CustomStore {
  bytes = 0
  #entries: Entry[] = []
  /** The same entries, by case-folded service name. */
  readonly #byService = new Map<string, Entry[]>()
  /** The changes of node checks in the latest log entry that had any, by case-folded node name. */
  #nodeChanges = { index: 0, byNode: new Map<string, Entry[]>() }
  readonly #report: ReportChange

  constructor(report: ReportChange) {
    this.#report = report
  }

  /** 0 if there are no entries. Eviction always retains the newest entry. */
  get lastId(): number {
    return this.#entries.at(-1)?.id ?? 0
  }

  /** The oldest entry after which none was evicted. */
  get firstUnbroken(): Entry | undefined {
    const last = this.#entries.length - 1
    return this.#entries[positionIn(this.#entries, ({ id }, at) => this.lastId - id === last - at)]
  }

  /** Returns the entries with a higher ID, oldest first. IDs are missing where entries were evicted. */
  after(id: number, service?: string): readonly Entry[] {
    return this.#from((entry) => entry.id > id, service)
  }

  /** Like `after`, for an entry that a restore may have undone: IDs repeat then, but indexes do not. */
  afterEntry(id: number, index: number, service?: string): readonly Entry[] {
    return this.#from(
      (entry) => (entry.createIndex === index ? entry.id > id : entry.createIndex > index),
      service,
    )
  }

  /** Returns the entries written after this index, or undefined if an eviction or a restore may have removed some. */
  allSince(index: number): readonly Entry[] | undefined {
    const start = positionIn(this.#entries, (entry) => entry.createIndex > index)
    const known = this.#entries[start - 1]
    const isWhole = known?.createIndex === index && this.lastId - known.id === this.#entries.length - start
    return isWhole ? this.#entries.slice(start) : undefined
  }

  #from(isLater: (entry: Entry) => boolean, service: string | undefined): readonly Entry[] {
    const entries = service === undefined ? this.#entries : (this.#byService.get(foldCase(service)) ?? [])
    return entries.slice(positionIn(entries, isLater))
  }

  /** Only valid while the log entry with this index is applied. */
  nodeChangesAt(index: number): Map<string, Entry[]> {
    if (this.#nodeChanges.index !== index) this.#nodeChanges = { index, byNode: new Map() }
    return this.#nodeChanges.byNode
  }

  append(entry: Entry, bytesMax: number): void {
    if (entry.serviceId === '' && entry.checkId !== '') {
      const [byNode, node] = [this.nodeChangesAt(entry.createIndex), foldCase(entry.node)]
      if (!byNode.get(node)?.push(entry)) byNode.set(node, [entry])
    }
    this.load(entry)
    this.#report(entry.createIndex, entry.id + entry.time)
    if (this.bytes > bytesMax) this.shrink(bytesMax, entry.createIndex)
  }

  shrink(bytesMax: number, index: number): void {
    if (this.bytes > bytesMax) {
      this.#entries = bytesMax === 0 ? [] : evict(this.#entries, bytesMax)
      this.bytes = bytesOf(this.#entries)
      this.#byService.clear()
      for (const entry of this.#entries) this.#addToService(entry)
    }
    this.#report(index, this.bytes)
  }

  copy(): readonly Entry[] {
    return this.#entries.slice()
  }

  load(entry: Entry): void {
    this.#entries.push(entry)
    this.#addToService(entry)
    this.bytes += entry.bytes
  }

  #addToService(entry: Entry): void {
    const service = foldCase(entry.serviceName)
    if (!this.#byService.get(service)?.push(entry)) this.#byService.set(service, [entry])
  }
}

/** Binary search for the first entry that `isLater` accepts. `isLater` must also accept all later entries. */
function positionIn(entries: readonly Entry[], isLater: (entry: Entry, at: number) => boolean): number {
  let [low, high] = [0, entries.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (isLater(entries[middle] as Entry, middle)) high = middle
    else low = middle + 1
  }
  return low
}
