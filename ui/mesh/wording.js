/** Intentions and conditions on requests, in words. */
import { serviceLink } from '../parts/addresses.js'
import { h } from '../parts/dom.js'
import { list, say, sentence, verbatim } from '../parts/language.js'

/**
 * @import { HttpMatch, Intention, ValueMatch } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Verdict } from './decision.js'
 */

const verdicts = /** @type {const} */ ({
  allow: ['passing', 'allowed'],
  deny: ['critical', 'denied'],
  'by-request': ['warning', 'byRequest'],
  unknown: ['unknown', 'verdictUnknown'],
})

/** @param {Verdict} verdict */
export const verdictText = (verdict) => say(verdicts[verdict][1])

/** A colour, a shape and a word. @param {Verdict} verdict */
export function verdictMark(verdict) {
  const [look] = verdicts[verdict]
  return h('span.verdict', { class: look }, h('i.mark', { class: look }), verdictText(verdict))
}

/** @param {string} name */
export const linkTo = (name) => h('a', { href: serviceLink(name) }, verbatim(name))

/** @param {Intention} intention @param {(name: string) => Child} [named] */
export function endsOf(
  { SourceName: source, SourcePeer: peer, DestinationName: destination },
  named = verbatim,
) {
  const end = (/** @type {string} */ name) => (name === '*' ? say('allServices') : named(name))
  return h(
    'span.ends',
    peer ? sentence('ofPeer', { name: source, peer }) : end(source),
    arrow(),
    end(destination),
  )
}

export const arrow = () => h('span.arrow', { role: 'img', 'aria-label': say('callsTo') }, ' → ')

/** In the order in which they are tried. @param {Intention | undefined} intention @param {Verdict} policy */
export function permissionList(intention, policy) {
  const permissions = intention?.Permissions ?? []
  return (
    permissions.length > 0 &&
    h(
      'ol.rules',
      permissions.map(({ Action, HTTP }) =>
        h('li', verdictMark(Action), h('span', conditionsOf(HTTP) ?? say('everyRequest'))),
      ),
      h('li', verdictMark(policy), h('span', list([say('otherRequests'), say('byDefault')]))),
      h('li', h('small', say('onlyEnvoy'))),
    )
  )
}

/** All of them must hold. Undefined if there are none. @param {HttpMatch} [match] */
export function conditionsOf(match = {}) {
  const { PathExact: Exact, PathPrefix: Prefix, PathRegex: Regex, CaseInsensitive: IgnoreCase } = match
  const conditions = list([
    match.Methods?.length && code(match.Methods.join(' | ')),
    (Exact || Prefix || Regex) && condition([say('requestPath')], { Exact, Prefix, Regex, IgnoreCase }),
    ...(match.Header ?? []).map((each) =>
      condition(sentence('headerNamed', { name: code(each.Name) }), each),
    ),
    ...(match.QueryParam ?? []).map((each) =>
      condition(sentence('parameterNamed', { name: code(each.Name) }), each),
    ),
  ])
  return conditions.length > 0 ? conditions : undefined
}

/** @param {string | undefined} text */
const code = (text) => h('code', verbatim(text))

const comparisons = /** @type {const} */ ([
  ['Exact', 'partIs'],
  ['Prefix', 'partStarts'],
  ['Suffix', 'partEnds'],
  ['Contains', 'partContains'],
  ['Regex', 'partMatches'],
])

/** @param {readonly Child[]} part of the request @param {ValueMatch} match */
function condition(part, match) {
  const [field, text] = comparisons.find(([name]) => match[name]) ?? []
  const plain =
    field && text ? sentence(text, { part, value: code(match[field]) }) : sentence('partPresent', { part })
  const cased = match.IgnoreCase ? sentence('inAnyCase', { condition: plain }) : plain
  return match.Invert ? sentence('inverted', { condition: cased }) : cased
}
