/** A result that subscribers have, and the events that lead to it. All subscribers share the encoded events. */
import { TimeSlice } from '../../base/steps.ts'
import { encodeEvent } from './contract.ts'
import type { Topic } from './topics.ts'

/** Characters of JSON that are encoded in one step, which takes about a millisecond. */
const batchLength = 65_536

/** Agents accept messages of 4 MiB, and an event is shorter than its JSON of up to three bytes a character. */
const textPerEventMax = 1_000_000

interface Change {
  readonly row: string
  readonly isGone: boolean
}

export class View {
  readonly index: number
  readonly #topic: Topic
  readonly #body: Buffer
  #rows: readonly string[] | undefined
  #snapshot: Promise<readonly Buffer[]> | undefined
  readonly #changes = new WeakMap<View, readonly Buffer[]>()

  constructor(topic: Topic, index: number, body: Buffer) {
    this.#topic = topic
    this.index = index
    this.#body = body
  }

  /** Subscribers with the same permissions usually receive the same buffer. */
  has(index: number, body: Buffer): boolean {
    return this.index === index && (this.#body === body || this.#body.equals(body))
  }

  /** Events that add all rows. */
  snapshot(): Promise<readonly Buffer[]> {
    this.#snapshot ??= this.#encodeAll()
    return this.#snapshot
  }

  /** The events with all changes since an older view: none, one, or several if there are very many changes. */
  changesSince(older: View): readonly Buffer[] {
    return this.#changes.getOrInsertComputed(older, () => this.#encodeChanges(older))
  }

  #allRows(known: readonly string[] = []): readonly string[] {
    this.#rows ??= this.#topic.rows(this.#body.toString(), known)
    return this.#rows
  }

  async #encodeAll(): Promise<readonly Buffer[]> {
    const events: Buffer[] = []
    const slice = new TimeSlice()
    for (const batch of inBatches(this.#allRows().map(present), batchLength)) {
      if (events.length > 0 && slice.isUsedUp) await slice.renew()
      events.push(this.#encode(batch, this.index))
    }
    return events
  }

  /** Additions come first, so that the list is never empty in between. Only the last event wakes watchers. */
  #encodeChanges(older: View): readonly Buffer[] {
    const olderRows = older.#allRows()
    const [before, after] = differing(olderRows, this.#allRows(olderRows))
    const [known, kept] = [new Set(before), new Set(after)]
    const changed = after.filter((row) => !known.has(row))
    const { keyOf, peerOf } = this.#topic
    const successors = new Map(changed.map((row) => [keyOf(row), row]))
    const [replaced, gone]: [Change[], Change[]] = [[], []]
    for (const row of before.filter((each) => !kept.has(each))) {
      const successor = successors.get(keyOf(row))
      if (successor === undefined) gone.push({ row, isGone: true })
      // When sharing starts or ends, an import and a local instance may have the same node and ID. Newer agents would keep
      // both. Older ones take them for one, so a removal after the addition would remove the new one.
      else if (peerOf?.(row) !== peerOf?.(successor)) replaced.push({ row, isGone: true })
    }
    const changes = [...replaced, ...changed.map(present), ...gone]
    const batches = inBatches(changes, textPerEventMax)
    return batches.map((batch, at) =>
      this.#encode(batch, at === batches.length - 1 ? this.index : older.index),
    )
  }

  /** The index of the result applies to all events, because agents may use it for other queries. */
  #encode(changes: readonly Change[], Index: number): Buffer {
    const events = changes.map(({ row, isGone }) => ({ Index, ...this.#topic.event(row, isGone) }))
    return encodeEvent({ Index, EventBatch: { Events: events } })
  }
}

const present = (row: string): Change => ({ row, isGone: false })

function inBatches(changes: readonly Change[], textMax: number): readonly (readonly Change[])[] {
  const batches: Change[][] = []
  let length = Infinity
  for (const change of changes) {
    if (length + change.row.length > textMax) {
      batches.push([])
      length = 0
    }
    batches.at(-1)?.push(change)
    length += change.row.length
  }
  return batches
}

/** Both lists without the rows that they have in common at the start and the end. */
function differing(a: readonly string[], b: readonly string[]): [string[], string[]] {
  const shorter = Math.min(a.length, b.length)
  let start = 0
  while (start < shorter && a[start] === b[start]) start++
  let end = 0
  while (end < shorter - start && a[a.length - 1 - end] === b[b.length - 1 - end]) end++
  return [a.slice(start, a.length - end), b.slice(start, b.length - end)]
}
