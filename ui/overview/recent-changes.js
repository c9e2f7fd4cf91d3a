/** The latest events of the cluster. Where the servers store no history, the page reports what it sees while it is open. */
import { EventList } from '../history/event-list.js'
import { essentials } from '../history/events.js'
import { Feed } from '../history/feed.js'
import { viewLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'
import { Chronicle } from './chronicle.js'

/**
 * @import { Event } from '../history/events.js'
 * @import { Page } from '../parts/live.js'
 * @import { Condition } from './chronicle.js'
 */

export class RecentChanges {
  #feed
  #list
  #chronicle
  /** @type {{ all?: readonly Event[], shown: readonly Event[] }} */
  #events = { shown: [] }

  /** @param {Page} page */
  constructor(page) {
    this.#feed = new Feed(page, { limit: 200 })
    this.#list = new EventList(page.redraw, 8)
    this.#chronicle = new Chronicle(page.redraw)
  }

  /** @param {() => ReadonlyMap<string, Condition>} conditions */
  draw(conditions) {
    const { hasHealth, known, value } = this.#feed
    const title = h('h2', say('recentChanges'))
    if (!hasHealth) {
      this.#chronicle.observe(conditions())
      return h('section', title, known && this.#chronicle.draw())
    }
    if (this.#events.all !== value.events)
      this.#events = { all: value.events, shown: essentials(value.events) }
    return h(
      'section',
      h('header.heading.minor', title, h('a', { href: viewLink('timeline') }, say('openTimeline'))),
      value.events.length > 0 ? this.#list.draw(this.#events.shown) : h('p.empty', say('noEvents')),
    )
  }
}
