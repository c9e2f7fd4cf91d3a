/** Who may call a service, and whom it may call. */
import { h } from '../parts/dom.js'
import { say, sentence, verbatim } from '../parts/language.js'
import { optional } from '../parts/live.js'
import { decider, servicesOf } from './decision.js'
import { Matches, current } from './reads.js'
import { linkTo, permissionList, verdictMark } from './wording.js'

/**
 * @import { Chain, Upstream } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Live, Page } from '../parts/live.js'
 * @import { Decision, Verdict } from './decision.js'
 * @typedef {(source: string, destination: string, other: string) => { health: Child, explain: Child, isDead: boolean }} About what a row adds to a call with the service `other`
 * @typedef {{ name: string, via: Set<string>, isUnresolved?: boolean }} Target a service, and the upstreams that lead to it
 */

const rowsAtOnce = 10
/** Each chain costs a request. The routing of further upstreams is shown as unknown. */
const chainsMax = 100

/** @param {Page} page @param {string} name @returns {Live<{ Chain: Chain }>} */
export const followChain = (page, name, everyMs = 3_000) =>
  optional(`/v1/discovery-chain/${encodeURIComponent(name)}`, page, everyMs)

/** The placeholder for a missing response. @param {Live<unknown>} live */
export function unknown({ refusal, headers }) {
  if (refusal !== '') return h('p.empty', sentence('cannotKnow', { reason: refusal }))
  return h('p.empty', say(headers ? 'verdictUnknown' : 'loading'))
}

/** The first rows of a list, and more on request. */
export class Rows {
  #max
  #redraw

  /** @param {() => void} redraw */
  constructor(redraw, atOnce = rowsAtOnce) {
    this.#max = atOnce
    this.#redraw = redraw
  }

  /** @template T @param {readonly T[]} items @param {(item: T) => Child} row @param {Child} [last] always shown */
  draw(items, row, last) {
    const count = items.length - this.#max
    const onclick = () => {
      this.#max += 100
      this.#redraw()
    }
    return [
      h('ul.rows', items.slice(0, this.#max).map(row), last),
      count > 0 && h('button', { onclick }, say('showMore', { count })),
    ]
  }
}

/** @param {Page} page @param {string} service @param {About} about */
export function callers(page, service, about) {
  const matches = new Matches(page, 'destination', service)
  const rows = new Rows(page.redraw)
  return () => {
    const { intentions, policy } = matches
    if (!intentions) return unknown(matches.live)
    const decide = decider(intentions, policy)
    const names = new Set(
      intentions.flatMap(({ SourceName: name, SourcePeer }) => (SourcePeer || name === '*' ? [] : name)),
    )
    return rows.draw(
      [...names],
      (name) => callRow(name, linkTo(name), decide(name, service), policy, about(name, service, name)),
      callRow('*', say(names.size > 0 ? 'allOtherServices' : 'allServices'), decide('*', service), policy),
    )
  }
}

/** @param {Page} page @param {string} service @param {About} about */
export function callees(page, service, about) {
  const matches = new Matches(page, 'source', service)
  const rows = new Rows(page.redraw)
  const targetsOf = upstreamTargets(page)
  return (/** @type {readonly Upstream[]} */ upstreams) => {
    const { intentions, policy } = matches
    const decide = decider(intentions ?? [], intentions ? policy : 'unknown')
    const targets = targetsOf(upstreams.filter(isLocalService))
    for (const { DestinationName: name } of intentions ?? []) {
      if (name !== '*' && !targets.has(name.toLowerCase()))
        targets.set(name.toLowerCase(), { name, via: new Set() })
    }
    const decided = [...targets.values()].map((target) => ({
      ...target,
      decision: decide(service, target.name),
    }))
    const urgency = (/** @type {(typeof decided)[number]} */ { name, via, decision }) =>
      via.size === 0 ? 0 : decision.verdict === 'deny' || about(service, name, name).isDead ? 2 : 1
    const others = new Map(
      upstreams.filter((each) => !isLocalService(each)).map((each) => [each.DestinationName, each]),
    )
    return [
      rows.draw(
        decided.toSorted((a, b) => urgency(b) - urgency(a)),
        (target) =>
          callRow(target.name, linkTo(target.name), target.decision, policy, {
            ...about(service, [...target.via][0] ?? target.name, target.name),
            target,
          }),
        [
          [...others.values()].map(foreignRow),
          callRow(
            '*',
            say(targets.size > 0 ? 'allOtherServices' : 'allServices'),
            decide(service, '*'),
            policy,
          ),
        ],
      ),
      !intentions && unknown(matches.live),
    ]
  }
}

/** @param {Upstream} upstream */
const isLocalService = ({ DestinationType, DestinationPeer }) =>
  DestinationType !== 'prepared_query' && !DestinationPeer

/** Returns the function that follows upstreams to their services, by their names in lower case. @param {Page} page */
function upstreamTargets(page) {
  /** @type {Map<string, Live<{ Chain: Chain }>>} */
  const chains = new Map()
  return (/** @type {readonly Upstream[]} */ upstreams) => {
    /** @type {Map<string, Target>} */
    const targets = new Map()
    for (const upstream of new Set(upstreams.map(({ DestinationName }) => DestinationName))) {
      if (upstream === '*') continue
      if (!chains.has(upstream) && chains.size < chainsMax)
        chains.set(upstream, followChain(page, upstream, 10_000))
      const live = chains.get(upstream)
      const chain = current(live)?.Chain
      for (const name of chain ? servicesOf(chain) : [upstream]) {
        const target = targets.get(name.toLowerCase()) ?? { name, via: new Set() }
        target.via.add(upstream)
        target.isUnresolved ||= !chain && (!live || live.headers !== undefined)
        targets.set(name.toLowerCase(), target)
      }
    }
    return targets
  }
}

/** @param {string} key @param {Child} title @param {Decision} decision @param {Verdict} policy @param {Partial<ReturnType<About>> & { target?: Target }} [more] */
function callRow(key, title, { verdict, intention }, policy, { health, explain, target } = {}) {
  const via = [...(target?.via ?? [])]
  const cause = intention
    ? sentence('decidedBy', {
        intention: [verbatim(intention.SourceName), ' → ', verbatim(intention.DestinationName)],
      })
    : say('byDefault')
  return h(
    'li',
    { key },
    h(
      'div.link.call',
      h('b', title),
      health,
      h(
        'span.how',
        h(
          'span.tags',
          via.map((name) => h('span', name === key ? say('upstream') : sentence('upstreamVia', { name }))),
        ),
        verdictMark(verdict),
        verdict !== 'unknown' && h('small', cause),
      ),
      explain,
      via.length > 0 && verdict === 'deny' && h('span.why.critical', say('upstreamDenied')),
      target?.isUnresolved === true && h('span.why', say('upstreamUnresolved')),
      permissionList(intention, policy),
    ),
  )
}

/** A row for an upstream whose target service the page cannot determine. @param {Upstream} upstream */
function foreignRow({ DestinationName: name, DestinationPeer: peer }) {
  return h(
    'li',
    h(
      'div.link.call',
      h('b', peer ? sentence('ofPeer', { name, peer }) : verbatim(name)),
      h(
        'span.how',
        h('span.tags', h('span', say('upstream')), !peer && h('span', say('preparedQuery'))),
        verdictMark('unknown'),
      ),
    ),
  )
}
