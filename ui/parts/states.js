/** The colour, shape and word of each state. */
import { h } from './dom.js'
import { say } from './language.js'
import { isFailure, isOutage } from './vocabulary.ts'

/** @import { State } from './vocabulary.ts' */

const words = /** @type {const} */ ({
  gone: 'stateGone',
  down: 'stateDown',
  critical: 'critical',
  flapping: 'stateFlapping',
  degraded: 'stateDegraded',
  warning: 'warning',
  starting: 'stateStarting',
  maintenance: 'inMaintenance',
  passing: 'passing',
})

/** @param {State} state */
export const stateWord = (state) => say(words[state])

/** The class that gives a text its colour, and the name of that colour's variable. @param {State} state */
export const toneOf = (state) => (isOutage(state) ? 'critical' : isFailure(state) ? 'warning' : state)

/** The classes of a mark. @param {State} state */
export const lookOf = (state) => [...new Set([toneOf(state), state])].join(' ')

/** @param {State} state @param {string} [title] empty if the word is beside it */
export function stateMark(state, title = stateWord(state)) {
  return h('i.mark', { class: lookOf(state), ...(title ? { role: 'img', 'aria-label': title } : {}) })
}

/** `isDoubtful`: the row is passing, but that may be out of date. @param {State} state @param {boolean} isDoubtful */
export const rowMark = (state, isDoubtful) =>
  isDoubtful ? stateMark('warning', say('lastKnownPassing')) : stateMark(state)
