/** Vertices, edges and causes in words. */
import { withoutColours } from '../parts/health.js'
import { kindText } from '../catalog/proxies.js'
import { linkTo } from '../mesh/wording.js'
import { inDatacenter, root } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say, sentence, verbatim } from '../parts/language.js'
import { stateMark, stateWord } from '../parts/states.js'
import { hasFailingProxies, healthyOf, lacksProxies, totalOf } from './calls.js'

/**
 * @import { Edge, Vertex } from '../mesh/answers.d.ts'
 * @import { Calls } from './calls.js'
 */

const evidences = /** @type {const} */ ({
  upstream: 'upstream',
  failover: 'byFailover',
  gateway: 'byGateway',
  xds: 'byXds',
  token: 'byOwnToken',
  address: 'byAddress',
  host: 'byHost',
  intention: 'byIntention',
})

/** @param {Vertex} vertex */
export function nameOf({ Kind, Name = '', Count: count = 0, Hosts: [host] = [], Group, IsAll }) {
  if (Group) return Group.label || say('unknownReaders')
  if (Kind === 'more') return say(IsAll ? 'countCallers' : 'moreCallers', { count })
  if (Kind !== 'hosts') return Name
  return count === 1 && host ? host : say('countHosts', { count })
}

/** @param {Vertex} vertex */
export function linkOf(vertex) {
  const { Name: name, Datacenter: datacenter } = vertex
  if (name === undefined) return verbatim(nameOf(vertex))
  if (!datacenter) return linkTo(name)
  return h(
    'a',
    { href: inDatacenter(`${root}services/${encodeURIComponent(name)}`, datacenter) },
    verbatim(name),
  )
}

/** Whether its proxies are worse than its instances. @param {Vertex} vertex */
const isAboutProxies = (vertex) =>
  hasFailingProxies(vertex) && (vertex.State === 'passing' || lacksProxies(vertex))

/** @param {Vertex} vertex */
function wordOf(vertex) {
  const { Kind, State: state, Datacenter: datacenter } = vertex
  if (Kind === 'more') return ''
  if (Kind === 'hosts') return say('unknownReader')
  if (datacenter) return say('elsewhere', { datacenter })
  if (isAboutProxies(vertex)) return say(lacksProxies(vertex) ? 'proxiesDown' : 'proxiesFailing')
  return state === 'absent' ? say('vertexAbsent') : state ? stateWord(state) : say('vertexHidden')
}

/** Its state, with the number of healthy instances. @param {Vertex} vertex */
export function healthText(vertex) {
  const counted = isAboutProxies(vertex) ? vertex.Proxies : vertex.Instances
  return counted && totalOf(counted) > 0
    ? `${wordOf(vertex)} · ${healthyOf(counted)}/${totalOf(counted)}`
    : wordOf(vertex)
}

/** Names the members of a group that are in trouble, or else counts all. @param {Calls} calls @param {Vertex} group */
export function groupText(calls, { Members: members = [], Group: group }) {
  const troubled = members.map(calls.vertex).filter(calls.isUnhealthy)
  const [first, second] = troubled
  if (!first) return say(group?.label ? 'countServices' : 'countReaders', { count: members.length })
  if (second) return say('troubledOf', { troubled: troubled.length, count: members.length })
  // The box has little room, and already shows the name's prefix.
  const [name, prefix] = [nameOf(first), group?.key ?? '']
  const rest = name.startsWith(prefix) && name.slice(prefix.length + 1)
  return say('isNow', { name: rest || name, state: wordOf(first) })
}

/** @param {Calls} calls @param {Vertex} vertex */
export function markOf(calls, vertex) {
  const { Name, Kind, State: state } = vertex
  if (Kind === 'group') return h('i.mark', { class: calls.lookOf(vertex) })
  if (Name === undefined) return h('i.glyph', { class: Kind })
  return state && state !== 'absent' && !isAboutProxies(vertex)
    ? stateMark(state, '')
    : h('i.mark', { class: calls.lookOf(vertex) })
}

/** A colour, a shape and a word. @param {Calls} calls @param {Vertex} vertex */
export const healthMark = (calls, vertex) =>
  h('span.condition', { class: calls.lookOf(vertex) }, markOf(calls, vertex), healthText(vertex))

/** The output of the worst check. @param {Vertex} vertex */
export const reasonOf = ({ Instances, Proxies }) =>
  verbatim(withoutColours(Instances?.Reason ?? Proxies?.Reason ?? ''))

/** The evidence for the call. @param {Edge} edge */
export function evidenceTags({ Evidence: all, Through: through = [] }) {
  const shown = all.length > 1 ? all.filter((each) => each !== 'intention') : all
  return h(
    'span.tags',
    shown.map((each) =>
      h('span', { class: each === 'host' || each === 'address' ? 'inferred' : '' }, say(evidences[each])),
    ),
    through.map((name) => h('span', sentence('askedAs', { name }))),
  )
}

/** For screen readers. @param {Calls} calls @param {Vertex} vertex */
export function descriptionOf(calls, vertex) {
  const { ID, Kind, Name } = vertex
  if (Kind === 'more') return nameOf(vertex)
  if (Kind === 'group')
    return say('isNow', {
      name: say('groupNamed', { name: nameOf(vertex) }),
      state: groupText(calls, vertex),
    })
  const failing = calls
    .outOf(ID)
    .filter(calls.fails)
    .map(({ To }) => nameOf(calls.vertex(To)))
  return [
    `${nameOf(vertex)} ${healthText(vertex)}`,
    Name !== undefined && kindText(Kind),
    say('countsOfCalls', { callers: calls.into(ID).length, upstreams: calls.outOf(ID).length }),
    failing.length > 0 && say('callsFailTo', { names: failing.join(say('comma')) }),
  ]
    .filter(Boolean)
    .join(say('comma'))
}
