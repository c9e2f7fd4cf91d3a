import { failure } from '../base/failure.ts'
import { compareText } from '../base/order.ts'
import { ownPart } from '../base/own-text.ts'

/** The parameters after `?`, decoded as Go's `url.ParseQuery` does. Repeated names are allowed. */
export class QueryString {
  /** The parameters as a flat list: name, value, name, value, … */
  readonly #parts: readonly string[]

  /** Takes the raw text, or alternating decoded names and values. Throws if a percent sign is not followed by two digits. */
  constructor(raw: string | readonly string[]) {
    this.#parts = typeof raw !== 'string' ? raw : raw === '' ? nothing : split(raw)
  }

  get empty(): boolean {
    return this.#parts.length === 0
  }

  has(name: string): boolean {
    return this.first(name) !== undefined
  }

  /** Empty for a parameter without a value, undefined for a missing one. */
  first(name: string): string | undefined {
    const parts = this.#parts
    for (let at = 0; at < parts.length; at += 2) if (parts[at] === name) return parts[at + 1]
    return undefined
  }

  all(name: string): readonly string[] {
    if (!this.has(name)) return nothing
    return this.#parts.filter((_, at) => at % 2 === 1 && this.#parts[at - 1] === name)
  }

  /** Whether the query has no parameters other than these. */
  hasOnly(names: ReadonlySet<string>): boolean {
    return this.#parts.every((part, at) => at % 2 === 1 || names.has(part))
  }

  without(names: readonly string[]): QueryString {
    return new QueryString(this.#parts.filter((_, at, all) => !names.includes(all[at - (at % 2)] as string)))
  }

  /** Encodes the parameters again, sorted by name. */
  toString(): string {
    const pairs = Array.from({ length: this.#parts.length / 2 }, (_, at) =>
      this.#parts.slice(at * 2, at * 2 + 2),
    )
    return pairs
      .toSorted(([a = ''], [b = '']) => compareText(a, b))
      .map((pair) => pair.map(encode).join('='))
      .join('&')
  }
}

/** `?force=false` must not delete anything. */
export function isForced(query: QueryString): boolean {
  return /^(|1|true)$/i.test(query.first('force') ?? 'false')
}

const nothing: readonly string[] = []

/** `String.split` would take longer than all the rest. */
function split(raw: string): string[] {
  const parts: string[] = []
  const isPlain = !raw.includes('%') && !raw.includes('+')
  for (let start = 0; start < raw.length;) {
    const found = raw.indexOf('&', start)
    const part = raw.slice(start, found < 0 ? raw.length : found)
    start += part.length + 1
    if (part === '') continue
    const equals = part.indexOf('=')
    const name = equals < 0 ? part : part.slice(0, equals)
    const value = equals < 0 ? '' : ownPart(part.slice(equals + 1), raw)
    if (isPlain) parts.push(name, value)
    else parts.push(decode(name), comments.has(name) ? decodeLeniently(value) : decode(value))
  }
  return parts
}

/** A note such as `95% full` must not fail a heartbeat or a drain. */
const comments = new Set(['note', 'reason'])

/** Invalid bytes become U+FFFD, and a stray percent sign stays. */
const decodeLeniently = (text: string): string => new URLSearchParams(`text=${text}`).get('text') ?? ''

export const hasMalformedEscape = (text: string): boolean => /%(?![\da-f]{2})/i.test(text)

function decode(text: string): string {
  const spaced = text.includes('+') ? text.replaceAll('+', ' ') : text
  if (!spaced.includes('%')) return spaced
  try {
    return decodeURIComponent(spaced)
  } catch {
    // As in Go, only the form of an escape matters. Clients in other charsets add parameters that nobody reads.
    if (!hasMalformedEscape(text)) return decodeLeniently(text)
    throw failure('api.failed', {
      reason: `invalid URL escape in the query: ${text}; use percent-encoding of UTF-8`,
    })
  }
}

/** Other agents may send incomplete surrogate pairs, which cannot be encoded. */
function encode(text: string): string {
  return encodeURIComponent(text.toWellFormed()).replaceAll('%20', '+')
}
