/** Syntax highlighting for configuration. Each line is drawn separately, so that long texts stay fast to edit. */
import { h } from '../parts/dom.js'

/**
 * @import { Drawing } from '../parts/dom.js'
 * @import { Format } from './formats.js'
 */

/** In characters; longer texts have no colours. */
const colouredMax = 200_000
const linesKept = 5_000

const string = String.raw`"(?:[^"\\]|\\.)*"?`
const literal = String.raw`\b(?:true|false|null|-?\d[\d.]*(?:[eE][+-]?\d+)?)\b`
/** The groups are comments, names, strings, and numbers and other literals. @type {Readonly<Record<Format, RegExp>>} */
const patterns = {
  json: new RegExp(`(\\0)|(${string}(?=\\s*:))|(${string})|(${literal})`, 'g'),
  yaml: new RegExp(
    `((?<=^|\\s)#.*)|((?<=^[\\s-]*)[^\\s#"'{[-][^:#]*(?=:(?:\\s|$))|(?<=^[\\s-]*)${string}(?=:))|(${string}|'[^']*'?)|(${literal})`,
    'g',
  ),
  hcl: new RegExp(`(#.*|//.*|/\\*.*)|([\\w-]+(?=\\s*(?:=(?!=)|["{])))|(${string})|(${literal})`, 'g'),
}
const kinds = ['comment', 'name', 'string', 'literal']

/** By format and text. @type {Map<string, Drawing>} */
const drawn = new Map()

/** @param {string} text @param {Format | undefined} format */
export function codeLines(text, format) {
  if (!format || text.length > colouredMax) return [text]
  return text.split('\n').map((line) => codeLine(line, format))
}

/** @param {string} text @param {Format} format */
function codeLine(text, format) {
  const key = `${format} ${text}`
  const known = drawn.get(key)
  if (known) return known
  if (drawn.size > linesKept) drawn.clear()
  const line = h('span.line', parts(text, patterns[format]), '\n')
  drawn.set(key, line)
  return line
}

/** @param {string} text @param {RegExp} pattern */
function parts(text, pattern) {
  const found = []
  let from = 0
  for (const match of text.matchAll(pattern)) {
    const kind = kinds[match.slice(1).findIndex((group) => group !== undefined)]
    found.push(text.slice(from, match.index), h('i', { class: `code-${kind}` }, match[0]))
    from = match.index + match[0].length
  }
  return [...found, text.slice(from)]
}
