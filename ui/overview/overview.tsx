import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { MissingServices } from '../catalog/consumers.tsx'
import { SilenceList } from '../catalog/silences.tsx'
import { useFeed } from '../history/feed.ts'
import { IncidentList } from '../incidents/incident-list.tsx'
import { FailuresElsewhere } from '../namespaces/elsewhere.tsx'
import { ActionOutlet, useActions } from '../parts/actions.tsx'
import { isInDefault, namedNamespace, otherDatacenter, shownNamespace } from '../parts/addresses.ts'
import { say, sentence } from '../parts/language.tsx'
import { useTitle } from '../parts/navigation.ts'
import { StateMark } from '../parts/states.tsx'
import { LoginLink, loginAddress } from '../parts/visibility.tsx'
import { SharedOutages } from '../peers/shared-outages.tsx'
import { useFacts, useNodeTimelines } from './facts.ts'
import { Headline } from './headline.tsx'
import { LastDayFailures } from './last-day.tsx'
import { Leaders } from './leaders.tsx'
import { RecentChanges } from './recent-changes.tsx'
import { Servers } from './servers.tsx'
import { Tiles } from './tiles.tsx'
import { verdictOf, type Verdict } from './verdict.ts'
import { Warnings, useAllConditions, type AllConditions } from './warnings.tsx'
import { Watches } from './watches.tsx'

export function Overview(): ComponentChildren {
  useTitle(say('overview'))
  const actions = useActions()
  const conditions = useAllConditions()
  const ofNodes = useNodeTimelines()
  const feed = useFeed(200)
  const facts = useFacts(conditions, ofNodes, feed)
  const verdict = useMemo(() => typeof facts === 'object' && verdictOf(facts), [facts])
  if (facts === 'denied') return <NothingToSee />
  // The warnings may explain why the rest is missing.
  if (typeof facts === 'string' || !verdict)
    return (
      <>
        {facts === 'unknown' && <UnknownState />}
        {facts === 'unknown' && <FailuresElsewhere />}
        <Warnings conditions={conditions} />
        {facts === 'loading' && <p class="empty">{say('loading')}</p>}
      </>
    )
  if (facts.hidden === 'everything') return <HealthHidden verdict={verdict} conditions={conditions} />
  const rivals = facts.isProduction ? verdict.productionDown : verdict.downElsewhere
  const isWorstHere = rivals.length === 0 && verdict.hasOutage
  const calm = facts.isOutdated ? 'noTroubleKnown' : facts.isPartial ? 'noTroubleVisible' : 'noTrouble'
  return (
    <>
      <Headline verdict={verdict} />
      {facts.hidden && <HealthHiddenNotice />}
      {!isWorstHere && <FailuresElsewhere />}
      <Warnings conditions={conditions} />
      <ActionOutlet actions={actions} />
      <Tiles facts={facts} />
      <div class="columns">
        <section>
          <h2>
            {namedNamespace()
              ? sentence('needsAttentionIn', { name: namedNamespace() })
              : say('needsAttention')}
          </h2>
          <SharedOutages names={verdict.sharedDown} />
          <IncidentList incidents={verdict.incidents} actions={actions}>
            {verdict.sharedDown.length === 0 && <p class="empty">{say(calm)}</p>}
          </IncidentList>
          <LastDayFailures services={facts.services} nodes={ofNodes.all} />
        </section>
        <div>
          <RecentChanges feed={feed} verdict={verdict} nodes={facts.nodes} />
          <Watches />
          <SilenceList actions={actions} />
        </div>
      </div>
      {isWorstHere && <FailuresElsewhere />}
      <MissingServices />
      <Servers
        servers={verdict.servers}
        term={otherDatacenter() ? undefined : conditions.self?.Stats['raft']?.['term']}
      />
      {isInDefault() && <Leaders />}
    </>
  )
}

/** It has no tiles, because “0 services” would be a guess. */
function HealthHidden({
  verdict,
  conditions,
}: {
  verdict: Verdict
  conditions: AllConditions
}): ComponentChildren {
  return (
    <>
      <Headline verdict={verdict} />
      <HealthHiddenNotice />
      <FailuresElsewhere />
      <Warnings conditions={conditions} />
    </>
  )
}

function HealthHiddenNotice(): ComponentChildren {
  return (
    <p class="notice warning no-rights">
      {sentence('healthNeedsRights', { name: shownNamespace() })} <LoginLink />
    </p>
  )
}

function UnknownState(): ComponentChildren {
  return (
    <header class="headline">
      <h1 tabIndex={-1}>
        <StateMark state="warning" />
        <span>{say('stateUnknown')}</span>
      </h1>
    </header>
  )
}

function NothingToSee(): ComponentChildren {
  return (
    <>
      <h1 tabIndex={-1}>{say('cannotSeeCluster')}</h1>
      <p class="empty">{sentence('logInToSee', { link: <a href={loginAddress()}>{say('logIn')}</a> })}</p>
      <FailuresElsewhere />
    </>
  )
}
