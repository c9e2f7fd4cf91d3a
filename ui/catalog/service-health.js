/** The health of all services, as the overview and the list show it. */
import { Timelines } from '../history/timelines.js'
import { h } from '../parts/dom.js'
import { say, sentence, verbatim } from '../parts/language.js'
import { Live, send } from '../parts/live.js'
import { toneOf } from '../parts/states.js'
import { healthyOf, listedServices, totalOf } from './listed.js'

/**
 * @import { Check, ServiceSummary, Timeline } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 * @import { Page } from '../parts/live.js'
 * @import { Listed, Rated } from './listed.js'
 */

export class ServiceHealth {
  /** @type {Live<ServiceSummary[]>} */
  summaries
  #timelines
  /** @type {{ from: readonly unknown[], listed: readonly Listed[] } | undefined} */
  #last

  /** @param {Page} page */
  constructor(page) {
    this.summaries = new Live('/v1/internal/ui/services?health', page)
    this.#timelines = new Timelines(page, { of: 'services', gone: 'true' })
  }

  get sources() {
    return [this.summaries, this.#timelines.source]
  }

  /** Only the timelines show that a service is gone or starting. */
  get known() {
    return this.summaries.known && this.#timelines.known
  }

  /** Returns the same array until a response changes. @param {readonly Check[] | undefined} failing */
  listed(failing) {
    const from = /** @type {const} */ ([this.summaries.value, this.#timelines.all, failing])
    if (!this.#last?.from.every((answer, place) => answer === from[place]))
      this.#last = { from, listed: listedServices(from[0] ?? [], from[1] ?? [], failing ?? []) }
    return this.#last.listed
  }
}

/** “2 of 5 healthy”, coloured by the service's state. @param {Rated} service @param {'healthyOf' | 'proxiesHealthy'} [text] */
export function healthyShare({ instances, state }, text = 'healthyOf') {
  const [healthy, count] = [healthyOf(instances), totalOf(instances)]
  const tone = state === 'flapping' && healthy === 0 ? 'critical' : toneOf(state)
  if (count === 0) return h('span', { class: tone }, say('noInstance'))
  // “2 of 2 healthy” would not explain why it is degraded.
  const onlyWarns = text === 'healthyOf' && healthy === count && instances.warning > 0
  return h(
    'span',
    { class: tone },
    onlyWarns ? say('warningOf', { warning: instances.warning, count }) : say(text, { healthy, count }),
  )
}

/** How the last instance of a service ended. @param {NonNullable<Timeline['Gone']>} loss */
export function lossOf({ Node: node, ServiceID: id, Cause, ExitCode, Output }) {
  const name = sentence('serviceOnNode', { name: id, node })
  const detail = endingDetail(Output, ExitCode)
  const what = sentence(endingTexts[Cause], { name })
  return detail ? sentence('isNow', { name: what, state: detail }) : what
}

export const endingTexts = /** @type {const} */ ({
  crashed: 'hasCrashed',
  failing: 'leftFailing',
  'node-failed': 'leftWithNode',
  stopped: 'wasStopped',
  '': 'wasDeregistered',
})

/** Names the exit code, unless the output does. @param {string} output @param {number | undefined} code */
export function endingDetail(output, code) {
  const [line = ''] = output.trim().split('\n')
  if (code === undefined || line.includes(`code ${code}`)) return verbatim(line)
  return [verbatim(line), line && ' · ', say('exitCode', { code: String(code) })]
}

/** @param {string} name of a service that is gone @param {Actions} actions */
export function dismissButton(name, actions) {
  const onclick = () =>
    actions.ask({
      title: say('dismissService'),
      about: sentence('dismissalMeans', { name }),
      name: say('dismiss'),
      run: () => send('DELETE', `/v1/health/gone/${encodeURIComponent(name)}`),
    })
  return h('button.dismiss', { onclick, 'aria-label': say('dismissName', { name }) }, say('dismiss'))
}
