/** Chooses the overview's headline. Pure, so the cluster simulator can check it. */
import { alive, causesOf, takesNoTraffic } from '../catalog/causes.js'
import { isOfNotifications, needsAction } from '../catalog/condition-groups.js'

/**
 * @import { Check, Cluster, Timeline } from '../answers.d.ts'
 * @import { Cause, Resident } from '../catalog/causes.js'
 * @import { ConditionGroup } from '../catalog/condition-groups.js'
 * @import { Listed } from '../catalog/listed.js'
 *
 * @typedef {object} Server
 * @property {string} name
 * @property {string} address
 * @property {boolean} leads
 * @property {boolean} voter
 * @property {boolean} up
 * @property {number | undefined} index newest entry of its log; 0 or undefined if unknown
 *
 * @typedef {object} Facts
 * @property {Cluster | undefined} cluster undefined if the reader may not see the servers
 * @property {Cluster | undefined} [leadersView] as reported by the leader, which knows the logs of the others
 * @property {readonly Resident[]} nodes from `residents`
 * @property {readonly Listed[]} services from `listedServices`
 * @property {readonly Check[]} failing all checks that do not pass
 * @property {readonly ConditionGroup[]} conditions from `groupConditions`
 * @property {(node: string) => Timeline | undefined} [timelineOf]
 * @property {boolean} [isOutdated] a request for nodes, services or servers has failed
 * @property {'pending' | 'failed' | undefined} [gap] a request that could reveal more trouble has no answer
 * @property {boolean} [isPartial] the reader may not see everything
 *
 * @typedef {'unknown' | 'no-leader' | 'servers-down' | 'failures' | 'servers-in-trouble' | 'health-outdated'
 *   | 'agents-in-trouble' | 'notifications' | 'pending' | 'visible-is-well' | 'all-is-well'} Kind
 * @typedef {ReturnType<typeof verdictOf>} Verdict
 */

/** @param {Facts} facts */
export function verdictOf(facts) {
  const { nodes, services, failing, timelineOf = () => undefined } = facts
  const servers = serversOf(facts)
  const causes = causesOf(nodes, services, failing, timelineOf)
  const urgent = facts.conditions.filter(needsAction)
  const { kind, count = 0 } = kindOf(facts, servers, causes) ?? kindOfConditions(urgent) ?? calm(facts)
  const isRed = kind === 'no-leader' || servers.some(isLost) || causes.some(takesNoTraffic)
  /** @type {'passing' | 'starting' | 'warning' | 'critical'} */
  const state =
    kind === 'pending'
      ? 'starting'
      : kind.endsWith('is-well')
        ? 'passing'
        : isRed && kind !== 'unknown'
          ? 'critical'
          : 'warning'
  return { kind, count, state, servers, causes }
}

/** @param {Server} server */
const isLost = ({ voter, up }) => voter && !up

/**
 * Only the loss of the leader takes priority over failing services.
 *
 * @param {Facts} facts @param {readonly Server[]} servers @param {readonly Cause[]} causes
 * @returns {{ kind: Kind, count?: number } | undefined}
 */
function kindOf({ cluster, isOutdated }, servers, causes) {
  if (isOutdated) return { kind: 'unknown' }
  if (cluster && !servers.some(({ leads }) => leads)) return { kind: 'no-leader' }
  const count = servers.filter(isLost).length
  const onlyServers = causes.every(
    ({ kind, name }) => kind === 'node' && servers.some((each) => each.name === name),
  )
  if (count > 0 && onlyServers) return { kind: 'servers-down', count }
  return causes.length > 0 ? { kind: 'failures' } : undefined
}

/** @param {readonly ConditionGroup[]} urgent @returns {{ kind: Kind, count?: number } | undefined} */
function kindOfConditions(urgent) {
  const ofAgents = urgent.filter((each) => !isOfNotifications(each))
  const count = new Set(ofAgents.flatMap(({ servers }) => servers)).size
  if (count > 0) return { kind: 'servers-in-trouble', count }
  if (ofAgents.some(({ code }) => code === 'health-outdated')) return { kind: 'health-outdated' }
  if (ofAgents.length === 0) return urgent.length > 0 ? { kind: 'notifications' } : undefined
  // A row counts more nodes than it names.
  const named = new Set(ofAgents.flatMap(({ nodes }) => nodes)).size
  return { kind: 'agents-in-trouble', count: Math.max(named, ...ofAgents.map((each) => each.count)) }
}

/** @param {Facts} facts @returns {{ kind: Kind, count?: number }} */
function calm({ gap, isPartial }) {
  if (gap) return { kind: gap === 'failed' ? 'unknown' : 'pending' }
  return { kind: isPartial ? 'visible-is-well' : 'all-is-well' }
}

/** Combines Raft and gossip. @param {Facts} facts @returns {readonly Server[]} */
function serversOf({ cluster, leadersView, nodes }) {
  const indexes = new Map(leadersView?.Servers.map(({ ID, LastIndex }) => [ID, LastIndex]))
  const up = new Set(nodes.filter(({ state }) => state === alive).map(({ id }) => id))
  const servers = (cluster?.Servers ?? []).map(({ ID, Node, Address, Leader, Voter }) => ({
    name: Node,
    address: Address,
    leads: Leader,
    voter: Voter,
    up: up.has(ID),
    index: indexes.get(ID),
  }))
  return servers.toSorted((a, b) => a.name.localeCompare(b.name, undefined, { numeric: true }))
}
