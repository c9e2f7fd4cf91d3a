/** The latest changes of health and traffic of one service or node. */
import type { ComponentChildren } from 'preact'
import { viewLink, withParameters } from '../parts/addresses.ts'
import { say } from '../parts/language.tsx'
import { EventList } from './event-list.tsx'
import { useFeed, type Subject } from './feed.ts'
import { NotLoaded } from './reach.tsx'

export function OwnHistory(subject: Subject): ComponentChildren {
  const feed = useFeed(200, { only: subject })
  const { events } = feed
  if (events.length === 0) return null
  const search = 'node' in subject ? subject.node : subject.service
  return (
    <section>
      <header class="heading minor">
        <h2>{say('recentChanges')}</h2>
        <a href={withParameters(viewLink('timeline'), { search, range: '168' })}>{say('openTimeline')}</a>
      </header>
      <EventList events={events} rowsAtOnce={8} canShowMore />
      <NotLoaded feed={feed} />
    </section>
  )
}
