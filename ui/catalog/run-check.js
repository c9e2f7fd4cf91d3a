/** Runs a check ahead of its interval. */
import { otherDatacenter } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say } from '../parts/language.js'
import { send } from '../parts/live.js'
import { self } from '../parts/self.ts'

/**
 * @import { Check } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 */

/** The IDs of the checks whose results are pending. @type {Set<string>} */
const running = new Set()

/**
 * Only the agent that serves the page can run its checks. The new result arrives through the catalog.
 *
 * @param {Check} check @param {Actions} actions @param {() => void} redraw
 */
export function runButton({ Node: node, CheckID: id, Interval: interval }, actions, redraw) {
  if (!interval || otherDatacenter() || self()?.Config.NodeName !== node) return false
  const run = () => {
    if (running.has(id)) return
    running.add(id)
    redraw()
    void actions.run(() =>
      send('PUT', `/v1/agent/check/run/${encodeURIComponent(id)}`).finally(() => running.delete(id)),
    )
  }
  // A disabled button would lose the focus.
  const isRunning = running.has(id)
  return h(
    'p.run',
    h(
      'button',
      { 'aria-disabled': String(isRunning), onclick: run },
      say(isRunning ? 'checkRuns' : 'runCheck'),
    ),
  )
}
