/** The types of values for settings and flags, and how to read them from text and JSON. */
import { parseDurationMs } from '../base/duration.ts'
import { parseFlag } from '../formats/parse-flag.ts'

export interface ValueOf {
  readonly boolean: boolean
  /** A whole number. */
  readonly number: number
  /** Any number. */
  readonly rate: number
  /** Milliseconds. */
  readonly duration: number
  readonly text: string
  /** Repeated values are added. */
  readonly list: readonly string[]
  /** Repeated values are added. In text, `key:value`. */
  readonly pairs: Readonly<Record<string, string>>
  /** Objects, such as services. Repeated values are added. Only in files. */
  readonly blocks: readonly Block[]
  /** Any JSON values. Repeated values are added. Only in files. */
  readonly items: unknown
  /** Any JSON value. */
  readonly any: unknown
}

export type Block = Readonly<Record<string, unknown>>
export type Kind = keyof ValueOf
export type Value = ValueOf[Kind]

/** The expected value, for error messages. */
export const expected: Readonly<Record<Kind, string>> = {
  boolean: 'true or false',
  number: 'a whole number such as 3',
  rate: 'a number such as 0.5',
  duration: 'a duration such as 10s or 5m',
  text: 'a text',
  list: 'a list of strings',
  pairs: 'pairs of strings such as { rack = "a1" }',
  blocks: 'an object, or a list of them',
  items: 'a list',
  any: 'a value',
}

/** Reads one occurrence on the command line; undefined if it is malformed. */
export function readText(kind: Kind, text: string): Value | undefined {
  switch (kind) {
    case 'boolean':
      return parseFlag(text)
    case 'number':
      return /^[+-]?\d{1,15}$/.test(text) ? Number(text) : undefined
    case 'duration':
      return parseDurationMs(text)
    case 'list':
      return [text]
    case 'pairs': {
      const colon = text.indexOf(':')
      return colon < 0 ? { [text]: '' } : { [text.slice(0, colon)]: text.slice(colon + 1) }
    }
    default:
      return text
  }
}

/** Reads a value of a configuration file; undefined if its type is wrong. */
export function readJson(kind: Kind, json: unknown): Value | undefined {
  switch (kind) {
    case 'boolean':
      return typeof json === 'boolean' ? json : undefined
    case 'number':
      return Number.isSafeInteger(json) ? (json as number) : undefined
    case 'rate':
      return typeof json === 'number' ? json : undefined
    case 'duration':
      return typeof json === 'string' ? parseDurationMs(json) : undefined
    case 'text':
      return typeof json === 'string' ? json : undefined
    case 'list':
      return isTexts(json) ? json : typeof json === 'string' ? [json] : undefined
    case 'pairs': {
      const pairs = blocksOf(json)?.reduce((all, block) => ({ ...all, ...block }), {})
      // Consul reads null as an empty string.
      const entries = pairs && Object.entries(pairs).map(([name, value]) => [name, value ?? ''] as const)
      return entries?.every(([, value]) => typeof value === 'string')
        ? (Object.fromEntries(entries) as Record<string, string>)
        : undefined
    }
    case 'blocks':
      return blocksOf(json)
    default:
      return json
  }
}

/** A later value replaces an earlier one, except for lists and pairs, which are combined. */
export function combine(kind: Kind, before: Value | undefined, after: Value): Value {
  if (before === undefined) return after
  if (kind === 'list' || kind === 'blocks' || kind === 'items') return [before, after].flat() as Value
  if (kind === 'pairs') return { ...(before as ValueOf['pairs']), ...(after as ValueOf['pairs']) }
  return after
}

/**
 * Accepts one object as a list of one, because HCL can repeat blocks, and Consul accepts both `[{…}]` and `{…}` in
 * JSON.
 */
export function blocksOf(json: unknown): readonly Block[] | undefined {
  const blocks = [json].flat() as unknown[]
  return blocks.every(isObject) ? blocks : undefined
}

/** The name of a field as written in a definition, ignoring case. Undefined if it is absent. */
export function spellingOf(block: Block, name: string): string | undefined {
  return Object.keys(block).find((key) => key.toLowerCase() === name)
}

export function isObject(json: unknown): json is Block {
  return typeof json === 'object' && json !== null && !Array.isArray(json)
}

function isTexts(json: unknown): json is string[] {
  return Array.isArray(json) && json.every((item) => typeof item === 'string')
}
