/** The graph around one service, on its page. */
import { Explainer } from '../mesh/explain.js'
import { inDatacenter, root, serviceLink, viewLink, withParameters } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'
import { callsOf } from './calls.js'
import { CallLists, gapsOf, questionOf, waysOf } from './lists.js'
import { Picture } from './picture.js'
import { around } from './selection.js'

/**
 * @import { Edge, Graph, Vertex } from '../mesh/answers.d.ts'
 * @import { Live, Page } from '../parts/live.js'
 */

/** Returns the functions that draw it, and the causes of failing calls. @param {Page} page @param {string} name @param {Live<Graph>} live */
export function serviceGraph(page, name, live) {
  const picture = new Picture(page)
  const explainer = new Explainer(page, live)
  const lists = new CallLists(page.redraw, explainer)
  const openLists = () => {
    /** @type {HTMLDetailsElement | null} */
    const details = document.querySelector('.calls > details')
    details?.setAttribute('open', '')
    details?.querySelector('summary')?.focus()
  }
  const targetOf = (/** @type {Vertex} */ { Name, Datacenter }) => {
    if (Name === undefined || (!Datacenter && Name.toLowerCase() === name.toLowerCase())) return openLists
    return Datacenter
      ? inDatacenter(`${root}services/${encodeURIComponent(Name)}`, Datacenter)
      : serviceLink(Name)
  }
  /** @param {boolean} isListed the lists are open, because no section on the mesh follows */
  const draw = (isListed) => {
    const calls = live.value && callsOf(live.value)
    const id = calls?.named(name)?.ID
    if (!calls || !id) return false
    const onEdge = (/** @type {Edge} */ edge) => {
      const question = questionOf(calls, edge)
      return question ? explainer.open(question) : openLists()
    }
    return h(
      'section.calls',
      h(
        'div.heading.minor',
        h('h2', say('whoCallsWhom')),
        h('a', { href: withParameters(viewLink('graph'), { service: name }) }, say('openGraph')),
      ),
      picture.draw({ calls, part: around(calls, id), subject: id, selected: id, targetOf, onEdge }),
      gapsOf(live),
      h(
        'details.inline',
        { open: isListed },
        h('summary', say('callsAsLists')),
        h('div.columns', lists.draw(calls, id).toReversed()),
      ),
      explainer.draw(),
    )
  }
  const drawCauses = () => {
    const calls = live.value && callsOf(live.value)
    const id = calls?.named(name)?.ID
    return calls && id !== undefined && waysOf(calls, id)
  }
  return { draw, drawCauses }
}
