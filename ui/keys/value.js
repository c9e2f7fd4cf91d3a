/** The value of a key, in a form that a browser can show and edit. */
import { kvCommand } from '../parts/addresses.ts'
import { h } from '../parts/dom.js'
import { say, sentence } from '../parts/language.js'
import { codeLines } from './code.js'

/**
 * @import { KeyValue } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 * @import { Format } from './formats.js'
 *
 * @typedef {object} Contents
 * @property {number} size in bytes
 * @property {string | undefined} text undefined if it is not text
 * @property {string} lineEnd restored after editing, because browsers only use `\n`
 * @property {string} obstacle why it cannot be edited here; empty if it can
 */

/** @typedef {Pick<KeyValue, 'Value'>} Content */

/** Decoding a long value is slow, and views render often. @type {WeakMap<Content, Contents>} */
const decoded = new WeakMap()

/** @param {Content} record */
export function contentsOf(record) {
  const contents = decoded.get(record) ?? decode(record)
  decoded.set(record, contents)
  return contents
}

/** @param {Content} record */
export const bytesOf = ({ Value }) => Uint8Array.from(atob(Value ?? ''), (char) => char.charCodeAt(0))

/** @param {Content} record @returns {Contents} */
function decode(record) {
  const bytes = bytesOf(record)
  const text = textOf(bytes)
  const lineEnd = text?.includes('\r\n') ? '\r\n' : '\n'
  const obstacle =
    text === undefined
      ? say('valueIsNotText')
      : text.replaceAll(/\r\n?|\n/g, lineEnd) !== text
        ? say('mixedLineEnds')
        : ''
  return { size: bytes.length, text, lineEnd, obstacle }
}

/** @param {Uint8Array<ArrayBuffer>} bytes */
function textOf(bytes) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return undefined
  }
}

/**
 * @param {KeyValue} record
 * @param {{ format: Format | undefined, choice: Child, download: () => void }} about
 */
export function valueView(record, { format, choice, download }) {
  const { size, text, obstacle } = contentsOf(record)
  return h(
    'div.value',
    obstacle !== '' && otherWays(record, { obstacle, download }),
    text === '' && h('p.empty', say('emptyValue')),
    text &&
      h(
        'pre.code',
        { tabindex: 0, 'aria-label': say('value'), translate: 'no' },
        codeLines(text.replace(/\n$/, ''), format),
      ),
    h(
      'dl.labels',
      h('div', h('dt', say('size')), h('dd', say('countBytes', { count: size }))),
      h('div', h('dt', say('changedAtIndex')), h('dd', record.ModifyIndex)),
      h('div', h('dt', say('flags')), h('dd', record.Flags)),
    ),
    choice,
  )
}

/** @param {KeyValue} record @param {{ obstacle: string, download: () => void }} about */
function otherWays({ Key, Flags }, { obstacle, download }) {
  const flags = Flags === '0' ? [] : [`-flags=${Flags}`]
  return h(
    'div.empty',
    h(
      'p',
      sentence('downloadOrReplace', {
        obstacle: [obstacle],
        link: h('button', { onclick: download }, say('downloadIt')),
      }),
    ),
    h('pre', { translate: 'no', tabindex: 0 }, kvCommand('put', ...flags, Key, '@FILE')),
  )
}
