/** Loads the changes before each failure. On a busy cluster, the latest events do not reach back that far. */
import { useMemo, useRef } from 'preact/hooks'
import type { Timeline } from '../../sdk/src/gen/api.ts'
import type { Listed } from '../catalog/listed.ts'
import { useOptional } from '../data/live.ts'
import { request } from '../data/request.ts'
import { eventsOf, newestFirst } from '../history/events.ts'
import type { Feed } from '../history/feed.ts'
import { isFailure, rankOf } from '../parts/vocabulary.ts'
import { lookBackMs } from './changes.ts'
import type { IncidentFacts } from './incidents.ts'
import { startOf } from './suspect.ts'

/** Of times and of names, so that the URL stays short. The worst failures get them. */
const valuesMax = 50
const intervalMs = 10_000

type Evidence = Required<Pick<IncidentFacts, 'events' | 'coversBefore' | 'keysFrom'>>

const firstOf = <T>(values: readonly T[]): T[] => [...new Set(values)].slice(0, valuesMax)

export function useEvidence(
  feed: Feed,
  services: readonly Listed[],
  nodes: readonly Timeline[] = [],
): Evidence {
  const loadedFrom = Math.max(...Object.values(feed.reach).map((each) => each.loadedFrom))
  const isLoaded = (time: number): boolean =>
    feed.isLoaded && (loadedFrom === 0 || time - lookBackMs > loadedFrom)
  const failing = [
    ...nodes.map((timeline) => ({ name: timeline.Node, state: timeline.State, timeline })),
    ...services.map(({ Name: name, verdict: { state }, decisive: { timeline } }) => ({
      name,
      state,
      timeline,
    })),
  ]
    .filter(({ state }) => isFailure(state))
    .sort((a, b) => rankOf(a.state) - rankOf(b.state))
  const starts = failing.flatMap(({ timeline }) =>
    timeline && isFailure(timeline.State) ? startOf(timeline) : [],
  )
  const times = feed.isLoaded ? firstOf(starts.filter((time) => !isLoaded(time))) : []
  const query = {
    at: times.map((time) => new Date(time).toISOString()),
    name: firstOf(failing.map(({ name }) => name)),
  }
  const { value } = useOptional(
    times.length > 0 && request('GET /v1/internal/ui/changes-before', { query }),
    intervalMs,
  )
  // Each further failure changes the request. What is known stays until its answer arrives.
  const answered = useRef({ value, times: [] as readonly number[] })
  if (value) answered.current = { value, times }
  const { value: found, times: covered } = answered.current
  const keysFrom = feed.reach.keys.loadedFrom > 0 ? feed.reach.keys.keptFrom : 0
  return useMemo(() => {
    const earlier = eventsOf({ health: found?.Health, traffic: found?.Traffic, keys: found?.Keys })
    const byId = new Map([...earlier, ...feed.events].map((event) => [event.id, event]))
    const coversBefore = (time: number): boolean => isLoaded(time) || covered.includes(time)
    return { events: [...byId.values()].sort(newestFirst), coversBefore, keysFrom }
  }, [feed.events, feed.isLoaded, loadedFrom, found, covered.join(), keysFrom])
}
