/** Intentions and conditions on requests, in words. */
import { serviceLink, viewLink, withParameters } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { list, say, sentence, verbatim } from '../parts/language.js'

/**
 * @import { HttpMatch, Intention, ValueMatch } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Verdict } from './decision.js'
 */

const verdicts = /** @type {const} */ ({
  allow: 'allowed',
  deny: 'denied',
  'by-request': 'byRequest',
  unknown: 'verdictUnknown',
})

/** @param {Verdict} verdict */
export const verdictText = (verdict) => say(verdicts[verdict])

/**
 * An icon and a word. A denial is often intended, so it uses neither the colours nor the shapes of health states.
 * @param {Verdict} verdict
 */
export const verdictMark = (verdict) =>
  h('span.verdict', { class: verdict }, h('i.sign', { class: verdict }), verdictText(verdict))

/** The form for its HTTP permissions. @param {Pick<Intention, 'SourceName' | 'DestinationName'>} intention */
export const rulesLink = ({ SourceName: source, DestinationName: destination }) =>
  withParameters(viewLink('intentions/rules'), { source, destination })

/** @param {'intentions' | 'entries'} current */
export function meshTabs(current) {
  const tab = (/** @type {string} */ path, /** @type {string} */ name) =>
    h('a', { href: viewLink(path), 'aria-current': path === current && 'page' }, name)
  return h(
    'nav.mesh-tabs',
    { 'aria-label': say('serviceMesh') },
    tab('intentions', say('intentions')),
    tab('entries', say('configEntries')),
  )
}

/** @param {string} name */
export const linkTo = (name) => h('a', { href: serviceLink(name) }, verbatim(name))

/** @param {Pick<Intention, 'SourceName' | 'SourcePeer' | 'DestinationName'>} intention @param {(name: string) => Child} [named] */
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

/** All conditions must match. Undefined if there are none. @param {HttpMatch} [match] */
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
