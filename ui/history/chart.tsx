/** Health, traffic, keys and leaders on one time axis. The list below shows the same data as text. */
import type { ComponentChildren } from 'preact'
import type { Election } from '../../sdk/src/gen/api.ts'
import { dayOf, lengthOf, minuteOf, say, sentence, verbatim, written, zoneOf } from '../parts/language.tsx'
import { toneOf } from '../parts/states.tsx'
import { Axis, placesOf } from './axis.tsx'
import { stateOfChange, type Event } from './events.ts'
import type { Feed, Reach } from './feed.ts'
import type { Period } from './ticks.ts'

const columns = 60
/** The colours of the health bars. */
const legend = [
  ['is-c', 'critical'],
  ['is-w', 'warning'],
  ['is-p', 'passing'],
  ['is-s', 'stateStarting'],
  ['is-m', 'neutralChanges'],
] as const

const rankOf = (look: string): number => legend.findIndex(([each]) => each === look)

function lookOf(event: Event): string {
  if (event.kind !== 'health') return event.kind === 'traffic' ? 'is-t' : 'is-k'
  return `is-${toneOf(stateOfChange(event.change) ?? 'maintenance')[0]}`
}

interface ChartProps {
  /** Within the period. */
  readonly events: readonly Event[]
  /** Newest first. */
  readonly leaders: readonly Election[]
  readonly period: Period
  readonly reach: Feed['reach']
}

export function Chart({ events, leaders, period, reach }: ChartProps): ComponentChildren {
  const { health = [], traffic = [], keys = [] } = Object.groupBy(events, ({ kind }) => kind)
  const { from, to } = period
  return (
    <div class="card chart" aria-hidden="true">
      <small>{say('health')}</small>
      <Bars events={health} {...reach.health} {...period} />
      <small>{say('trafficChanges')}</small>
      <Bars events={traffic} {...reach.traffic} {...period} />
      <small>{say('keyChanges')}</small>
      <Bars events={keys} {...reach.keys} {...period} />
      <small>{say('leaders')}</small>
      <Terms leaders={leaders} {...period} />
      <Axis {...period} />
      <small class="legend">
        {legend.map(([look, text]) => (
          <span key={look}>
            <i class={look} />
            {say(text)}
          </span>
        ))}
        <span>
          {sentence('chartScale', { time: [lengthOf((to - from) / columns)], zone: zoneOf(new Date(to)) })}
        </span>
      </small>
    </div>
  )
}

function Bars({
  events,
  from,
  to,
  loadedFrom,
}: Period & Reach & { events: readonly Event[] }): ComponentChildren {
  const widthMs = (to - from) / columns
  const byColumn = Map.groupBy(events, ({ at }) => Math.min(columns - 1, Math.floor((at - from) / widthMs)))
  const most = Math.max(...[...byColumn.values()].map(({ length }) => length))
  return (
    <div class="bars" style={{ '--unread': Math.max(0, (loadedFrom - from) / (to - from)) }}>
      {events.length > 0 && <small>{written(most)}</small>}
      {placesOf({ from, to }).map(({ at, place }) => (
        <hr key={at} style={{ '--at': place }} />
      ))}
      {[...byColumn].map(([column, inside]) => {
        const began = new Date(from + column * widthMs)
        const time = say('dayAndTime', { day: dayOf(began), time: minuteOf(began) })
        const title = say('isNow', { name: time, state: say('countEvents', { count: inside.length }) })
        const parts = [...Map.groupBy(inside, lookOf)].sort(([a], [b]) => rankOf(a) - rankOf(b))
        return (
          <span
            key={column}
            title={title}
            style={{ '--column': column + 1, '--share': inside.length / most }}
          >
            {parts.map(([look, { length }]) => (
              <i key={look} class={look} style={{ '--share': length }} />
            ))}
          </span>
        )
      })}
    </div>
  )
}

function Terms({ leaders, from, to }: Period & { leaders: readonly Election[] }): ComponentChildren {
  return (
    <div class="reigns">
      {leaders.map(({ Index, Node, Time }, place) => {
        const next = leaders[place - 1]
        const [begin, end] = [Math.max(from, Date.parse(Time)), next ? Date.parse(next.Time) : to]
        const style = { '--from': (begin - from) / (to - from), '--share': (end - begin) / (to - from) }
        return (
          end >= from && (
            <span key={Index} class={next ? '' : 'now'} title={Node} style={style}>
              {verbatim(Node)}
            </span>
          )
        )
      })}
    </div>
  )
}
