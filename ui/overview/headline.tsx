/** The state of the cluster in one sentence. */
import type { ComponentChildren } from 'preact'
import { facts, firstFew } from '../history/names.tsx'
import { downIn, type Incident } from '../incidents/incidents.ts'
import { failureOf } from '../incidents/suspect.ts'
import { areDown, titleOf } from '../incidents/wording.tsx'
import { failuresOf } from '../namespaces/elsewhere.tsx'
import { shownNamespace } from '../parts/addresses.ts'
import { say, sentence } from '../parts/language.tsx'
import { StateMark } from '../parts/states.tsx'
import { outlook } from './servers.tsx'
import type { Verdict } from './verdict.ts'

const titles = {
  unknown: 'stateUnknown',
  'no-leader': 'clusterHasNoLeader',
  'servers-down': 'serversDown',
  'servers-in-trouble': 'serversInTrouble',
  'health-outdated': 'healthIsOutdated',
  'agents-in-trouble': 'agentsInTrouble',
  peerings: 'peeringsInTrouble',
  notifications: 'notificationsInTrouble',
  'outage-elsewhere': 'outagesElsewhere',
  'trouble-elsewhere': 'troubleElsewhere',
  pending: 'loading',
  'health-hidden': 'healthPartlyHidden',
  'visible-is-well': 'visibleIsWell',
  'all-is-well': 'allIsWell',
} as const

const namesLengthMax = 45

export function Headline({ verdict }: { verdict: Verdict }): ComponentChildren {
  const { kind, state, servers } = verdict
  const [title, detail] = linesOf(verdict)
  return (
    <header class="headline">
      <h1 tabIndex={-1}>
        <StateMark state={state} />
        <span>{title}</span>
      </h1>
      {detail && <p class="impact">{detail}</p>}
      <p>{kind !== 'unknown' && outlook(servers)}</p>
    </header>
  )
}

/** What is down is a fact, and its cause a guess. “cache is degraded” must not stand in for two outages. */
function linesOf(verdict: Verdict): [title: ComponentChildren, detail: ComponentChildren] {
  const { kind, count, incidents } = verdict
  const [[first], others, down] = [incidents, incidents.length - 1, downIn(incidents)]
  if (kind === 'production-outage') return linesOfProduction(verdict)
  if (kind === 'shared-down') {
    const names = verdict.sharedDown.map(({ Name }) => Name)
    return [areDown(names, namesLengthMax), say('sharedNamesDown', { count })]
  }
  if (kind === 'everything-hidden' || kind === 'services-hidden') {
    const title = kind === 'everything-hidden' ? 'nothingReadableIn' : 'noServiceReadableIn'
    return [sentence(title, { name: shownNamespace() }), undefined]
  }
  if (kind === 'outage-elsewhere' && count === 1)
    return [sentence('outageElsewhere', { name: verdict.downElsewhere[0] }), undefined]
  if (kind !== 'failures')
    return [
      say(titles[kind], { count }),
      kind !== 'unknown' && down.length > 0 && <b class="critical">{areDown(down, namesLengthMax)}</b>,
    ]
  if (!first || down.length === 0) return [inNeed(verdict), first?.hasSpread && reachOf(first, others)]
  const isCauseDown = failureOf(first)?.kind === 'service' && down[0] === first.name
  if (isCauseDown && down.length === 1) return [titleOf(first), reachOf(first, others)]
  const title = areDown(down, namesLengthMax)
  if (!isCauseDown || first.victims.length > 0)
    return [title, causeOf(first, others, downIn([first]).length === down.length)]
  const { name, affected } = first
  return [title, affected.length > 0 && sentence('causeAffects', { name, count: affected.length })]
}

function linesOfProduction({
  productionDown,
}: Verdict): [title: ComponentChildren, detail: ComponentChildren] {
  const [first, second] = productionDown
  if (first && !second) return [sentence('productionOutage', { name: first.Name }), failuresOf(first)]
  return [
    say('productionOutages', { count: productionDown.length }),
    firstFew(productionDown.map(({ Name }) => Name)),
  ]
}

function causeOf(incident: Incident, others: number, explainsAll: boolean): ComponentChildren {
  const { victims, affected } = incident
  const cause = <b>{titleOf(incident)}</b>
  const likely = explainsAll ? say('likelyCause') : say('likelyCauseOf', { count: victims.length })
  return facts([
    victims.length > 0 ? sentence('isNow', { name: [likely], state: cause }) : cause,
    affected.length > 0 && say('incidentAffects', { count: affected.length }),
    others > 0 && say('otherIncidents', { count: others }),
  ])
}

const reachOf = ({ victims, affected }: Incident, others: number): ComponentChildren =>
  facts([
    victims.length > 0 && say('likelyCauseOf', { count: victims.length }),
    affected.length > 0 && say('incidentAffects', { count: affected.length }),
    others > 0 && say('otherIncidents', { count: others }),
  ])

/** Names the cause of the first incident, unless it is one of several isolated failures. */
function inNeed({ incidents: [first], causes }: Verdict): ComponentChildren {
  if (first && (first.hasSpread || causes.length === 1)) return titleOf(first)
  const nodes = causes.filter(({ kind }) => kind === 'node').length
  const services = causes.length - nodes
  const [one, other] = [say('countNodes', { count: nodes }), say('countServices', { count: services })]
  const what = nodes === 0 ? other : services === 0 ? one : say('both', { one, other })
  return say('needAttention', { what, count: causes.length })
}
