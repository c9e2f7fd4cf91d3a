import { TimeSlice } from '../../base/steps.ts'
import { processLocal } from '../../base/process-local.ts'

/** Indentation grows with the square of the depth, so a short text with deeply nested values could fill the memory. */
const indentedCharactersMax = 8_388_608

/**
 * Keyed by the original bytes, so that all clients that receive the same response share one indented copy. The reference becomes weak
 * once the copy exists, so that it does not stay in memory as long as a cached response does.
 */
const copies = processLocal(() => new WeakMap<Buffer, Promise<Buffer> | WeakRef<Buffer>>())

export function indented(json: Buffer): Buffer | Promise<Buffer> {
  const known = copies.get(json)
  const shared = known instanceof WeakRef ? known.deref() : known
  if (shared) return shared
  const fresh = indentJson(json.toString()).then((text) => {
    const copy = Buffer.from(text)
    copies.set(json, new WeakRef(copy))
    return copy
  })
  copies.set(json, fresh)
  return fresh
}

/**
 * Formats JSON for `?pretty`: indents by four spaces, ends with a line break and keeps empty lists and objects on one
 * line. Works on the text, so that numbers above 2^53 stay exact. A long text takes several turns of the event loop.
 * Returns the text unchanged if the result would be too long.
 */
export async function indentJson(text: string): Promise<string> {
  const done: string[] = []
  let pieces: string[] = []
  let depth = 0
  const slice = new TimeSlice()
  let characters = text.length
  const line = (): string => {
    characters += 1 + 4 * depth
    return `\n${'    '.repeat(depth)}`
  }
  for (const [token] of text.matchAll(/"(?:[^"\\]|\\.)*"|\[\]|\{\}|[[\]{},:]|[^"[\]{},:]+/g)) {
    if (token === '{' || token === '[') {
      depth += 1
      pieces.push(token, line())
    } else if (token === '}' || token === ']') {
      depth -= 1
      pieces.push(line(), token)
    } else if (token === ',') pieces.push(token, line())
    else pieces.push(token === ':' ? ': ' : token)
    if (characters > indentedCharactersMax) return text
    if (token !== ',' || !slice.isUsedUp) continue
    done.push(pieces.join(''))
    pieces = []
    await slice.renew()
  }
  return `${done.join('')}${pieces.join('')}\n`
}
