/** The state of the cluster in one sentence. */
import { takesNoTraffic } from '../catalog/causes.js'
import { h } from '../parts/dom.js'
import { say, sentence } from '../parts/language.js'
import { stateMark, stateWord } from '../parts/states.js'
import { outlook } from './servers.js'
import { isOfClients, isOfNotifications } from './warnings.js'

/**
 * @import { ServerCondition } from '../answers.d.ts'
 * @import { Cause } from '../catalog/causes.js'
 * @import { Server } from './servers.js'
 */

/**
 * Only the loss of the leader comes before failing services.
 *
 * @param {readonly Server[]} servers
 * @param {readonly Cause[]} causes
 * @param {{ conditions: readonly ServerCondition[], isPartial: boolean }} about whether records may be hidden
 */
export function headline(servers, causes, { conditions, isPartial }) {
  const { bad, hope } = outlook(servers)
  const isLeaderless = bad !== '' && !servers.some(({ leads }) => leads)
  const onlyServers = causes.every(
    ({ kind, name }) => kind === 'node' && servers.some((each) => each.name === name),
  )
  const title = isLeaderless || (bad && onlyServers) ? bad : (inNeed(causes) ?? calm(conditions, isPartial))
  const isRed = bad !== '' || causes.some(takesNoTraffic)
  const state = isRed ? 'critical' : causes.length + conditions.length > 0 ? 'warning' : 'passing'
  return h('header.headline', h('h1', { tabindex: -1 }, stateMark(state), h('span', title)), h('p', hope))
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

/** While no node or service fails. @param {readonly ServerCondition[]} conditions @param {boolean} isPartial */
function calm(conditions, isPartial) {
  const ofServers = conditions.filter((each) => !isOfNotifications(each) && !isOfClients(each))
  const count = new Set(ofServers.map(({ Node }) => Node)).size
  if (count > 0) return say('serversInTrouble', { count })
  if (conditions.some(isOfClients)) return say('healthIsOutdated')
  if (conditions.length > 0) return say('notificationsInTrouble')
  return say(isPartial ? 'visibleIsWell' : 'allIsWell')
}
