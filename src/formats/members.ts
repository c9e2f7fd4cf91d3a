/** JSON and HCL objects as written. Both formats allow duplicate keys, of which `JSON.parse` keeps only the last. */
import { parseExact } from './exact-json.ts'

export type Member = readonly [name: string, value: unknown]

/** Makes the value of an object from its members, which are in the order of the text. */
export type ObjectBuilder = (members: readonly Member[]) => unknown

/** An object that keeps all its members. */
export class Members {
  readonly all: readonly Member[]

  constructor(all: readonly Member[]) {
    this.all = all
  }
}

export const keepMembers: ObjectBuilder = (members) => new Members(members)

interface Container {
  readonly isList: boolean
  /** In an object, names and values alternate. */
  readonly items: unknown[]
}

/** Parses text that `JSON.parse` has accepted. Large integers become bigints. */
export function buildJson(json: string, build: ObjectBuilder): unknown {
  const open: Container[] = [{ isList: true, items: [] }]
  const add = (value: unknown): unknown => (open.at(-1) as Container).items.push(value)
  const token = /["[\]{}]|[^\s"[\]{},:]+/g
  for (let match = token.exec(json); match; match = token.exec(json)) {
    const [text] = match
    if (text === '[' || text === '{') open.push({ isList: text === '[', items: [] })
    else if (text === ']' || text === '}') {
      const { isList, items } = open.pop() as Container
      add(isList ? items : build(pairs(items)))
    } else if (text === '"') {
      token.lastIndex = afterString(json, match.index)
      add(JSON.parse(json.slice(match.index, token.lastIndex)))
    } else add(parseExact(text))
  }
  return open[0]?.items[0]
}

function pairs(items: readonly unknown[]): readonly Member[] {
  return Array.from({ length: items.length / 2 }, (_, at) => [items[2 * at] as string, items[2 * at + 1]])
}

/** The position after the string whose opening quote is at `start`, or the end of the text. */
function afterString(json: string, start: number): number {
  for (let end = json.indexOf('"', start + 1); end !== -1; end = json.indexOf('"', end + 1)) {
    let backslashes = 0
    while (json[end - 1 - backslashes] === '\\') backslashes++
    if (backslashes % 2 === 0) return end + 1
  }
  return json.length
}

/** Replaces a comma after the last entry of a list or object with a blank, so that errors keep their positions. */
export function withoutTrailingCommas(json: string): string {
  const parts: string[] = []
  const mark = /"|[[{]\s*,|,(?=\s*[\]}])/g
  let from = 0
  for (let match = mark.exec(json); match; match = mark.exec(json)) {
    if (match[0] === '"') mark.lastIndex = afterString(json, match.index)
    else if (match[0] === ',') {
      parts.push(json.slice(from, match.index))
      from = match.index + 1
    }
  }
  return [...parts, json.slice(from)].join(' ')
}

/** Parses JSON as Go decodes it into a struct, where repeated names are merged. Large integers become bigints. */
export function parseMerging(json: string): unknown {
  const value = parseExact(json)
  // Repeats are rare, and counting is much faster than a second parse.
  return membersInText(json) === membersIn(value) ? value : buildJson(json, mergeMembers)
}

function membersInText(json: string): number {
  let count = 0
  for (let at = 0; at < json.length; at++) {
    const code = json.charCodeAt(at)
    if (code === 0x22) at = afterString(json, at) - 1
    else if (code === 0x3a) count++
  }
  return count
}

function membersIn(value: unknown): number {
  let count = 0
  for (const pending = [value]; pending.length > 0;) {
    const next = pending.pop()
    if (typeof next !== 'object' || next === null) continue
    const inner: readonly unknown[] = Array.isArray(next) ? next : Object.values(next)
    if (inner !== next) count += inner.length
    for (const each of inner) if (typeof each === 'object') pending.push(each)
  }
  return count
}

/**
 * Go's rule for repeated names: objects are merged, null leaves a string, number or boolean as it is, and any other value
 * replaces the earlier one.
 */
export function mergeMembers(members: readonly Member[]): Record<string, unknown> {
  const byName = new Map<string, unknown[]>()
  for (const [name, value] of members) {
    const values = byName.get(name) ?? []
    const last = values.at(-1)
    if (value === null && values.length > 0 && typeof last !== 'object') continue
    // The order decides between names that differ in case.
    byName.delete(name)
    if (!isObject(value) || !isObject(last)) values.length = 0
    values.push(value)
    byName.set(name, values)
  }
  return Object.fromEntries(
    [...byName].map(([name, values]) => [
      name,
      values.length === 1
        ? values[0]
        : mergeMembers(values.flatMap((each) => Object.entries(each as object))),
    ]),
  )
}

function isObject(value: unknown): boolean {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
