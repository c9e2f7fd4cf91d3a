/** The services and nodes that failed in the last 24 hours, even if they have recovered. */
import { past } from '../history/timelines.js'
import { nodeLink, serviceLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say, verbatim } from '../parts/language.js'

/**
 * @import { Timeline } from '../answers.d.ts'
 * @import { Listed } from '../catalog/listed.js'
 */

const rowsAtOnce = 6

/** A critical 15-minute slot outweighs any number of warnings. @param {string} name @param {Timeline} timeline */
function failure(name, timeline) {
  const count = (/** @type {string} */ letter) => timeline.Strip.split(letter).length - 1
  return { name, timeline, severity: 100 * count('c') + count('w') }
}

/** The worst last day among a service and its proxies. @param {Listed} service */
const worstDay = (service) =>
  [service, ...service.proxies]
    .flatMap(({ timeline }) => (timeline ? failure(service.Name, timeline) : []))
    .sort((a, b) => b.severity - a.severity)
    .slice(0, 1)

export class Failures {
  #rowsMax = rowsAtOnce
  #redraw

  /** @param {() => void} redraw */
  constructor(redraw) {
    this.#redraw = redraw
  }

  /** @param {readonly Listed[]} services @param {readonly Timeline[]} nodes */
  draw(services, nodes) {
    const all = [...services.flatMap(worstDay), ...nodes.map((timeline) => failure(timeline.Node, timeline))]
      .filter(({ severity }) => severity > 0)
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
      'a.row.plain.cells',
      { href: isNode ? nodeLink(name) : serviceLink(name) },
      h('span.name', h('b', verbatim(name)), isNode && h('span.kind', say('node'))),
      past(timeline),
    ),
  )
}
