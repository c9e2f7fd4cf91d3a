/** The traffic changes, oldest first. Their sizes and limits affect the replicated state, so changing them needs a new format level. */
import type { CustomStore, ReportChange } from '../../../state/schema/custom-store.ts'
import type { TrafficChange } from './record.ts'

export const changesMax = 10_000
/** The number of changes that a full log retains per intention, config entry and override part. */
export const ofSubjectMax = 32

export class ChangeLog implements CustomStore {
  bytes = 0
  #changes: TrafficChange[] = []
  readonly #report: ReportChange

  constructor(report: ReportChange) {
    this.#report = report
  }

  get oldest(): TrafficChange | undefined {
    return this.#changes[0]
  }

  append(change: TrafficChange, bytesMax: number): void {
    this.load(change)
    this.#report(change.createIndex, change.time + bytesOf(change))
    this.shrink(bytesMax, change.createIndex)
  }

  /** Frees an eighth more than necessary, so that this pass is rare. Subjects that change constantly lose their history first. */
  shrink(bytesMax: number, index: number): void {
    if (this.bytes <= bytesMax && this.#changes.length <= changesMax) return
    const counts = new Map<string, number>()
    const kept: TrafficChange[] = []
    this.bytes = 0
    for (const change of this.#changes.toReversed()) {
      const subject = subjectOf(change)
      const count = (counts.get(subject) ?? 0) + 1
      counts.set(subject, count)
      if (count > ofSubjectMax) continue
      if (8 * (this.bytes + bytesOf(change)) > 7 * bytesMax || 8 * kept.length >= 7 * changesMax) break
      kept.push(change)
      this.bytes += bytesOf(change)
    }
    this.#changes = kept.reverse()
    this.#report(index, this.bytes)
  }

  copy(): readonly TrafficChange[] {
    return this.#changes.slice()
  }

  load(change: TrafficChange): void {
    this.#changes.push(change)
    this.bytes += bytesOf(change)
  }
}

const subjectOf = ({ kind, entryKind, name, source, node, serviceId, fields }: TrafficChange): string =>
  [kind, entryKind, name, source, node, serviceId, kind === 'override' ? fields[0] : ''].join('\n')

const overheadBytes = 250

function bytesOf(change: TrafficChange): number {
  const { name, entryKind, source, node, serviceId, fields, from, to, reason, author } = change
  const texts = [name, entryKind, source, node, serviceId, ...fields, from, to, reason, author]
  return texts.reduce((sum, { length }) => sum + length, overheadBytes)
}

/** Returns the backup's changes, followed by this cluster's later changes, which the restore undoes. */
export function merged(
  saved: readonly TrafficChange[],
  present: readonly TrafficChange[],
): readonly TrafficChange[] {
  const { time: lastTime = 0, createIndex: lastIndex = 0 } = saved.at(-1) ?? {}
  const later = present.filter(({ time, createIndex }) => (time - lastTime || createIndex - lastIndex) > 0)
  return [...saved, ...later]
}
