/** Finds the first syntax error in JSON. Browsers do not always say where it is, and say it only in English. */
import type { Fault } from './formats.ts'

const tokens = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"|[{}[\],:]|[^ \t\r\n{}[\],:]+/g
const shownMax = 40

export function faultInJson(text: string): Fault | undefined {
  if (isJson(text)) return undefined
  const lineAt = (place: number) => text.slice(0, place).split('\n').length
  const closers: string[] = []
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

function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}
