/** Hashes of rows. Their sum identifies the content of a list on every server, in every epoch and with any permissions. */
import { hash } from 'node:crypto'
import { compareKeys } from '../../../base/order.ts'

export interface Fingerprint {
  readonly hash: number
  /** The size of the row as JSON. */
  readonly bytes: number
}

/** Sums below it are exact in a number. */
const modulus = 2 ** 52

export const addHashes = (a: number, b: number): number => (a + b) % modulus

/** Records are immutable, so feeds with different permissions share the work. */
const known = new WeakMap<object, Fingerprint>()

/** `encode` converts a row that JSON cannot hold as it is. */
export function fingerprintOf(row: unknown, encode: (row: unknown) => unknown): Fingerprint {
  const isRecord = typeof row === 'object' && row !== null
  const found = isRecord ? known.get(row) : undefined
  if (found) return found
  const text = JSON.stringify(encode(row), withSortedFields)
  const fingerprint = { hash: Number.parseInt(hash('sha256', text).slice(0, 13), 16), bytes: text.length }
  if (isRecord) known.set(row, fingerprint)
  return fingerprint
}

/** A record from a snapshot may have its fields in another order than the same record from the log. */
function withSortedFields(_: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  return Object.fromEntries(Object.entries(value).toSorted(compareKeys))
}
