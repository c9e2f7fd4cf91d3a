/** The text field for a value, with colours, validation and the changes so far. */
import { h } from '../parts/dom.js'
import { say, sentence } from '../parts/language.js'
import { codeLines } from './code.js'
import { differenceView } from './difference-view.js'
import { faultIn, formats } from './formats.js'

/**
 * @import { Fault, Format } from './formats.js'
 *
 * @typedef {object} Field
 * @property {string} label
 * @property {string} text
 * @property {Format | undefined} format
 * @property {boolean} readonly
 * @property {boolean} isFocused when it appears
 * @property {(text: string) => void} change
 */

/** The text field is transparent, and overlays a highlighted copy of the text. @param {Field} field */
export function codeField({ label, text, format, readonly, isFocused, change }) {
  return h(
    'div.code-field',
    { class: format ? 'numbered' : '' },
    h('div.code', { 'aria-hidden': 'true', translate: 'no' }, codeLines(text, format), '\n'),
    h('textarea', {
      name: 'value',
      'aria-label': label,
      spellcheck: 'false',
      rows: 12,
      readonly,
      value: text,
      onkeydown: keepIndentation,
      oninput: (event) => change(event.target.value),
      created: (element) => isFocused && element.focus({ preventScroll: true }),
    }),
  )
}

/** A new line keeps the indentation of the current one. @param {KeyboardEvent & { target: HTMLTextAreaElement }} event */
function keepIndentation(event) {
  if (event.key !== 'Enter' || event.ctrlKey || event.metaKey || event.shiftKey || event.isComposing) return
  const before = event.target.value.slice(0, event.target.selectionStart)
  const indentation = /^[ \t]+/.exec(before.slice(before.lastIndexOf('\n') + 1))?.[0]
  // Unlike setting the value, this command can be undone.
  if (indentation && document.execCommand('insertText', false, `\n${indentation}`)) event.preventDefault()
}

/** @param {Format | undefined} format @param {(format: Format | undefined) => void} choose */
export function formatChoice(format, choose) {
  const names = [['', say('plainText')], ...Object.entries(formats)]
  return h(
    'select',
    {
      'aria-label': say('format'),
      onchange: (event) => choose(event.target.value || undefined),
    },
    names.map(([value, title]) => h('option', { value, selected: value === (format ?? '') }, title)),
  )
}

/** Time without typing before a text is checked. */
const checkDelayMs = 150

/** Validates the latest text, and caches the result. */
export class SyntaxCheck {
  #of = ''
  /** @type {Fault | undefined} */
  #fault
  #timer = 0
  #redraw

  /** @param {() => void} redraw */
  constructor(redraw) {
    this.#redraw = redraw
  }

  /** The last known fault; the result for a new text follows later. @param {Format | undefined} format @param {string} text */
  of(format, text) {
    const wanted = `${format} ${text}`
    if (wanted === this.#of) return this.#fault
    this.#of = wanted
    clearTimeout(this.#timer)
    if (!format) this.#fault = undefined
    else this.#timer = setTimeout(() => void this.#check(format, text), checkDelayMs)
    return this.#fault
  }

  /** @param {Format} format @param {string} text */
  async #check(format, text) {
    const fault = await faultIn(format, text)
    if (this.#of !== `${format} ${text}`) return
    this.#fault = fault
    this.#redraw()
  }
}

/** @param {Format} format @param {Fault} fault */
export function faultNotice(format, { line, problem, found }) {
  return h(
    'p.fault.critical',
    { role: 'status' },
    sentence('invalid', {
      format: formats[format],
      line: String(line),
      reason: sentence(problem, { found }),
    }),
  )
}

/** @param {string} before @param {string} after */
export function changes(before, after) {
  const lines = differenceView(before, after)
  return lines && h('section.changes', h('h2', say('changes')), lines)
}
