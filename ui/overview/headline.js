/** The state of the cluster in one sentence. */
import { h } from '../parts/dom.js'
import { say, sentence } from '../parts/language.js'
import { stateMark, stateWord } from '../parts/states.js'
import { outlook } from './servers.js'

/**
 * @import { Cause } from '../catalog/causes.js'
 * @import { Verdict } from './verdict.js'
 */

const titles = /** @type {const} */ ({
  unknown: 'stateUnknown',
  'no-leader': 'clusterHasNoLeader',
  'servers-down': 'serversDown',
  'servers-in-trouble': 'serversInTrouble',
  'health-outdated': 'healthIsOutdated',
  'agents-in-trouble': 'agentsInTrouble',
  notifications: 'notificationsInTrouble',
  pending: 'loading',
  'visible-is-well': 'visibleIsWell',
  'all-is-well': 'allIsWell',
})

/** @param {Verdict} verdict */
export function headline({ kind, count, state, servers, causes }) {
  const title = kind === 'failures' ? inNeed(causes) : say(titles[kind], { count })
  return h(
    'header.headline',
    h('h1', { tabindex: -1 }, stateMark(state), h('span', title)),
    h('p', kind !== 'unknown' && outlook(servers)),
  )
}

/** Names what needs attention if it is only one thing. @param {readonly Cause[]} causes */
function inNeed(causes) {
  const [first, ...others] = causes
  if (!first) return undefined
  if (others.length === 0)
    return first.service
      ? sentence('serviceIs', { name: first.name, state: [stateWord(first.state)] })
      : sentence('needAttention', { what: first.name, count: 1 })
  const nodes = causes.filter(({ kind }) => kind === 'node').length
  const services = causes.length - nodes
  const [one, other] = [say('countNodes', { count: nodes }), say('countServices', { count: services })]
  const what = nodes === 0 ? other : services === 0 ? one : say('both', { one, other })
  return say('needAttention', { what, count: causes.length })
}
