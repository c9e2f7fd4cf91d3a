/** Displays health as a colour, a shape and a word, so that it does not depend on any one of them. */
import { statuses } from './counts.js'
import { h } from './dom.js'
import { duration, say, sentence, verbatim } from './language.js'
import { stateMark as mark } from './states.js'

/**
 * @import { Check } from '../answers.d.ts'
 * @import { Counts } from './counts.js'
 */

export { mark }

/** @param {Counts} counts */
export function bar(counts) {
  return h(
    'span.bar',
    { 'aria-hidden': 'true' },
    statuses
      .toReversed()
      .map((status) => counts[status] > 0 && h('i', { class: status, '--share': counts[status] })),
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
 */
export function checkList(checks, buttonsOf) {
  const sorted = checks.toSorted((a, b) => statuses.indexOf(a.Status) - statuses.indexOf(b.Status))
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
          mark(check.Status),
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

/** Scripts write codes for the colours of a terminal. @param {string} text */
export const withoutColours = (text) => text.replaceAll(/\p{Cc}\[[\d;]*m/gu, '')

/** Long output can be scrolled with the keyboard. @param {string} given */
function output(given) {
  return given
    ? h('pre', { tabindex: 0, translate: 'no', dir: 'auto' }, withoutColours(given))
    : h('p.empty', say('noOutput'))
}

/** The worst of the failing checks and what it says, in a line. @param {readonly Check[]} checks worst first */
export function reason(checks) {
  const [first, ...others] = checks
  if (!first) return []
  const [line = ''] = withoutColours(first.Output || first.Notes)
    .trim()
    .split('\n')
  return [
    line === '' ? verbatim(first.Name) : sentence('isNow', { name: first.Name, state: verbatim(line) }),
    others.length > 0 && ` +${others.length}`,
  ]
}
