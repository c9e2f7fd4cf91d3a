/** Health, traffic, keys and leaders on one time axis. The list below shows the same data as text. */
import { h } from '../parts/dom.js'
import { dayOf, lengthOf, minuteOf, say, sentence, verbatim, written, zoneOf } from '../parts/language.js'
import { toneOf } from '../parts/states.js'
import { axis, placesOf } from './axis.js'
import { stateOfChange } from './events.js'

/**
 * @import { Election } from '../answers.d.ts'
 * @import { Event } from './events.js'
 * @import { Period } from './axis.js'
 */

const columns = 60
/** The colours of the health bars. */
const legend = /** @type {const} */ ([
  ['is-c', 'critical'],
  ['is-w', 'warning'],
  ['is-p', 'passing'],
  ['is-s', 'stateStarting'],
  ['is-m', 'neutralChanges'],
])

/** @param {string} look */
const rankOf = (look) => legend.findIndex(([each]) => each === look)

/** @param {Event} event */
function lookOf(event) {
  if (event.kind !== 'health') return event.kind === 'traffic' ? 'is-t' : 'is-k'
  return `is-${toneOf(stateOfChange(event.change) ?? 'maintenance')[0]}`
}

/**
 * @param {readonly Event[]} events within the period
 * @param {{ leaders: readonly Election[], period: Period, completeFrom: number }} about
 */
export function chart(events, { leaders, period, completeFrom }) {
  const { health = [], traffic = [], keys = [] } = Object.groupBy(events, ({ kind }) => kind)
  const { from, to } = period
  return h(
    'div.card.chart',
    { 'aria-hidden': 'true', '--unread': Math.max(0, (completeFrom - from) / (to - from)) },
    h('small', say('health')),
    bars(health, period),
    h('small', say('trafficChanges')),
    bars(traffic, period),
    h('small', say('keyChanges')),
    bars(keys, period),
    h('small', say('leaders')),
    reigns(leaders, period),
    axis(period),
    h(
      'small.legend',
      legend.map(([look, text]) => h('span', h('i', { class: look }), say(text))),
      h(
        'span',
        sentence('chartScale', { time: [lengthOf((to - from) / columns)], zone: zoneOf(new Date(to)) }),
      ),
    ),
  )
}

/** @param {readonly Event[]} events @param {Period} period */
function bars(events, { from, to }) {
  const widthMs = (to - from) / columns
  const byColumn = Map.groupBy(events, ({ at }) => Math.min(columns - 1, Math.floor((at - from) / widthMs)))
  const most = Math.max(...[...byColumn.values()].map(({ length }) => length))
  return h(
    'div.bars',
    events.length > 0 && h('small', written(most)),
    placesOf({ from, to }).map(({ at, place }) => h('hr', { key: `tick ${at}`, '--at': place })),
    [...byColumn].map(([column, inside]) => {
      const began = new Date(from + column * widthMs)
      const time = say('dayAndTime', { day: dayOf(began), time: minuteOf(began) })
      const title = say('isNow', { name: time, state: say('countEvents', { count: inside.length }) })
      const parts = [...Map.groupBy(inside, lookOf)].sort(([a], [b]) => rankOf(a) - rankOf(b))
      return h(
        'span',
        { key: column, title, '--column': column + 1, '--share': inside.length / most },
        parts.map(([look, { length }]) => h('i', { class: look, '--share': length })),
      )
    }),
  )
}

/** @param {readonly Election[]} leaders newest first @param {Period} period */
function reigns(leaders, { from, to }) {
  return h(
    'div.reigns',
    leaders.map(({ Index, Node, Time }, place) => {
      const next = leaders[place - 1]
      const [begin, end] = [Math.max(from, Date.parse(Time)), next ? Date.parse(next.Time) : to]
      const shares = { '--from': (begin - from) / (to - from), '--share': (end - begin) / (to - from) }
      return (
        end >= from &&
        h('span', { key: Index, class: next ? '' : 'now', title: Node, ...shares }, verbatim(Node))
      )
    }),
  )
}
