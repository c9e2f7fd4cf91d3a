/** The state of the cluster in one sentence. */
import type { ComponentChildren } from 'preact'
import { facts } from '../history/names.tsx'
import type { Incident } from '../incidents/incidents.ts'
import { titleOf } from '../incidents/wording.tsx'
import { say } from '../parts/language.tsx'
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
  notifications: 'notificationsInTrouble',
  pending: 'loading',
  'visible-is-well': 'visibleIsWell',
  'all-is-well': 'allIsWell',
} as const

export function Headline({ verdict }: { verdict: Verdict }): ComponentChildren {
  const { kind, count, state, servers, incidents } = verdict
  const [first] = incidents
  return (
    <header class="headline">
      <h1 tabIndex={-1}>
        <StateMark state={state} />
        <span>{kind === 'failures' ? inNeed(verdict) : say(titles[kind], { count })}</span>
      </h1>
      {kind === 'failures' && first?.hasSpread && (
        <p class="impact">{reachOf(first, incidents.length - 1)}</p>
      )}
      <p>{kind !== 'unknown' && outlook(servers)}</p>
    </header>
  )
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
