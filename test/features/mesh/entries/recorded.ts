/** What Consul 1.22.5 answered to these entries, written in this order to a new cluster. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

interface Accepted {
  readonly given: object
  /** Without indexes and `Hash`. */
  readonly answer: { readonly Kind: string; readonly Name?: string }
}

interface Refused {
  readonly given: object
  readonly status: number
  /** A part of our own message. */
  readonly names: string
}

function linesOf<T>(name: string): readonly T[] {
  const lines = readFileSync(join(import.meta.dirname, 'testdata', name), 'utf8')
    .trim()
    .split('\n')
  return lines.map((line) => JSON.parse(line) as T)
}

export const accepted = linesOf<Accepted>('accepted.jsonl')
export const refused = linesOf<Refused>('refused.jsonl')
