/** Actions with consequences: they ask for confirmation, and report errors. */
import { h } from './dom.js'
import { placeOf } from './focus.js'
import { say } from './language.js'
import { Outage, whenAvailable } from './live.js'

/**
 * @import { Child } from './dom.js'
 *
 * @typedef {object} Action
 * @property {string} title the question
 * @property {Child} about its consequences
 * @property {Child} [fields] inputs, for what the action needs to know
 * @property {string} [name] of the button; without it, the reader has to do something elsewhere
 * @property {boolean} [isHarmless] Enter confirms it at once; otherwise, the button to cancel has the focus first
 * @property {(valueOf: (field: string) => string) => Promise<unknown>} [run] gets the value of each field; rejects with a message for the reader
 */

/** The button of a long form may be far from the error. @param {HTMLElement} element */
const reveal = (element) => element.scrollIntoView({ block: 'nearest' })

export class Actions {
  /** @type {Action | (() => Action) | undefined} */
  #asked
  /** Undefined if nothing went wrong. @type {Error | undefined} */
  #problem
  #redraw
  /** Where the dialog was opened. */
  #returnFocus = () => {}

  /** @param {() => void} redraw */
  constructor(redraw) {
    this.#redraw = redraw
  }

  /** A function runs each time that the dialog is drawn. @param {Action | (() => Action) | undefined} action */
  ask(action) {
    if (action && !this.#asked) this.#returnFocus = placeOf(document.activeElement)
    this.#asked = action
    this.#redraw()
  }

  /** Clears the error, because the user is retrying. */
  clear() {
    this.#problem = undefined
  }

  /** Runs an action without asking for confirmation. @param {() => Promise<unknown>} run */
  async run(run) {
    this.clear()
    try {
      await run()
    } catch (error) {
      const problem = error instanceof Error ? error : new Error(String(error))
      this.#problem = problem
      if (problem instanceof Outage) void this.#forgetAfter(problem)
    }
    this.#redraw()
  }

  /** Clears the error once the agent has a leader, so that the user can retry. @param {Outage} outage */
  async #forgetAfter(outage) {
    await whenAvailable()
    if (this.#problem !== outage) return
    this.clear()
    this.#redraw()
  }

  draw() {
    return [
      this.#problem && h('p.notice.critical', { role: 'alert', created: reveal }, this.#problem.message),
      this.#asked && this.#dialog(typeof this.#asked === 'function' ? this.#asked() : this.#asked),
    ]
  }

  /** @param {Action} action */
  #dialog({ title, about, name, isHarmless = false, fields, run }) {
    // Closing a dialog, instead of just removing it, restores the focus.
    const close = (/** @type {{ target: HTMLElement }} */ { target }) => target.closest('dialog')?.close()
    return h(
      'dialog',
      {
        'aria-labelledby': 'question',
        created: (element) => element.showModal(),
        onclose: () => {
          // The browser returns the focus only if the element is still there.
          if (document.activeElement === document.body) this.#returnFocus()
          this.ask(undefined)
        },
      },
      h(
        'form',
        {
          onsubmit: (event) => {
            event.preventDefault()
            const { elements } = event.target
            close(event)
            if (run) void this.run(() => run((field) => elements[field].value))
          },
        },
        h('h2', { id: 'question' }, title),
        h('div', about),
        fields,
        h(
          'span.actions',
          h(
            'button',
            { type: 'button', autofocus: !isHarmless && !fields, onclick: close },
            say(name ? 'cancel' : 'close'),
          ),
          name &&
            h('button', { class: isHarmless ? 'main' : 'danger', autofocus: isHarmless && !fields }, name),
        ),
      ),
    )
  }
}
