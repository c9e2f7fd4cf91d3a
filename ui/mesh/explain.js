/** The dialog that asks the agent whether a call works, as `connect explain` does. */
import { callsOf } from '../graph/calls.js'
import { Actions } from '../parts/actions.js'
import { command, otherDatacenter } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say, sentence } from '../parts/language.js'
import { reasonOf } from '../parts/live.js'
import { ask } from '../parts/session.ts'
import { commandBlock } from './changes.js'
import { endsOf } from './wording.js'

/**
 * @import { Action } from '../parts/actions.js'
 * @import { Live, Page } from '../parts/live.js'
 * @import { Explanation, Graph } from './answers.d.ts'
 * @typedef {{ source: string, destination: string }} Question
 */

const verdicts = /** @type {const} */ ({
  yes: ['passing', 'explainedYes'],
  partly: ['warning', 'explainedPartly'],
  no: ['critical', 'explainedNo'],
  unknown: ['unknown', 'explainedUnknown'],
})

/** The worst first. @type {Readonly<Record<string, readonly [string, Parameters<typeof say>[0]]>>} */
const statuses = {
  failed: ['critical', 'findingFailed'],
  partly: ['warning', 'findingPartly'],
  unknown: ['unknown', 'verdictUnknown'],
  warning: ['warning', 'findingWarning'],
  unchecked: ['unknown', 'findingUnchecked'],
  ok: ['passing', 'findingOk'],
}

export class Explainer {
  #actions
  #page
  #graph
  #request = { method: '', path: '', header: '' }
  /** A string explains why there is no result. @type {Explanation | string | undefined} */
  #answer
  #asking = new AbortController()

  /** @param {Page} page @param {Live<Graph>} graph */
  constructor(page, graph) {
    this.#graph = graph
    this.#page = page
    this.#actions = new Actions(page.redraw)
  }

  draw() {
    return this.#actions.draw()
  }

  /** @param {Question} question */
  button(question) {
    const label = say('isNow', {
      name: say('explain'),
      state: `${question.source} → ${question.destination}`,
    })
    return h('button.explain', { 'aria-label': label, onclick: () => this.open(question) }, say('explain'))
  }

  /** @param {Question} question */
  open(question) {
    this.#request = { method: '', path: '', header: '' }
    void this.#ask(question)
    this.#actions.ask(() => this.#dialog(question))
  }

  get #given() {
    return Object.entries(this.#request).filter(([, value]) => value !== '')
  }

  /** @param {Question} question */
  async #ask(question) {
    this.#asking.abort()
    this.#asking = new AbortController()
    const signal = AbortSignal.any([this.#asking.signal, this.#page.signal])
    this.#answer = undefined
    this.#page.redraw()
    const query = new URLSearchParams([...Object.entries(question), ...this.#given])
    const answer = otherDatacenter() ? say('explainOnlyHere') : await explanation(query, signal)
    if (!signal.aborted) this.#answer = answer
    this.#page.redraw()
  }

  /** @param {Question} question @returns {Action} */
  #dialog(question) {
    const { source, destination } = question
    const field = (
      /** @type {'method' | 'path' | 'header'} */ name,
      /** @type {string} */ label,
      /** @type {string} */ placeholder,
    ) =>
      h(
        'label.field',
        label,
        h('input', {
          placeholder,
          spellcheck: 'false',
          autocapitalize: 'none',
          value: this.#request[name],
          oninput: ({ target }) => void (this.#request[name] = target.value),
          onkeydown: (event) => {
            if (event.key !== 'Enter') return
            event.preventDefault()
            void this.#ask(question)
          },
        }),
      )
    const isDown =
      this.#graph.value !== undefined && callsOf(this.#graph.value).named(destination)?.State === 'down'
    const flags = this.#given.map(([name, value]) => `-${name}=${value}`)
    return {
      title: say('doCallsWork'),
      about: [
        endsOf({ SourceName: source, DestinationName: destination }),
        h('div.explanation', { 'aria-live': 'polite' }, findings(this.#answer, isDown)),
      ],
      fields: [
        h(
          'details.request',
          h('summary', say('explainRequest')),
          h(
            'div.fields',
            field('method', say('httpMethod'), 'GET'),
            field('path', say('pathField'), '/cart'),
            field('header', say('headerField'), 'x-canary:1'),
          ),
          h('button', { type: 'button', onclick: () => void this.#ask(question) }, say('explain')),
        ),
        !otherDatacenter() && commandBlock(command('connect explain', ...flags, source, destination)),
      ],
    }
  }
}

/** @param {URLSearchParams} query @param {AbortSignal} signal @returns {Promise<Explanation | string>} */
async function explanation(query, signal) {
  try {
    const response = await ask(`/v1/agent/connect/explain?${query}`, { signal })
    if (response.ok) return await response.json()
    return response.status === 404 ? say('explainUnsupported') : reasonOf(response, await response.text())
  } catch {
    return say('noResponse')
  }
}

/** A sidecar without an alias check passes while its instance fails. @param {Explanation | string | undefined} answer @param {boolean} isDown */
function findings(answer, isDown) {
  if (answer === undefined) return h('p.empty', say('loading'))
  if (typeof answer === 'string') return h('p.notice', sentence('cannotExplain', { reason: answer }))
  const [look, text] = verdicts[answer.Verdict] ?? verdicts.unknown
  const rank = (/** @type {{ Status: string }} */ { Status }) => Object.keys(statuses).indexOf(Status)
  return [
    isDown && answer.Verdict === 'yes'
      ? h('p.outcome.warning', say('explainedButDown'))
      : h('p.outcome', { class: look }, say(text)),
    h(
      'ul',
      answer.Findings.toSorted((a, b) => rank(a) - rank(b)).map(({ Status, Message, Remedy }) => {
        const [status, word] = statuses[Status] ?? ['unknown', 'verdictUnknown']
        return h(
          'li',
          h('span.condition', { class: status }, h('i.mark', { class: status }), say(word)),
          h('div', { lang: 'en' }, h('p', Message), Remedy && h('small', Remedy)),
        )
      }),
    ),
  ]
}
