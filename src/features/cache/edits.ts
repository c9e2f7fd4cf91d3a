/** The difference between two lists. It refers to rows by position, so the receiver needs neither keys nor an order. */

/** Either `count` rows of the old list from `start` on, or a new row. */
export type Edit<Row> = readonly [start: number, count: number] | { readonly row: Row }

/** Rows count as equal if they are the same object or string. Takes linear time. */
export function diff<Row>(before: readonly Row[], after: readonly Row[]): readonly Edit<Row>[] {
  const shared = Math.min(before.length, after.length)
  let front = 0
  while (front < shared && before[front] === after[front]) front++
  let back = 0
  while (front + back < shared && before.at(-1 - back) === after.at(-1 - back)) back++
  const positions = new Map<Row, number>()
  for (let at = front; at < before.length - back; at++) positions.set(before[at] as Row, at)

  const edits: ([number, number] | { readonly row: Row })[] = []
  const keep = (start: number, count: number): void => {
    const last = edits.at(-1)
    if (Array.isArray(last) && last[0] + last[1] === start) last[1] += count
    else if (count > 0) edits.push([start, count])
  }
  keep(0, front)
  for (const row of after.slice(front, after.length - back)) {
    const at = positions.get(row)
    if (at === undefined) edits.push({ row })
    else keep(at, 1)
  }
  keep(before.length - back, back)
  return edits
}

/** Returns the new list, with what `convert` makes of each new row. Throws a `RangeError` if the edits do not fit. */
export function patch<Sent, Row>(
  before: readonly Row[],
  edits: readonly Edit<Sent>[],
  convert: (row: Sent) => Row,
): Row[] {
  const after: Row[] = []
  for (const edit of edits) {
    if ('row' in edit) {
      after.push(convert(edit.row))
      continue
    }
    const [start, count] = edit
    if (!(start >= 0 && start + count <= before.length)) {
      throw new RangeError(`an edit keeps ${count} rows from ${start} of a list of ${before.length}`)
    }
    for (let at = start; at < start + count; at++) after.push(before[at] as Row)
  }
  return after
}
