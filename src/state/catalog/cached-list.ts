import type { InstanceMark } from '../changes.ts'
import type { History } from '../history.ts'

/** The rows of a list are sorted by slot. Several rows may have the same one. */
export interface ListSource<Row> {
  /** All rows in order, a few at a time. Later changes may or may not be included. */
  all(): Iterable<readonly Row[]>
  rowsIn(slot: string): readonly Row[]
  slotOf(row: Row): string
  /** Undefined if the change does not concern this list. */
  changedBy(mark: InstanceMark): string | undefined
}

/** The catalog's current index and its latest changes. */
export interface Progress {
  readonly index: () => number
  readonly changes: History<InstanceMark>
}

/** Each row is at least as new as the log entry `index`. */
interface Rows<Row> {
  readonly index: number
  readonly rows: readonly Row[]
}

interface Draft<Row> extends Rows<Row> {
  readonly rows: Row[]
  readonly rest: Iterator<readonly Row[]>
}

/** The number of rows that can be processed in under a millisecond. */
const rowsAtOnce = 1_000

/** A long list that is built once, in steps. After that, only the slots that have changed are re-read. */
export class CachedList<Row> {
  readonly #source: ListSource<Row>
  readonly #progress: Progress
  #kept: Rows<Row> | undefined
  /** Shared by all callers that are building the list, because thousands of clients may wait for it. */
  #draft: Draft<Row> | undefined

  constructor(source: ListSource<Row>, progress: Progress) {
    this.#source = source
    this.#progress = progress
  }

  /** The current rows. They never change. */
  rows(): readonly Row[] {
    while (!this.#isUsable()) this.#step()
    const rows = this.#updated(this.#kept?.rows ?? [], this.#changedSlots())
    this.#kept = { index: this.#progress.index(), rows }
    return rows
  }

  /** Returns the steps that make `rows` fast, or undefined if it is already. */
  prepare(): Iterable<unknown> | undefined {
    if (this.#changedSlots().size > rowsAtOnce) this.#kept = undefined
    return this.#isUsable() ? undefined : this.#steps()
  }

  *#steps(): Generator<unknown> {
    do {
      yield
      if (!this.#isUsable()) this.#step()
    } while (this.#draft)
    // If the catalog changed faster than the history can follow, this builds the list in one step instead of trying forever.
    this.rows()
  }

  #isUsable(): boolean {
    return this.#kept !== undefined && this.#kept.index >= this.#progress.changes.forgotten
  }

  #changedSlots(): ReadonlySet<string> {
    const marks = this.#kept && this.#progress.changes.after(this.#kept.index, () => true)
    return new Set(marks?.flatMap((mark) => this.#source.changedBy(mark) ?? []))
  }

  #step(): void {
    const draft = (this.#draft ??= this.#begin())
    for (let count = 0; count < rowsAtOnce;) {
      const next = draft.rest.next()
      if (next.done) {
        this.#kept = draft
        this.#draft = undefined
        return
      }
      for (const row of next.value) draft.rows.push(row)
      count += Math.max(1, next.value.length)
    }
  }

  #begin(): Draft<Row> {
    return { index: this.#progress.index(), rows: [], rest: this.#source.all()[Symbol.iterator]() }
  }

  #updated(rows: readonly Row[], slots: ReadonlySet<string>): readonly Row[] {
    if (slots.size === 0) return rows
    const updated = rows.slice()
    let length = 0
    let next = 0
    const copyTo = (end: number): void => {
      while (next < end) updated[length++] = rows[next++] as Row
    }
    for (const slot of [...slots].toSorted()) {
      copyTo(this.#placeOf(slot, rows))
      while (next < rows.length && this.#source.slotOf(rows[next] as Row) === slot) next++
      for (const row of this.#source.rowsIn(slot)) updated[length++] = row
    }
    copyTo(rows.length)
    updated.length = length
    return updated
  }

  /** The first position whose row does not come before the slot. */
  #placeOf(slot: string, rows: readonly Row[]): number {
    let [from, to] = [0, rows.length]
    while (from < to) {
      const middle = (from + to) >> 1
      if (this.#source.slotOf(rows[middle] as Row) < slot) from = middle + 1
      else to = middle
    }
    return from
  }
}
