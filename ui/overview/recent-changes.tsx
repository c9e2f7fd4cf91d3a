/** The latest events of the cluster. Where the servers store no history, the page reports what it sees while it is open. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import type { ClusterNode } from '../catalog/cluster-nodes.ts'
import { EventList } from '../history/event-list.tsx'
import { essentials } from '../history/events.ts'
import type { Feed } from '../history/feed.ts'
import { viewLink } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import { Chronicle } from './chronicle.tsx'
import { observationsOf } from './observations.ts'
import type { Verdict } from './verdict.ts'

export function RecentChanges({
  feed,
  verdict,
  nodes,
}: {
  feed: Feed
  verdict: Verdict
  nodes: readonly ClusterNode[]
}): ComponentChildren {
  const events = useMemo(() => essentials(feed.events), [feed.events])
  const title = <h2>{say('recentChanges')}</h2>
  if (!feed.hasHealth)
    return (
      <section>
        {title}
        {feed.isLoaded && <Chronicle observations={observationsOf(verdict.servers, nodes, verdict.causes)} />}
      </section>
    )
  return (
    <section>
      <header class="heading minor">
        {title}
        <a href={viewLink('timeline')}>{say('openTimeline')}</a>
      </header>
      {events.length > 0 ? (
        <EventList events={events} rowsAtOnce={8} />
      ) : (
        <p class="empty">{say('noEvents')}</p>
      )}
    </section>
  )
}
