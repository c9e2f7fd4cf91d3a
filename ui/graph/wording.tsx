/** Vertices, edges and causes in words. */
import type { ComponentChildren } from 'preact'
import { kindText } from '../catalog/proxies.ts'
import { verdictWord } from '../catalog/service-health.tsx'
import { inDatacenter, inNamespace, root, serviceLink } from '../parts/addresses.ts'
import { withoutColours } from '../parts/health.tsx'
import { list, say, sentence, verbatim } from '../parts/language.tsx'
import { StateMark } from '../parts/states.tsx'
import { isOutage } from '../parts/vocabulary.ts'
import type { Calls } from './calls.ts'
import { healthyOf, totalOf, type Edge, type Vertex } from './calls.ts'
import type { Group } from './groups.ts'

const evidences = {
  upstream: 'upstream',
  failover: 'byFailover',
  gateway: 'byGateway',
  xds: 'byXds',
  token: 'byOwnToken',
  address: 'byAddress',
  host: 'byHost',
  intention: 'byIntention',
} as const

export const groupName = ({ label, lacks }: Group): string =>
  label || (lacks ? say('withoutKey', { key: lacks }) : say('unknownReaders'))

export function nameOf({
  Kind,
  Name = '',
  Count: count = 0,
  Hosts: [host] = [],
  Group: group,
  IsAll,
}: Vertex) {
  if (group) return groupName(group)
  if (Kind === 'rest') return say('countServices', { count })
  if (Kind === 'more') return say(IsAll ? 'countCallers' : 'moreCallers', { count })
  if (Kind !== 'hosts') return Name
  return count === 1 && host ? host : say('countHosts', { count })
}

/** The page of a service. */
export function urlOf({ Name: name, Datacenter: datacenter }: Vertex): string | undefined {
  if (name === undefined) return undefined
  return datacenter
    ? inDatacenter(inNamespace(`${root}services/${encodeURIComponent(name)}`), datacenter)
    : serviceLink(name)
}

export function linkOf(vertex: Vertex): ComponentChildren {
  const [url, name] = [urlOf(vertex), verbatim(nameOf(vertex))]
  return url ? <a href={url}>{name}</a> : name
}

function wordOf(calls: Calls, vertex: Vertex): string {
  const { Kind, State: state, Datacenter: datacenter } = vertex
  if (Kind === 'more') return ''
  if (Kind === 'rest') return say('withOtherProblems')
  if (Kind === 'hosts') return say('unknownReader')
  if (datacenter) return say('elsewhere', { datacenter })
  const verdict = calls.verdictOf(vertex)
  if (!verdict) return say(state === 'absent' ? 'vertexAbsent' : 'vertexHidden')
  if (verdict.basis === 'hidden-instances') return say('partlyHidden')
  return verdict.basis === 'sidecars'
    ? say(isOutage(verdict.state) ? 'proxiesDown' : 'proxiesFailing')
    : verdictWord(verdict)
}

/** Its state, with the number of healthy instances. */
export function healthText(calls: Calls, vertex: Vertex): string {
  const [word, basis] = [wordOf(calls, vertex), calls.verdictOf(vertex)?.basis]
  const counted = basis === 'sidecars' ? vertex.Proxies : basis === 'instances' && vertex.Instances
  return counted && totalOf(counted) > 0 ? `${word} · ${healthyOf(counted)}/${totalOf(counted)}` : word
}

/** Names the member of a group that has a problem, or else counts. */
export function groupText(calls: Calls, { Members = [], Group: group }: Vertex): string {
  const members = Members.map(calls.vertex)
  const troubled = members.filter(calls.hasProblem)
  const [first, second] = troubled
  if (!first) return say(members[0]?.Name ? 'countServices' : 'countReaders', { count: members.length })
  // The box has little room, and already shows the name's prefix.
  const [name, prefix] = [nameOf(first), group?.key ?? '']
  const rest = name.startsWith(prefix) && /^[-_.](.+)/.exec(name.slice(prefix.length))?.[1]
  if (second || !calls.isUnhealthy(first))
    return say('troubledOf', {
      troubled: group?.members.filter(calls.hasProblem).length ?? 0,
      count: group?.members.length ?? 0,
    })
  return say('isNow', { name: rest || name, state: wordOf(calls, first) })
}

interface MarkProps {
  readonly calls: Calls
  readonly vertex: Vertex
}

export function VertexMark({ calls, vertex }: MarkProps): ComponentChildren {
  if (vertex.Kind === 'hosts' || vertex.Kind === 'more') return <i class={`glyph ${vertex.Kind}`} />
  const verdict = calls.verdictOf(vertex)
  return verdict ? <StateMark state={verdict.state} label="" /> : <i class={`mark ${calls.lookOf(vertex)}`} />
}

/** A colour, a shape and a word. */
export function HealthMark({ calls, vertex }: MarkProps): ComponentChildren {
  return (
    <span class={`condition ${calls.lookOf(vertex)}`}>
      <VertexMark calls={calls} vertex={vertex} />
      {healthText(calls, vertex)}
    </span>
  )
}

/** The output of a service's worst check, or what is known about hosts. */
export function detailsOf(vertex: Vertex): ComponentChildren {
  const { Kind, Instances, Proxies, Hosts = [], Candidates = [], Count = 0 } = vertex
  if (Kind !== 'hosts') return verbatim(withoutColours(Instances?.Reason ?? Proxies?.Reason ?? ''))
  const hosts = [list(Hosts.map(verbatim)), Count > Hosts.length && ' …']
  return [
    Count > 1 && Hosts.length > 0 && [sentence('readsFrom', { hosts }), ' '],
    Candidates.length > 0
      ? sentence('mayBeOneOf', { names: list(Candidates.map(verbatim)) })
      : say('noCandidate'),
  ]
}

export function EvidenceTags({ edge: { Evidence: all, Through = [] } }: { edge: Edge }): ComponentChildren {
  const shown = all.length > 1 ? all.filter((each) => each !== 'intention') : all
  return (
    <span class="tags">
      {shown.map((each) => (
        <span key={each} class={each === 'host' || each === 'address' ? 'inferred' : ''}>
          {say(evidences[each])}
        </span>
      ))}
      {Through.map((name) => (
        <span key={name}>{sentence('askedAs', { name })}</span>
      ))}
    </span>
  )
}

/** For screen readers. */
export function descriptionOf(calls: Calls, vertex: Vertex): string {
  const { ID, Kind, Name } = vertex
  if (Kind === 'more' || Kind === 'rest') return `${nameOf(vertex)} ${wordOf(calls, vertex)}`.trim()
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
    `${nameOf(vertex)} ${healthText(calls, vertex)}`,
    Name !== undefined && kindText(Kind),
    say('countsOfCalls', { callers: calls.into(ID).length, upstreams: calls.outOf(ID).length }),
    failing.length > 0 && say('callsFailTo', { names: failing.join(say('comma')) }),
  ]
    .filter(Boolean)
    .join(say('comma'))
}
