/** Finds the first syntax error in JSON. Browsers do not always say where it is, and say it only in English. */

/** @import { Fault } from './formats.js' */

const tokens = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"|[{}[\],:]|[^ \t\r\n{}[\],:]+/g
const shownMax = 40

/** @param {string} text @returns {Fault | undefined} */
export function faultInJson(text) {
  if (isJson(text)) return undefined
  const lineAt = (/** @type {number} */ place) => text.slice(0, place).split('\n').length
  /** @type {string[]} */
  const closers = []
  let expected = 'value'
  let previous = ''
  for (const { 0: token, index } of text.matchAll(tokens)) {
    const closer = closers.at(-1)
    const mayClose = expected === 'comma' || previous === '{' || previous === '['
    if (token === closer && mayClose) {
      closers.pop()
      expected = 'comma'
    } else if (expected === 'comma' && token === ',' && closer) expected = closer === '}' ? 'name' : 'value'
    else if (expected === 'name' && token.startsWith('"') && isJson(token)) expected = 'colon'
    else if (expected === 'colon' && token === ':') expected = 'value'
    else if (expected === 'value' && (token === '{' || token === '[')) {
      closers.push(token === '{' ? '}' : ']')
      expected = token === '{' ? 'name' : 'value'
    } else if (expected === 'value' && isJson(token)) expected = 'comma'
    else return { line: lineAt(index), problem: 'unexpected', found: token.slice(0, shownMax) }
    previous = token
  }
  return { line: lineAt(text.trimEnd().length), problem: 'endsEarly', found: '' }
}

/** @param {string} text */
function isJson(text) {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
