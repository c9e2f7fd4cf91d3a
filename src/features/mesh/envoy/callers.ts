/** The callers that may complete a handshake, as patterns for their URIs. */
import { uriSegment } from '../names.ts'
import { escapeRegex } from './json.ts'
import type { ConnectionRule } from './rbac.ts'

/** The maximum total length of the names in one pattern. RE2 compiles in superlinear time, and limits pattern size. */
const charactersMax = 400

/** Patterns for the name at the end of a URI. A name is allowed if one of them matches. */
export function allowedNames({ isOpen, exceptions }: ConnectionRule): string[] {
  const names = exceptions.map(uriSegment).toSorted()
  if (isOpen) return anyNameBut(names, '')
  return inGroups(names, (name) => name.length).map((group) => group.map(escapeRegex).join('|'))
}

function inGroups<T>(items: readonly T[], sizeOf: (item: T) => number): T[][] {
  const groups: T[][] = []
  let size = Infinity
  for (const item of items) {
    size += sizeOf(item)
    if (size <= charactersMax) groups.at(-1)?.push(item)
    else {
      groups.push([item])
      size = sizeOf(item)
    }
  }
  return groups
}

const lengthOf = (rests: readonly string[]): number => rests.reduce((sum, rest) => sum + rest.length + 1, 0)

function byFirst(rests: readonly string[]): [first: string, rests: string[]][] {
  const groups = Map.groupBy(rests.filter(Boolean), (rest) => rest.charAt(0))
  return [...groups].map(([first, group]) => [first, group.map((rest) => rest.slice(1))])
}

/** RE2 has no negation. A name differs from all listed names if it ends or continues where none of them does. */
function anyNameBut(rests: readonly string[], start: string): string[] {
  const branches = byFirst(rests)
  const isLarge = ([, group]: [string, string[]]): boolean =>
    group.length > 1 && lengthOf(group) > charactersMax
  const small = inGroups(
    branches.filter((each) => !isLarge(each)),
    ([, group]) => lengthOf(group),
  )
  const [first = [], ...others] = small.map((group) => group.map(longer))
  const own = [[...departures(rests, start === ''), ...first], ...others]
  return [
    ...own.map((choices) => `${escapeRegex(start)}(?:${choices.join('|')})${anyCharacter}*`),
    ...branches.filter(isLarge).flatMap(([next, group]) => anyNameBut(group, start + next)),
  ]
}

function longer([first, rests]: [string, string[]]): string {
  if (rests.length === 1) return longerThan(first, rests[0] as string)
  return `${escapeRegex(first)}(?:${[...departures(rests, false), ...byFirst(rests).map(longer)].join('|')})`
}

/** Caches the pattern fragment for each character. URIs use fewer than a hundred characters. */
const steps = new Map<string, string>()

/** Like `longer`, for the case that only one name is left, which holds for most characters in a long list. */
function longerThan(first: string, rest: string): string {
  const pattern = [escapeRegex(first)]
  for (const next of rest) {
    pattern.push(steps.getOrInsertComputed(next, () => `(?:${anyOf(next)}|$|${escapeRegex(next)}`))
  }
  return `${pattern.join('')}(?:${anyCharacter})${')'.repeat(rest.length)}`
}

/** Matches if the next character differs from that of every listed name, or if the name ends where no listed name does. */
function departures(rests: readonly string[], isStart: boolean): string[] {
  const next = anyOf(rests.map((rest) => rest.charAt(0)).join(''))
  return isStart || rests.includes('') ? [next] : [next, '$']
}

/** A class of the characters allowed in a URI's name, minus `except`. ASCII ranges are much cheaper than `[^…]`. */
function anyOf(except: string): string {
  const gaps = [...new Set(`/${except}`)].map((each) => each.charCodeAt(0)).toSorted((a, b) => a - b)
  const ranges = [0x20, ...gaps].map((gap, at) => [gap + 1, (gaps[at] ?? 0x7f) - 1] as const)
  return `[${ranges.map(([from, to]) => (from <= to ? `${inClass(from)}-${inClass(to)}` : '')).join('')}]`
}

function inClass(code: number): string {
  const character = String.fromCharCode(code)
  return '[]\\^-'.includes(character) ? `\\${character}` : character
}

const anyCharacter = anyOf('')
