/** The latest changes of health and traffic of one service or node. */
import { viewLink, withParameters } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'
import { EventList } from './event-list.js'
import { Feed } from './feed.js'

/** @import { Page } from '../parts/live.js' */

/** Returns the function that draws the section. @param {Page} page @param {{ service: string } | { node: string }} only */
export function ownHistory(page, only) {
  const feed = new Feed(page, { limit: 200, only })
  const list = new EventList(page.redraw, 8)
  const href = withParameters(viewLink('timeline'), { search: Object.values(only).join(), range: '168' })
  return () =>
    feed.value.events.length > 0 &&
    h(
      'section',
      h('header.heading.minor', h('h2', say('recentChanges')), h('a', { href }, say('openTimeline'))),
      list.draw(feed.value.events),
      list.moreButton(),
    )
}
