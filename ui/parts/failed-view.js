/** Stands in for a view whose code could not be loaded. */
import { root } from './addresses.js'
import { h } from './dom.js'
import { reloadAt } from './focus.js'
import { say, verbatim } from './language.js'

/** @param {unknown} error @param {() => void} redraw */
export function failedView(error, redraw) {
  let reason = String(error)
  // Browsers cache a failed module load until the page reloads. Reloading while the agent is down would lose the page.
  const retry = async () => {
    if ((await fetch(root).catch(() => undefined))?.ok) return reloadAt('h1')
    reason = say('noResponse')
    redraw()
  }
  return {
    title: say('viewFailed'),
    draw: () => [
      h('header.heading', h('h1', { tabindex: -1 }, say('viewFailed'))),
      h('p.notice', { role: 'alert' }, verbatim(reason)),
      h('button.main', { onclick: retry }, say('tryAgain')),
    ],
  }
}
