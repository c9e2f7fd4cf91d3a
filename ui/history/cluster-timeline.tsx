/** The timeline of the whole cluster. The URL stores all that decides its rows. */
import type { ComponentChildren } from 'preact'
import { useRef } from 'preact/hooks'
import { parameter, setParameter } from '../parts/addresses.ts'
import { clusterNow } from '../parts/clock.ts'
import { SearchField, matching, searchWords } from '../parts/filters.tsx'
import { Heading } from '../parts/heading.tsx'
import { lengthOf, say, written } from '../parts/language.tsx'
import { useTitle } from '../parts/navigation.ts'
import { useSettled } from '../parts/settled.ts'
import { Omissions } from '../parts/visibility.tsx'
import { Chart } from './chart.tsx'
import { EventList } from './event-list.tsx'
import { withoutEchoes, type Event } from './events.ts'
import { useFeed, type Feed } from './feed.ts'
import { NotKept, NotLoaded } from './reach.tsx'
import { searchableText, serverSearchOf } from './search.ts'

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

/** The shortest period with all events. Only a search goes beyond a day. */
function fittingHours(oldestAgeMs: number): number {
  const max = searchWords().trim() === '' ? 24 : 168
  return Math.min(max, ranges.find((hours) => hours * hourMs >= oldestAgeMs) ?? max)
}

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

/** The last events stay until the servers have answered a new search. */
function useSearchedFeed(limit: number): { feed: Feed; isCurrent: boolean } {
  const words = useSettled(searchWords())
  const wanted = useFeed(limit, { search: serverSearchOf(words) })
  const last = useRef(wanted)
  if (wanted.isLoaded) last.current = wanted
  return { feed: last.current, isCurrent: wanted.isLoaded && words === searchWords() }
}

function Events(): ComponentChildren {
  const hasMore = parameter('earlier') !== ''
  const { feed, isCurrent } = useSearchedFeed(hasMore ? limits.max : limits.first)
  const { events, leaders, reach, sources } = feed
  if (!feed.isLoaded) return <p class="empty">{say('loading')}</p>
  // A search for a sidecar excludes its service, so none of the sidecar's events are dropped as echoes.
  const matches = matching(events, { textOf: searchableText })
  const to = Math.max(clusterNow(), events[0]?.at ?? 0)
  const hours =
    ranges.find((each) => String(each) === parameter('range')) ??
    fittingHours(to - (matches.at(-1)?.at ?? to))
  const period = { from: to - hours * hourMs, to }
  const found = withoutEchoes(matches.filter(({ at }) => at >= period.from))
  const selected = selectedKinds()
  const shown = found.filter(({ kind }) => selected.length === 0 || selected.includes(kind))
  const failure = sources.find(({ error }) => error !== '')?.error
  const edges = { feed, kinds: selected, from: period.from }
  return (
    <>
      {(failure || !feed.hasHealth) && <p class="notice warning">{failure ?? say('noHistory')}</p>}
      <Filters
        events={found}
        hours={hours}
        isCut={(kind) => kind !== 'leaders' && reach[kind].loadedFrom > period.from}
      />
      <Chart events={found} leaders={leaders} period={period} reach={reach} />
      {shown.length > 0 ? (
        <EventList events={shown} rowsAtOnce={100} canShowMore />
      ) : (
        <p class="empty">{say(isCurrent ? 'noEvents' : 'loading')}</p>
      )}
      <NotLoaded {...edges}>
        {hasMore ? (
          say('searchForEarlier')
        ) : (
          <button onClick={() => setParameter('earlier', 'yes')}>{say('loadEarlier')}</button>
        )}
      </NotLoaded>
      <NotKept {...edges} />
      <Omissions responses={sources}>{say('eventsHidden')}</Omissions>
    </>
  )
}

interface FiltersProps {
  readonly events: readonly Event[]
  readonly hours: number
  readonly isCut: (kind: Event['kind']) => boolean
}

function Filters({ events, hours, isCut }: FiltersProps): ComponentChildren {
  const byKind = Object.groupBy(events, ({ kind }) => kind)
  const selected = selectedKinds()
  const countOf = (kind: Event['kind'], count = byKind[kind]?.length ?? 0): string =>
    isCut(kind) ? say('atLeastCount', { count }) : written(count)
  const toggle = (kind: string): void => {
    const next = selected.includes(kind) ? selected.filter((each) => each !== kind) : [...selected, kind]
    setParameter('kind', next.join())
  }
  return (
    <div class="choices">
      {kinds.map(([kind, text, look]) => (
        <button key={kind} aria-pressed={selected.includes(kind)} onClick={() => toggle(kind)}>
          <i class={look} />
          {say(text)} <small>{countOf(kind)}</small>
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
