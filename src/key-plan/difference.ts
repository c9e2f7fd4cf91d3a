/** The difference between two texts, by line. */
import { diffArrays } from 'diff'

export interface Piece {
  readonly kind: 'same' | 'removed' | 'added'
  text: string
}

export interface Line {
  readonly kind: Piece['kind'] | 'gap'
  readonly text: string
  /** In the new text; for a removed line, in the old one. */
  readonly number?: number
}

/** Beyond these changes or milliseconds, everything between the first and the last change counts as changed. */
const lineLimit = { maxEditLength: 2_000, timeout: 500 }
/** Unchanged lines around each change. */
const contextLines = 2

/** The changed lines with some lines around them; empty if the texts are equal. */
export function difference(before: string, after: string): readonly Line[] {
  // A trailing newline does not start another line.
  const end = before.endsWith('\n') && after.endsWith('\n') ? -1 : undefined
  let [old, current] = [0, 0]
  const lines: Line[] = compare(
    before.slice(0, end).split('\n'),
    after.slice(0, end).split('\n'),
    lineLimit,
  ).map((piece) => {
    if (piece.kind !== 'added') old++
    if (piece.kind !== 'removed') current++
    return { ...piece, number: piece.kind === 'removed' ? old : current }
  })
  return shorten(lines)
}

const piecesOf = (kind: Piece['kind'], texts: readonly string[]): Piece[] =>
  texts.map((text) => ({ kind, text }))

/** Compares lines, or the words of a line. */
export function compare(
  old: readonly string[],
  current: readonly string[],
  limit: typeof lineLimit,
): Piece[] {
  const shorter = Math.min(old.length, current.length)
  let [start, end] = [0, 0]
  while (start < shorter && old[start] === current[start]) start++
  while (end < shorter - start && old.at(-1 - end) === current.at(-1 - end)) end++
  const [left, right] = [old.slice(start, old.length - end), current.slice(start, current.length - end)]
  const changes = diffArrays(left, right, limit)?.flatMap(({ added, removed, value }) =>
    piecesOf(added ? 'added' : removed ? 'removed' : 'same', value),
  )
  return [
    ...piecesOf('same', old.slice(0, start)),
    ...(changes ?? [...piecesOf('removed', left), ...piecesOf('added', right)]),
    ...piecesOf('same', old.slice(old.length - end)),
  ]
}

/** Replaces what is far from any change. */
function shorten(lines: readonly Line[]): readonly Line[] {
  const isNear = new Uint8Array(lines.length)
  for (const [place, { kind }] of lines.entries())
    if (kind !== 'same') isNear.fill(1, Math.max(0, place - contextLines), place + contextLines + 1)
  if (!isNear.includes(1)) return []
  return lines.flatMap((each, place) =>
    isNear[place] ? [each] : place === 0 || isNear[place - 1] ? [{ kind: 'gap', text: '' }] : [],
  )
}
