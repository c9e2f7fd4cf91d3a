/** The times below a strip or a chart. */
import { h } from '../parts/dom.js'
import { minuteOf, say, shortDayOf } from '../parts/language.js'
import { ticksOf } from './ticks.js'

/** @typedef {{ from: number, to: number }} Period in milliseconds since 1970 */

const dayMs = 86_400_000

/** Each tick with its place, from 0 to 1. @param {Period} period */
export const placesOf = ({ from, to }) =>
  ticksOf({ from, to }).map((at) => ({ at, place: (at - from) / (to - from) }))

/** @param {Period} period */
export function axis(period) {
  const label = period.to - period.from > dayMs ? shortDayOf : minuteOf
  const ticks = placesOf(period)
    // Ticks closer to the edges would stick out, or cover the label at the end.
    .filter(({ place }) => place > 0.03 && place < 0.93)
    .map(({ at, place }) =>
      h(
        'span',
        { key: at, class: (place < 0.1 || place > 0.75) && 'outer', '--at': place },
        label(new Date(at)),
      ),
    )
  return h('small.axis', { 'aria-hidden': 'true' }, ticks, h('b', say('now')))
}
