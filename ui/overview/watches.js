/** Whether notifications are being delivered. */
import { clusterNow } from '../parts/clock.ts'
import { h } from '../parts/dom.js'
import { lengthOf, say, sentence, verbatim } from '../parts/language.js'
import { optional, send } from '../parts/live.js'
import { stateMark, toneOf } from '../parts/states.js'

/**
 * @import { Watch } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 * @import { Live, Page } from '../parts/live.js'
 */

const path = '/v1/operator/notifications'

export class Watches {
  /** @type {Live<Watch[]>} */
  #live
  /** The receivers' responses to test messages, by watch. @type {Map<string, { Accepted: boolean, Answer: string }>} */
  #answers = new Map()
  #actions

  /** @param {Page} page @param {Actions} actions */
  constructor(page, actions) {
    this.#live = optional(path, page, 5_000)
    this.#actions = actions
  }

  draw() {
    const all = this.#live.value
    if (!all) return undefined
    return h(
      'section',
      h('h2', say('notifications')),
      all.length === 0
        ? h('p.empty', say('noWatches'))
        : h(
            'ul.rows.troubles',
            all.map((watch) => this.#row(watch)),
          ),
    )
  }

  /** @param {Watch} watch */
  #row(watch) {
    const { Name: name, Format, Receiver, Error, Blocked, Warnings, LastSkipped } = watch
    const { state, text } = conditionOf(watch)
    const answer = this.#answers.get(name)
    const problems = [Blocked, Error, ...Warnings, LastSkipped].filter(Boolean)
    return h(
      'li',
      { key: name },
      h(
        'div.row.cells',
        stateMark(state, ''),
        h('span.name', h('b', verbatim(name)), h('span.kind', verbatim(Format))),
        h('span.past.word', { class: toneOf(state) }, text),
        h(
          'span.why.whole',
          verbatim(Receiver),
          problems.map((problem) => h('span', { lang: 'en' }, problem)),
          h(
            'span',
            { 'aria-live': 'polite', class: answer?.Accepted ? 'passing' : 'critical' },
            answer && sentence(answer.Accepted ? 'trialAccepted' : 'trialRefused', { answer: answer.Answer }),
          ),
        ),
        h('span.amount', h('button', { onclick: () => this.#askToTry(name) }, say('sendTrial'))),
      ),
    )
  }

  /** @param {string} name */
  #askToTry(name) {
    this.#actions.ask({
      title: say('sendTrial'),
      about: sentence('trialMeans', { name }),
      name: say('sendTrial'),
      isHarmless: true,
      run: async () => {
        this.#answers.delete(name)
        const [answer] = JSON.parse(await send('POST', `${path}/test?${new URLSearchParams({ name })}`))
        this.#answers.set(name, answer)
      },
    })
  }
}

/** @param {Watch} watch @returns {{ state: 'critical' | 'warning' | 'passing', text: string }} */
function conditionOf({ Blocked, Error, Queued, Warnings, LastDelivery }) {
  if (Blocked) return { state: 'critical', text: say('watchBlocked') }
  if (Error) return { state: 'critical', text: say('watchFailing', { count: Queued }) }
  if (Warnings.length > 0) return { state: 'warning', text: say('watchLimited') }
  const deliveredAt = Date.parse(LastDelivery ?? '')
  if (!(deliveredAt > 0)) return { state: 'passing', text: say('watchReady') }
  return { state: 'passing', text: say('lastMessage', { time: lengthOf(clusterNow() - deliveredAt) }) }
}
