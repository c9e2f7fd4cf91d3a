/** The services and nodes that failed in the last 24 hours, also if they have recovered. */
import { Timelines, past } from '../history/timelines.js'
import { nodeLink, serviceLink } from '../parts/addresses.js'
import { h } from '../parts/dom.js'
import { say, verbatim } from '../parts/language.js'

/**
 * @import { Timeline } from '../answers.d.ts'
 * @import { Page } from '../parts/live.js'
 */

const rowsAtOnce = 6

/** Critical quarters of an hour weigh more than any number of warnings. @param {Timeline} timeline */
const severityOf = ({ Strip }) => 100 * (Strip.split('c').length - 1) + Strip.split('w').length

export class Failures {
  #services
  #nodes
  #rowsMax = rowsAtOnce
  #redraw

  /** @param {Page} page */
  constructor(page) {
    const filter = 'Strip matches "[cw]"'
    this.#services = new Timelines(page, { of: 'services', filter }, 2_000)
    this.#nodes = new Timelines(page, { of: 'nodes', filter }, 2_000)
    this.#redraw = page.redraw
  }

  /** Undefined until it shows the failure. @param {{ kind: 'node' | 'service', name: string }} cause */
  of = ({ kind, name }) => {
    const timeline = kind === 'node' ? this.#nodes.on(name) : this.#services.ofService(name)
    return timeline?.Status === 'passing' ? undefined : timeline
  }

  draw() {
    const all = [...(this.#services.all ?? []), ...(this.#nodes.all ?? [])]
      .map((timeline) => ({
        timeline,
        name: timeline.Node || timeline.ServiceName,
        severity: severityOf(timeline),
      }))
      .sort((a, b) => b.severity - a.severity || a.name.localeCompare(b.name))
    const count = all.length - this.#rowsMax
    const onclick = () => {
      this.#rowsMax += 100
      this.#redraw()
    }
    return (
      all.length > 0 &&
      h(
        'section',
        h('h2', say('dayWithFailures')),
        h('ul.failures', all.slice(0, this.#rowsMax).map(row)),
        count > 0 && h('button.further', { onclick }, say('showMore', { count })),
      )
    )
  }
}

/** @param {{ timeline: Timeline, name: string }} failure */
function row({ timeline, name }) {
  const isNode = timeline.Node !== ''
  return h(
    'li',
    { key: `${isNode} ${name}` },
    h(
      'a.row.plain',
      { href: isNode ? nodeLink(name) : serviceLink(name) },
      h('b', verbatim(name)),
      isNode && h('span.role', say('node')),
      past(timeline),
    ),
  )
}
