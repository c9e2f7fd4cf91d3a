/** Says where a list of events ends for another reason than that nothing happened. */
import type { ComponentChildren } from 'preact'
import { dateOf, list, say, sentence } from '../parts/language.tsx'
import type { Feed, Reach } from './feed.ts'

const kindTitles = { health: 'health', traffic: 'trafficChanges', keys: 'keyChanges' } as const

interface Props {
  readonly feed: Feed
  /** Empty means all. */
  readonly kinds?: readonly string[]
  /** The start of the period shown. */
  readonly from?: number
}

/** “Keys (today, 10:15)” for each kind whose edge lies within the period. */
function edgesOf(
  { feed, kinds = [], from = 0 }: Props,
  edgeOf: (reach: Reach) => number,
): ComponentChildren[] {
  return list(
    Object.entries(feed.reach).map(([kind, reach]) => {
      const name = say(kindTitles[kind as keyof Feed['reach']])
      const isShown = (kinds.length === 0 || kinds.includes(kind)) && edgeOf(reach) > from
      return isShown && say('kindAtTime', { name, time: dateOf(new Date(edgeOf(reach))) })
    }),
  )
}

/** Its children say how to get the others. */
export function NotLoaded({
  children,
  ...props
}: Props & { children?: ComponentChildren }): ComponentChildren {
  const edges = edgesOf(props, ({ loadedFrom }) => loadedFrom)
  return (
    edges.length > 0 && (
      <p class="empty">
        {sentence('eventsFrom', { edges })} {children}
      </p>
    )
  )
}

export function NotKept(props: Props): ComponentChildren {
  const edges = edgesOf(props, ({ keptFrom }) => keptFrom)
  return edges.length > 0 && <p class="empty">{sentence('historyBegins', { edges })}</p>
}
