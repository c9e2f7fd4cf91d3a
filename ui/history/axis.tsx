/** The times below a strip or a chart. */
import type { ComponentChildren } from 'preact'
import { classes } from '../parts/classes.ts'
import { minuteOf, say, shortDayOf } from '../parts/language.tsx'
import { ticksOf, type Period } from './ticks.ts'

const dayMs = 86_400_000

/** Each tick with its place, from 0 to 1. */
export const placesOf = ({ from, to }: Period): { at: number; place: number }[] =>
  ticksOf({ from, to }).map((at) => ({ at, place: (at - from) / (to - from) }))

export function Axis(period: Period): ComponentChildren {
  const label = period.to - period.from > dayMs ? shortDayOf : minuteOf
  // Ticks closer to the edges would stick out, or cover the label at the end.
  const shown = placesOf(period).filter(({ place }) => place > 0.03 && place < 0.93)
  return (
    <small class="axis" aria-hidden="true">
      {shown.map(({ at, place }) => (
        <span key={at} class={classes((place < 0.1 || place > 0.75) && 'outer')} style={{ '--at': place }}>
          {label(new Date(at))}
        </span>
      ))}
      <b>{say('now')}</b>
    </small>
  )
}
