/** Marks the changed words in the difference between two texts. */
import {
  compare,
  difference as byLine,
  type Line as PlainLine,
  type Piece,
} from '../../src/key-plan/difference.ts'

export type { Piece }

export interface Line extends PlainLine {
  /** Of a line that resembles the one that it replaces, or that replaces it. */
  pieces?: readonly Piece[]
}

/** Beyond these changes or milliseconds, everything between the first and the last change counts as changed. */
const wordLimit = { maxEditLength: 200, timeout: 250 }

/** The changed lines with some lines around them; empty if the texts are equal. */
export function difference(before: string, after: string): readonly Line[] {
  const lines: readonly Line[] = byLine(before, after)
  const kinds = lines.map(({ kind }) => kind[0]).join('')
  const deadline = Date.now() + wordLimit.timeout
  for (const { 1: removed = '', 2: added = '', index } of kinds.matchAll(/(?<!r)(r+)(a+)/g))
    for (let at = index; at < index + Math.min(removed.length, added.length) && Date.now() < deadline; at++)
      markWords(lines[at] as Line, lines[at + removed.length] as Line)
  return lines
}

function markWords(removed: Line, added: Line): void {
  const wordsOf = ({ text }: Line) => text.match(/\p{Script=Han}|[\p{L}\p{N}_]+|\s+|./gsu) ?? []
  const pieces = compare(wordsOf(removed), wordsOf(added), wordLimit)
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
