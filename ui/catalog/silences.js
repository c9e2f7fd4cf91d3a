/** Silences, which suppress notifications about a service or a node. */
import { nodeLink, serviceLink } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { dateOf, say, sentence, verbatim } from '../parts/language.js'
import { optional, send } from '../parts/live.js'
import { lengthOptions, originLine } from './overrides.js'

/**
 * @import { Silence } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 * @import { Live, Page } from '../parts/live.js'
 * @typedef {'service' | 'node'} Kind
 */

const path = '/v1/health/silence'

/** Renders nothing if the servers do not support silences. */
export class Silences {
  /** @type {Live<Silence[]>} */
  #live

  /** @param {Page} page */
  constructor(page) {
    this.#live = optional(`${path}s`, page, 2_000)
  }

  /** @param {Kind} kind @param {string} name */
  #find(kind, name) {
    const field = kind === 'node' ? 'Node' : 'Service'
    return this.#live.value?.find((silence) => silence[field].toLowerCase() === name.toLowerCase())
  }

  /** For a row. @param {Kind} kind @param {string} name */
  label(kind, name) {
    const found = this.#find(kind, name)
    const title = found && say('endsAt', { time: dateOf(new Date(found.ExpiresAt)) })
    return found && h('span.kind', { title }, say('silenced'))
  }

  /** @param {Kind} kind @param {string} name @param {Actions} actions */
  button(kind, name, actions) {
    const isPossible = this.#live.value !== undefined && !this.#find(kind, name)
    return isPossible && h('button', { onclick: () => askToSet(kind, name, actions) }, say('silence'))
  }

  /** For the view of a service or node. @param {Kind} kind @param {string} name @param {Actions} actions */
  drawOne(kind, name, actions) {
    const found = this.#find(kind, name)
    return found && h('ul.overrides.card.silences', row(found, h('b', say('isSilenced')), actions))
  }

  /** @param {Actions} actions */
  drawAll(actions) {
    const all = this.#live.value ?? []
    const titleOf = (/** @type {Silence} */ { Service, Node }) =>
      h(
        'span',
        h('a', { href: Node ? nodeLink(Node) : serviceLink(Service) }, h('b', verbatim(Node || Service))),
        Node && [' ', h('span.role', say('node'))],
      )
    return (
      all.length > 0 &&
      h(
        'section',
        h('h2', say('silences')),
        h(
          'ul.overrides.card.silences',
          all.map((silence) => row(silence, titleOf(silence), actions)),
        ),
      )
    )
  }
}

/** @param {Silence} silence @param {import('../parts/dom.js').Child} title @param {Actions} actions */
function row(silence, title, actions) {
  const { Service: service, Node: node } = silence
  const onclick = () =>
    actions.ask({
      title: say('endSilence'),
      about: sentence('silenceEnds', { name: node || service }),
      name: say('endSilence'),
      isHarmless: true,
      run: () => send('DELETE', `${path}?${new URLSearchParams(node ? { node } : { service })}`),
    })
  return h(
    'li',
    { key: `${service} ${node}` },
    h('div', title, originLine(silence)),
    h('button', { onclick }, say('endSilence')),
  )
}

/** @param {Kind} kind @param {string} name @param {Actions} actions */
function askToSet(kind, name, actions) {
  const target = kind === 'node' ? { Node: name } : { Service: name }
  actions.ask({
    title: say('silenceNotifications'),
    about: sentence(kind === 'node' ? 'silenceOfNode' : 'silenceOfService', { name }),
    fields: [
      h(
        'label.field',
        say('reason'),
        h('input', { name: 'reason', maxlength: 1_024, required: true, autofocus: true }),
      ),
      h('label.field', say('endsAfter'), h('select', { name: 'ttl' }, lengthOptions('1h'))),
    ],
    name: say('silence'),
    isHarmless: true,
    run: (valueOf) =>
      send('PUT', path, JSON.stringify({ ...target, Reason: valueOf('reason'), TTL: valueOf('ttl') })),
  })
}
