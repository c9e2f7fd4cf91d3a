/** The leaders of the last hour, as seen by the agent's own server. */
import type { ComponentChildren } from 'preact'
import type { RaftEvent } from '../../sdk/src/gen/api.ts'
import { useCluster } from '../data/cluster.ts'
import { useLive } from '../data/live.ts'
import { request } from '../data/request.ts'
import { say, timeOf, verbatim } from '../parts/language.tsx'

/** The time that a server led in one term. Times are milliseconds ago. */
interface Tenure {
  readonly leader: string
  readonly term: number
  readonly sinceMs: number
  /** 0 for the current leader. */
  untilMs: number
}

const minuteMs = 60_000
const hourMs = 60 * minuteMs
/** Smaller bars have no room for text. */
const wordsMin = 0.18

/** @param events oldest first */
function tenuresIn(events: readonly RaftEvent[]) {
  const tenures: Tenure[] = []
  let tenure: Tenure | undefined
  for (const { Kind, AgeMs, Leader: leader = '', Term: term = 0 } of events) {
    if (Kind !== 'leadership' || (tenure?.leader === leader && tenure.term === term)) continue
    if (tenure) tenure.untilMs = AgeMs
    tenure = leader === '' ? undefined : { leader, term, sinceMs: AgeMs, untilMs: 0 }
    if (tenure) tenures.push(tenure)
  }
  return tenures.filter(({ untilMs }) => untilMs < hourMs)
}

/** A row for each server, with a bar for each time it led. Shorter than an hour if the server started recently. */
export function Leaders(): ComponentChildren {
  const events = useLive(request('GET /v1/internal/raft/timeline'), { intervalMs: 2_000 }).value
  const servers = useCluster().value?.Servers ?? []
  if (!events) return undefined
  const tenures = tenuresIn(events)
  const widthMs = Math.min(Math.max(events[0]?.AgeMs ?? 0, minuteMs), hourMs)
  const minutes = Math.round(widthMs / minuteMs)
  const count = Math.max(0, tenures.length - 1)
  const changes =
    minutes === 60 ? say('changesInLastHour', { count }) : say('changesInLastMinutes', { count, minutes })
  const rows = servers.toSorted((a, b) => a.Node.localeCompare(b.Node, undefined, { numeric: true }))
  return (
    <>
      <h2>
        {say('leaders')} <small>{changes}</small>
      </h2>
      <ul class="timeline">
        {rows.map(({ ID, Node }) => (
          <li key={ID}>
            <span>{verbatim(Node)}</span>
            <ol>
              {tenures
                .filter(({ leader }) => leader === ID)
                .map((tenure) => (
                  <Bar key={tenure.term} {...tenure} widthMs={widthMs} />
                ))}
            </ol>
          </li>
        ))}
      </ul>
    </>
  )
}

const time = (agoMs: number): string => timeOf(new Date(Date.now() - agoMs))

function Bar({ term, sinceMs, untilMs, widthMs }: Tenure & { widthMs: number }): ComponentChildren {
  const from = 1 - Math.min(sinceMs / widthMs, 1)
  const share = 1 - untilMs / widthMs - from
  const isOver = untilMs > 0
  const title = say(isOver ? 'termFromTo' : 'termSince', {
    term: String(term),
    from: time(sinceMs),
    to: time(untilMs),
  })
  return (
    <li class={isOver ? '' : 'now'} title={title} style={{ '--from': from, '--share': share }}>
      {share >= wordsMin && say('term', { term: String(term) })}
    </li>
  )
}
