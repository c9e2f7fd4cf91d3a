/** The difference between two texts: by line, and by word within a changed line. */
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
  /** Of a line that resembles the one that it replaces, or that replaces it. */
  pieces?: readonly Piece[]
}

/** Beyond these changes or milliseconds, everything between the first and the last change counts as changed. */
const limits = { lines: { maxEditLength: 2_000, timeout: 500 }, words: { maxEditLength: 200, timeout: 250 } }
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
    limits.lines,
  ).map((piece) => {
    if (piece.kind !== 'added') old++
    if (piece.kind !== 'removed') current++
    return { ...piece, number: piece.kind === 'removed' ? old : current }
  })
  const kinds = lines.map(({ kind }) => kind[0]).join('')
  const deadline = Date.now() + limits.words.timeout
  for (const { 1: removed = '', 2: added = '', index } of kinds.matchAll(/(?<!r)(r+)(a+)/g))
    for (let at = index; at < index + Math.min(removed.length, added.length) && Date.now() < deadline; at++)
      markWords(lines[at] as Line, lines[at + removed.length] as Line)
  return shorten(lines)
}

function markWords(removed: Line, added: Line): void {
  const wordsOf = ({ text }: Line) => text.match(/\p{Script=Han}|[\p{L}\p{N}_]+|\s+|./gsu) ?? []
  const pieces = compare(wordsOf(removed), wordsOf(added), limits.words)
  if (!pieces.some(({ kind, text }) => kind === 'same' && text.trim() !== '')) return
  removed.pieces = joined(pieces.filter(({ kind }) => kind !== 'added'))
  added.pieces = joined(pieces.filter(({ kind }) => kind !== 'removed'))
}

/** Joins neighbours of the same kind. */
function joined(pieces: readonly Piece[]): Piece[] {
  const runs: Piece[] = []
  for (const { kind, text } of pieces) {
    const last = runs.at(-1)
    if (last?.kind === kind) last.text += text
    else runs.push({ kind, text })
  }
  return runs
}

const piecesOf = (kind: Piece['kind'], texts: readonly string[]): Piece[] =>
  texts.map((text) => ({ kind, text }))

function compare(old: readonly string[], current: readonly string[], limit: typeof limits.lines): Piece[] {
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
