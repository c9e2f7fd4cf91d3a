/** Finds the rows in the text of a JSON list without parsing them. */

/**
 * Returns the text of each object in a list of objects. Rows that `known` has in the same order are only compared, which is many
 * times faster than scanning them. So the number of scanned rows grows with the change, not with the list.
 */
export function objectsIn(list: string, known: readonly string[] = []): string[] {
  const rows: string[] = []
  /** The position in `known` of the row that probably follows. */
  let next = 0
  /** While rows differ, the known ones from `next` to `searched`, with their positions. */
  const ahead = new Map<string, number>()
  let searched = 0
  for (let at = list.indexOf('{'); at >= 0;) {
    const expected = known[next]
    // No object is the beginning of another, so equal text is the whole row.
    let row = list.slice(at, at + (expected?.length ?? 0))
    let position: number | undefined = next
    if (row !== expected) {
      row = list.slice(at, endOfObject(list, at))
      // The search advances twice as fast as the list, so that it passes any number of removed rows.
      const end = Math.min(searched + 2, known.length)
      for (; searched < end; searched++) ahead.set(known[searched] as string, searched)
      position = ahead.get(row)
    }
    if (position !== undefined) {
      next = searched = position + 1
      if (ahead.size > 0) ahead.clear()
    }
    rows.push(row)
    at = list.indexOf('{', at + row.length)
  }
  return rows
}

const quote = 0x22
const backslash = 0x5c
const openBrace = 0x7b
const closeBrace = 0x7d

/** Returns the position after the object that begins at `start`. */
function endOfObject(text: string, start: number): number {
  let depth = 0
  let at = start
  do {
    if (at >= text.length) throw new SyntaxError('the list ends within a row')
    const unit = text.charCodeAt(at++)
    if (unit === quote) at = endOfString(text, at)
    else if (unit === openBrace) depth++
    else if (unit === closeBrace) depth--
  } while (depth > 0)
  return at
}

/** `start` is the position after the opening quote. */
function endOfString(text: string, start: number): number {
  let at = start
  while (at < text.length) {
    const unit = text.charCodeAt(at++)
    if (unit === quote) break
    if (unit === backslash) at++
  }
  return at
}
