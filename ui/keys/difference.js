/** The difference between two texts: by line, and by word within a changed line. */

/**
 * @typedef {{ kind: 'same' | 'removed' | 'added', text: string }} Piece
 *
 * @typedef {object} Line
 * @property {Piece['kind'] | 'gap'} kind
 * @property {string} text
 * @property {number} [number] in the new text; for a removed line, in the old one
 * @property {readonly Piece[]} [pieces] of a line that resembles the one that it replaces, or that replaces it
 */

/** Time and memory grow with the square of the changes. Beyond this many, everything between them counts as changed. */
const changesMax = { lines: 2_000, words: 200 }
/** Unchanged lines around each change. */
const contextLines = 2

/**
 * The changed lines with some lines around them; empty if the texts are equal.
 *
 * @param {string} before
 * @param {string} after
 * @returns {readonly Line[]}
 */
export function difference(before, after) {
  // A trailing newline does not start another line.
  const end = before.endsWith('\n') && after.endsWith('\n') ? -1 : undefined
  let [old, current] = [0, 0]
  /** @type {Line[]} */
  const lines = compare(
    before.slice(0, end).split('\n'),
    after.slice(0, end).split('\n'),
    changesMax.lines,
  ).map((piece) => {
    if (piece.kind !== 'added') old++
    if (piece.kind !== 'removed') current++
    return { ...piece, number: piece.kind === 'removed' ? old : current }
  })
  const kinds = lines.map(({ kind }) => kind[0]).join('')
  for (const { 1: removed = '', 2: added = '', index } of kinds.matchAll(/(?<!r)(r+)(a+)/g))
    for (let at = index; at < index + Math.min(removed.length, added.length, changesMax.words); at++)
      markWords(/** @type {Line} */ (lines[at]), /** @type {Line} */ (lines[at + removed.length]))
  return shorten(lines)
}

/** @param {Line} removed @param {Line} added */
function markWords(removed, added) {
  const wordsOf = (/** @type {Line} */ { text }) => text.match(/\p{Script=Han}|[\p{L}\p{N}_]+|\s+|./gsu) ?? []
  const pieces = compare(wordsOf(removed), wordsOf(added), changesMax.words)
  if (!pieces.some(({ kind, text }) => kind === 'same' && text.trim() !== '')) return
  removed.pieces = joined(pieces.filter(({ kind }) => kind !== 'added'))
  added.pieces = joined(pieces.filter(({ kind }) => kind !== 'removed'))
}

/** Joins neighbours of the same kind. @param {readonly Piece[]} pieces */
function joined(pieces) {
  /** @type {Piece[]} */
  const runs = []
  for (const { kind, text } of pieces) {
    const last = runs.at(-1)
    if (last?.kind === kind) last.text += text
    else runs.push({ kind, text })
  }
  return runs
}

/** @param {Piece['kind']} kind @param {readonly string[]} texts @returns {Piece[]} */
const piecesOf = (kind, texts) => texts.map((text) => ({ kind, text }))

/** @param {readonly string[]} old @param {readonly string[]} current @param {number} most changes to look for */
function compare(old, current, most) {
  const shorter = Math.min(old.length, current.length)
  let [start, end] = [0, 0]
  while (start < shorter && old[start] === current[start]) start++
  while (end < shorter - start && old.at(-1 - end) === current.at(-1 - end)) end++
  const [left, right] = [old.slice(start, old.length - end), current.slice(start, current.length - end)]
  return [
    ...piecesOf('same', old.slice(0, start)),
    ...(fewestChanges(left, right, most) ?? [...piecesOf('removed', left), ...piecesOf('added', right)]),
    ...piecesOf('same', old.slice(old.length - end)),
  ]
}

/**
 * Myers' algorithm. Round `d` has, for each number of removals among `d` changes, the furthest position in `old`.
 *
 * @param {readonly string[]} old
 * @param {readonly string[]} current
 * @param {number} most
 */
function fewestChanges(old, current, most) {
  /** @type {Int32Array[]} */
  const rounds = []
  for (let changes = 0; changes <= most; changes++) {
    const round = new Int32Array(changes + 1)
    for (let removals = 0; removals <= changes; removals++) {
      const shift = changes - 2 * removals
      let { at } = stepFrom(rounds.at(-1), removals)
      while (at < old.length && old[at] === current[at + shift]) at++
      round[removals] = at
      if (at === old.length && at + shift === current.length)
        return pathTo([...rounds, round], removals, { old, current })
    }
    rounds.push(round)
  }
  return undefined
}

/** The better of the two changes that lead here. @param {Int32Array | undefined} previous @param {number} removals */
function stepFrom(previous, removals) {
  if (!previous) return { at: 0, isRemoval: false }
  const [byRemoval, byAddition] = [(previous[removals - 1] ?? -2) + 1, previous[removals] ?? -1]
  return { at: Math.max(byRemoval, byAddition), isRemoval: byRemoval > byAddition }
}

/**
 * @param {readonly Int32Array[]} rounds
 * @param {number} removals in the last round
 * @param {{ old: readonly string[], current: readonly string[] }} texts
 */
function pathTo(rounds, removals, { old, current }) {
  /** @type {Piece[][]} */
  const backwards = []
  for (let changes = rounds.length - 1; changes >= 0; changes--) {
    const { at, isRemoval } = stepFrom(rounds[changes - 1], removals)
    backwards.push(piecesOf('same', old.slice(at, rounds[changes]?.[removals])))
    if (changes === 0) break
    const text = (isRemoval ? old[at - 1] : current[at + changes - 2 * removals - 1]) ?? ''
    backwards.push([{ kind: isRemoval ? 'removed' : 'added', text }])
    if (isRemoval) removals--
  }
  return backwards.reverse().flat()
}

/** Replaces what is far from any change. @param {readonly Line[]} lines @returns {readonly Line[]} */
function shorten(lines) {
  const isNear = new Uint8Array(lines.length)
  for (const [place, { kind }] of lines.entries())
    if (kind !== 'same') isNear.fill(1, Math.max(0, place - contextLines), place + contextLines + 1)
  if (!isNear.includes(1)) return []
  return lines.flatMap((each, place) =>
    isNear[place] ? [each] : place === 0 || isNear[place - 1] ? [{ kind: 'gap', text: '' }] : [],
  )
}
