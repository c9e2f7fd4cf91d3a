/** Displays health as a colour, a shape and a word, so that it does not depend on any one of them. */
import { h } from './dom.js'
import { duration, say, sentence, verbatim } from './language.js'
import { stateMark as mark, toneOf } from './states.js'
import { isMaintenance, rankOf, states } from './vocabulary.ts'

/**
 * @import { Check, Timeline } from '../answers.d.ts'
 * @import { State } from './vocabulary.ts'
 * @import { Counts } from './counts.ts'
 */

export { mark }

/** @param {Readonly<Partial<Record<State, number>>>} counts */
export function bar(counts) {
  return h(
    'span.bar',
    { 'aria-hidden': 'true' },
    states.map((state) => !!counts[state] && h('i', { class: toneOf(state), '--share': counts[state] })),
  )
}

/** `2 critical, 1 warning`. @param {Counts} counts */
export function inWords(counts) {
  const { passing, warning, critical } = counts
  if (passing + warning + critical === 0) return say('noChecks')
  const bad = [
    critical > 0 && say('countCritical', { count: critical }),
    warning > 0 && say('countWarning', { count: warning }),
  ].filter(Boolean)
  return bad.length > 0 ? bad.join(say('comma')) : say(passing === 1 ? 'passing' : 'allPassing')
}

/**
 * Critical checks come first and are expanded.
 *
 * @param {readonly Check[]} checks @param {(check: Check) => import('./dom.js').Child} [buttonsOf]
 * @param {Timeline} [timeline] knows which checks have had no result yet
 */
export function checkList(checks, buttonsOf, timeline) {
  const starting = timeline?.Checks?.filter(({ Status }) => Status === 'starting').map(
    ({ CheckID }) => CheckID,
  )
  const stateOf = (/** @type {Check} */ check) => {
    if (isMaintenance(check)) return 'maintenance'
    return check.Status === 'critical' && starting?.includes(check.CheckID) ? 'starting' : check.Status
  }
  const sorted = checks.toSorted((a, b) => rankOf(stateOf(a)) - rankOf(stateOf(b)))
  return h(
    'div.checks',
    sorted.map((check) => {
      const facts = [
        check.Type,
        check.Interval && say('everyInterval', { interval: duration(check.Interval) }),
        check.CheckID,
      ]
      return h(
        'details',
        { key: `${check.Node} ${check.CheckID}`, open: check.Status !== 'passing' },
        h(
          'summary',
          mark(stateOf(check)),
          h('b', verbatim(check.Name)),
          h('small', { translate: 'no' }, facts.filter(Boolean).join(' · ')),
        ),
        check.Notes !== '' && h('p', verbatim(check.Notes)),
        (check.Output !== '' || check.Notes === '') && output(check.Output),
        buttonsOf?.(check),
      )
    }),
  )
}

/** Strips the terminal colour codes that scripts write. @param {string} text */
export const withoutColours = (text) => text.replaceAll(/\p{Cc}\[[\d;]*m/gu, '')

/** Long output can be scrolled with the keyboard. @param {string} given */
function output(given) {
  return given
    ? h('pre', { tabindex: 0, translate: 'no', dir: 'auto' }, withoutColours(given))
    : h('p.empty', say('noOutput'))
}

/** A one-line summary of the worst failing check and its output. @param {readonly Check[]} checks worst first */
export function reason(checks) {
  const [first] = checks
  if (!first) return []
  // The same check on other instances adds no information.
  const count = new Set(checks.map(({ Name }) => Name)).size - 1
  const [line = ''] = withoutColours(first.Output || first.Notes)
    .trim()
    .split('\n')
  return [
    line === '' ? verbatim(first.Name) : sentence('isNow', { name: first.Name, state: verbatim(line) }),
    count > 0 && [' · ', say('otherChecks', { count })],
  ]
}
