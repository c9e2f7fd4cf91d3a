/** Compares and sorts the records of `KvTable`. */
import type { KvRecord } from '../records.ts'
import { byteOrdered } from './ordered-map.ts'
import { sameContent } from './same-content.ts'

export const nothing = Buffer.alloc(0)

export function isSameRecord({ value, ...a }: KvRecord, { value: other, ...b }: KvRecord): boolean {
  return (value ?? nothing).equals(other ?? nothing) && sameContent(a, b)
}

/** Sorts the keys of a session like the tree. All session IDs have the same length. */
export function lockSlot(session: string, key: string): string {
  return `${session} ${byteOrdered(key)}`
}
