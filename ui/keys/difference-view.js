/** Draws the difference between two texts. */
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'
import { difference } from './difference.js'

/** @import { Line, Piece } from './difference.js' */

const linesMax = 2_000
/** Unchanged characters on each side of a change in a long line. */
const contextLength = 120
const signs = { same: '  ', removed: '- ', added: '+ ', gap: '⋯' }

/** Undefined if the texts are equal. Without `before`, all lines are new. @param {string | undefined} before @param {string} after */
export function differenceView(before, after) {
  const lines = before === undefined ? allNew(after) : difference(before, after)
  if (lines.length === 0) return undefined
  const count = lines.length - linesMax
  return h(
    'pre.difference',
    { translate: 'no', tabindex: 0, 'aria-label': say('changes') },
    lines
      .slice(0, linesMax)
      .map(({ kind, text, number, pieces }) =>
        h(
          'span',
          { class: kind, 'data-line': number },
          signs[kind],
          pieces?.map(piece) ?? (kind === 'same' ? short(text) : text),
          '\n',
        ),
      ),
    count > 0 && h('span.gap', say('moreLines', { count })),
  )
}

/** @param {string} text @returns {readonly Line[]} */
const allNew = (text) =>
  text
    .replace(/\n$/, '')
    .split('\n')
    .map((line, place) => ({ kind: 'added', text: line, number: place + 1 }))

/** A carriage return would be an invisible change. @param {Piece} piece */
const piece = ({ kind, text }) =>
  kind === 'same' ? short(text) : h(kind === 'added' ? 'ins' : 'del', text.replaceAll('\r', '␍'))

/** @param {string} text */
const short = (text) =>
  text.length > 3 * contextLength ? `${text.slice(0, contextLength)} ⋯ ${text.slice(-contextLength)}` : text
