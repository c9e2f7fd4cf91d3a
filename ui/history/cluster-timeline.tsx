/** The timeline of the whole cluster. The URL stores the period, event kinds and search. */
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { localCommand, parameter, setParameter } from '../parts/addresses.ts'
import { clusterNow } from '../parts/clock.ts'
import { SearchField, matching } from '../parts/filters.tsx'
import { Heading } from '../parts/heading.tsx'
import { dateOf, lengthOf, say, written } from '../parts/language.tsx'
import { useTitle } from '../parts/navigation.ts'
import { LoginLink, mayOmit } from '../parts/visibility.tsx'
import { Chart } from './chart.tsx'
import { EventList } from './event-list.tsx'
import { textOf, withoutEchoes, type Event } from './events.ts'
import { useFeed } from './feed.ts'

const hourMs = 3_600_000
/** In hours. */
const ranges = [1, 6, 24, 168]
const limits = { first: 1_000, max: 10_000 }
const kinds = [
  ['health', 'health', 'mark passing'],
  ['traffic', 'trafficChanges', 'rerouted'],
  ['keys', 'keyChanges', 'edited'],
  ['leaders', 'leaders', 'elected'],
] as const

/** The shortest period with all events, but at most a day. */
const fittingHours = (oldestAgeMs: number): number =>
  Math.min(24, ranges.find((hours) => hours * hourMs >= oldestAgeMs) ?? 24)

/** Empty means all. */
const selectedKinds = (): string[] => parameter('kind').split(',').filter(Boolean)

export function ClusterTimeline(): ComponentChildren {
  useTitle(say('timeline'))
  return (
    <>
      <Heading title={say('timeline')}>
        <SearchField label={say('searchEvents')} />
      </Heading>
      <Events />
    </>
  )
}

function Events(): ComponentChildren {
  const [limit, setLimit] = useState(limits.first)
  const { events, completeFrom, leaders, sources, isLoaded, hasHealth } = useFeed(limit)
  if (!isLoaded) return <p class="empty">{say('loading')}</p>
  const to = Math.max(clusterNow(), events[0]?.at ?? 0)
  const hours =
    ranges.find((each) => String(each) === parameter('range')) ?? fittingHours(to - (events.at(-1)?.at ?? to))
  const period = { from: to - hours * hourMs, to }
  // A search for a sidecar excludes its service, so none of the sidecar's events are dropped as echoes.
  const found = withoutEchoes(matching(events, { textOf }).filter(({ at }) => at >= period.from))
  const selected = selectedKinds()
  const shown = found.filter(({ kind }) => selected.length === 0 || selected.includes(kind))
  return (
    <>
      {!hasHealth && (
        <p class="notice warning">{sources.find(({ error }) => error !== '')?.error ?? say('noHistory')}</p>
      )}
      <Filters events={found} hours={hours} />
      <Chart events={found} leaders={leaders} period={period} completeFrom={completeFrom} />
      {shown.length > 0 ? (
        <EventList events={shown} rowsAtOnce={100} canShowMore />
      ) : (
        <p class="empty">{say('noEvents')}</p>
      )}
      {completeFrom > period.from && (
        <p class="empty">
          {say('eventsFrom', { time: dateOf(new Date(completeFrom)) })}{' '}
          {limit < limits.max ? (
            <button onClick={() => setLimit(limits.max)}>{say('loadEarlier')}</button>
          ) : (
            <code>{localCommand('health history')}</code>
          )}
        </p>
      )}
      {mayOmit(...sources) && (
        <p class="empty">
          {say('eventsHidden')}
          {say('space')}
          <LoginLink />
        </p>
      )}
    </>
  )
}

function Filters({ events, hours }: { events: readonly Event[]; hours: number }): ComponentChildren {
  const byKind = Object.groupBy(events, ({ kind }) => kind)
  const selected = selectedKinds()
  const toggle = (kind: string): void => {
    const next = selected.includes(kind) ? selected.filter((each) => each !== kind) : [...selected, kind]
    setParameter('kind', next.join())
  }
  return (
    <div class="choices">
      {kinds.map(([kind, text, look]) => (
        <button key={kind} aria-pressed={selected.includes(kind)} onClick={() => toggle(kind)}>
          <i class={look} />
          {say(text)} <small>{written(byKind[kind]?.length ?? 0)}</small>
        </button>
      ))}
      <select
        aria-label={say('period')}
        value={hours}
        onChange={(event) => setParameter('range', event.currentTarget.value)}
      >
        {ranges.map((each) => (
          <option key={each} value={each}>
            {say('lastPeriod', { time: lengthOf(each * hourMs) })}
          </option>
        ))}
      </select>
    </div>
  )
}
