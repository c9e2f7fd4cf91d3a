/** The row of a failure, or of a cause that has no health of its own. */
import type { ComponentChildren } from 'preact'
import type { Cause } from '../catalog/causes.ts'
import { DismissButton, HealthyShare } from '../catalog/service-health.tsx'
import { SilenceLabel } from '../catalog/silences.tsx'
import { firstFew } from '../history/names.tsx'
import { Since } from '../history/past.tsx'
import type { Actions } from '../parts/actions.tsx'
import { nodeLink, serviceLink, viewLink, withParameters } from '../parts/addresses.ts'
import { clusterNow } from '../parts/clock.ts'
import { dateOf, lengthOf, say, sentence, verbatim } from '../parts/language.tsx'
import { StateMark, stateWord, toneOf } from '../parts/states.tsx'
import { isFailure } from '../parts/vocabulary.ts'
import { downIn, type Incident } from './incidents.ts'
import type { Subject } from './suspect.ts'
import { areDown, reasonOf } from './wording.tsx'

export function CauseRow({ incident, actions }: { incident: Incident; actions: Actions }): ComponentChildren {
  const { subject, state, since } = incident
  if (subject.kind === 'failure')
    return <FailureRow failure={subject.failure} incident={incident} actions={actions} />
  const { name = incident.name, kind, href, why } = describe(incident, subject)
  return (
    <a class="row cells" href={href}>
      <StateMark state={state} />
      <span class="name">
        <b>{verbatim(name)}</b>
        {kind && <span class="kind">{kind}</span>}
        <LikelyLabel incident={incident} />
      </span>
      {since !== undefined && (
        <span class="past word">
          <time
            class={`since is-${toneOf(state)[0]}`}
            dateTime={new Date(since).toISOString()}
            title={say('since', { time: dateOf(new Date(since)) })}
          >
            {say('incidentFor', { time: lengthOf(clusterNow() - since) })}
          </time>
        </span>
      )}
      <span class="why whole">
        {why}
        <TakenDown incident={incident} />
      </span>
    </a>
  )
}

function describe(
  { name }: Incident,
  subject: Exclude<Subject, { kind: 'failure' }>,
): { name?: string; kind?: string; href: string; why: string } {
  if (subject.kind === 'upstream')
    return {
      href: serviceLink(name),
      why: say(subject.state === 'maintenance' ? 'calledInMaintenance' : 'calledWithoutInstance'),
    }
  if (subject.kind === 'intention') {
    const { source, count } = subject
    return {
      name: source === undefined ? name : `${source} → ${name}`,
      kind: say('kindIntention'),
      href: withParameters(viewLink('intentions'), { search: `${source ?? ''} ${name}`.trim() }),
      why: say('neededCallsDenied', { count }),
    }
  }
  const why = say(subject.of === 'nodes' ? 'nodesFailHere' : 'servicesFailHere', subject)
  if (subject.kind === 'host') return { kind: say('node'), href: nodeLink(name), why }
  return { kind: say('kindZone'), href: withParameters(viewLink('nodes'), { search: `=${name}` }), why }
}

/** With `incident`, the failure is its cause. */
export function FailureRow({
  failure,
  incident,
  actions,
}: {
  failure: Cause
  incident?: Incident
  actions: Actions
}): ComponentChildren {
  const { kind, name, state, timeline, service } = failure
  return (
    <div class="failure">
      <a class="row cells" href={service ? serviceLink(name) : nodeLink(name)}>
        <StateMark state={state} />
        <span class="name">
          <b>{verbatim(name)}</b>
          {!service && <span class="kind">{say('node')}</span>}
          {incident && <LikelyLabel incident={incident} />}
          <SilenceLabel kind={kind} name={name} />
        </span>
        <span class={`past word ${toneOf(state)}`}>
          {timeline && isFailure(timeline.State) ? <Since timeline={timeline} /> : stateWord(state)}
        </span>
        <span class="why whole">
          <span class="reason">{reasonOf(failure)}</span>
          {incident && <TakenDown incident={incident} />}
        </span>
        <span class="amount">{state !== 'gone' && <Extent failure={failure} />}</span>
      </a>
      {state === 'gone' && <DismissButton name={name} actions={actions} />}
    </div>
  )
}

function Extent({ failure: { name, service, affected = [] } }: { failure: Cause }): ComponentChildren {
  if (!service)
    return (
      affected.length > 0 && <span class="unknown">{say('affectsServices', { count: affected.length })}</span>
    )
  return (
    <HealthyShare
      service={service.decisive}
      text={service.decisive.Name === name ? 'healthyOf' : 'proxiesHealthy'}
    />
  )
}

function LikelyLabel({ incident }: { incident: Incident }): ComponentChildren {
  return incident.victims.length > 0 && <span class="kind likely">{say('likelyCause')}</span>
}

/** That a node takes its instances down is a fact. With victims, `DownServices` names them all. */
function TakenDown({ incident: { down, victims } }: { incident: Incident }): ComponentChildren {
  if (down.length === 0 || victims.length > 0) return undefined
  return <span class="critical">{sentence('takesDown', { names: firstFew(down) })}</span>
}

/** Stands above a likely cause. If that guess is wrong, it must not have folded an outage away. */
export function DownServices({ incident }: { incident: Incident }): ComponentChildren {
  const names = downIn([incident])
  if (names.length === 0 || incident.victims.length === 0) return undefined
  return (
    <div class="row down-services">
      <StateMark state="down" label="" />
      <span>{areDown(names, 90)}</span>
    </div>
  )
}
