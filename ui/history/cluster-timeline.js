/** The timeline of the whole cluster. The URL stores the period, event kinds and search. */
import { parameter, withParameter } from '../parts/addresses.ts'
import { clusterNow } from '../parts/clock.ts'
import { h } from '../parts/dom.js'
import { heading } from '../parts/heading.js'
import { dateOf, lengthOf, say, written } from '../parts/language.js'
import { Listing } from '../parts/listing.js'
import { loginLink, mayOmit } from '../parts/visibility.js'
import { chart } from './chart.js'
import { EventList } from './event-list.js'
import { textOf, withoutEchoes } from './events.js'
import { Feed } from './feed.js'

/**
 * @import { Page } from '../parts/live.js'
 * @import { Event } from './events.js'
 */

const hourMs = 3_600_000
/** In hours. */
const ranges = [1, 6, 24, 168]
const limits = { first: 1_000, max: 10_000 }
const kinds = /** @type {const} */ ([
  ['health', 'health', 'mark passing'],
  ['traffic', 'trafficChanges', 'rerouted'],
  ['keys', 'keyChanges', 'edited'],
  ['leaders', 'leaders', 'elected'],
])

/** The shortest period with all events, but at most a day. @param {number} ageMs of the oldest */
const fittingHours = (ageMs) => Math.min(24, ranges.find((hours) => hours * hourMs >= ageMs) ?? 24)

/** @param {Page} page */
export function clusterTimeline(page) {
  const view = new TimelineView(page)
  return { title: say('timeline'), draw: () => view.draw() }
}

class TimelineView {
  #page
  #leaving = new AbortController()
  #limit = limits.first
  #feed
  #search
  #list
  /** Undefined until the user chooses. */
  #hours = ranges.find((hours) => String(hours) === parameter('range'))
  /** The selected kinds of events; empty means all. */
  #kinds = new Set(parameter('kind').split(',').filter(Boolean))

  /** @param {Page} page */
  constructor(page) {
    this.#page = page
    this.#feed = this.#follow()
    this.#search = new Listing(say('searchEvents'), page.redraw)
    this.#list = new EventList(page.redraw, 100)
  }

  #follow() {
    this.#leaving.abort()
    this.#leaving = new AbortController()
    const signal = AbortSignal.any([this.#page.signal, this.#leaving.signal])
    return new Feed({ ...this.#page, signal }, { limit: this.#limit })
  }

  draw() {
    const feed = this.#feed
    const top = heading(say('timeline'), this.#search.field())
    if (!feed.known) return [top, h('p.empty', say('loading'))]
    const { events, completeFrom } = feed.value
    const to = Math.max(clusterNow(), events[0]?.at ?? 0)
    const hours = this.#hours ?? fittingHours(to - (events.at(-1)?.at ?? to))
    const period = { from: to - hours * hourMs, to }
    // A search for a sidecar excludes its service, so none of the sidecar's events are dropped as echoes.
    const matching = withoutEchoes(
      this.#search.matching(events, { textOf }).filter(({ at }) => at >= period.from),
    )
    const shown = matching.filter(({ kind }) => this.#kinds.size === 0 || this.#kinds.has(kind))
    const refusal = feed.sources.find((source) => source.refusal !== '')?.refusal
    return [
      top,
      !feed.hasHealth && h('p.notice.warning', refusal ?? say('noHistory')),
      this.#choices(matching, hours),
      chart(matching, { leaders: feed.leaders, period, completeFrom }),
      shown.length > 0 ? [this.#list.draw(shown), this.#list.moreButton()] : h('p.empty', say('noEvents')),
      completeFrom > period.from && this.#earlier(completeFrom),
      mayOmit(...feed.sources) && h('p.empty', say('eventsHidden'), say('space'), loginLink()),
    ]
  }

  /** @param {readonly Event[]} events @param {number} chosenHours */
  #choices(events, chosenHours) {
    const byKind = Object.groupBy(events, ({ kind }) => kind)
    const toggle = (/** @type {string} */ kind) => {
      if (!this.#kinds.delete(kind)) this.#kinds.add(kind)
      this.#keep('kind', [...this.#kinds].join(','))
    }
    return h(
      'div.choices',
      kinds.map(([kind, text, look]) =>
        h(
          'button',
          { 'aria-pressed': String(this.#kinds.has(kind)), onclick: () => toggle(kind) },
          h('i', { class: look }),
          say(text),
          ' ',
          h('small', written(byKind[kind]?.length ?? 0)),
        ),
      ),
      h(
        'select',
        {
          'aria-label': say('period'),
          onchange: ({ target: { value } }) => {
            this.#hours = Number(value)
            this.#keep('range', value)
          },
        },
        ranges.map((hours) =>
          h(
            'option',
            { value: hours, selected: hours === chosenHours },
            say('lastPeriod', { time: lengthOf(hours * hourMs) }),
          ),
        ),
      ),
    )
  }

  /** @param {number} completeFrom */
  #earlier(completeFrom) {
    const onclick = () => {
      this.#limit = limits.max
      this.#feed = this.#follow()
      this.#page.redraw()
    }
    return h(
      'p.empty',
      say('eventsFrom', { time: dateOf(new Date(completeFrom)) }),
      ' ',
      this.#limit < limits.max
        ? h('button', { onclick }, say('loadEarlier'))
        : h('code', 'proconsul health history'),
    )
  }

  /** @param {string} name @param {string} value */
  #keep(name, value) {
    history.replaceState(null, '', withParameter(name, value))
    this.#page.redraw()
  }
}
