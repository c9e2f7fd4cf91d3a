/** Preserves the identity of unchanged objects, so that consumers can memoise. */
import { isObject } from '../../../records/types.ts'

/** Returns `next`, with each part of plain data replaced by its equal in `previous`. Items of lists may have moved. */
export function keepUnchanged<T>(previous: unknown, next: T): T {
  if (previous === next || !isObject(previous) || !isObject(next)) return next
  if (Array.isArray(previous) && Array.isArray(next)) {
    const known = new Map(previous.map((item: unknown) => [JSON.stringify(item), item]))
    const items = next.map(
      (item: unknown, at) => known.get(JSON.stringify(item)) ?? keepUnchanged(previous[at], item),
    )
    return keepIfSame<unknown>(previous, items) as T
  }
  if (Array.isArray(previous) || Array.isArray(next)) return next
  const before = previous instanceof Map ? previous : new Map(Object.entries(previous))
  const entries = entriesOf(next).map(([key, value]) => [key, keepUnchanged(before.get(key), value)] as const)
  return keepIfSame<unknown>(
    previous,
    next instanceof Map ? new Map(entries) : Object.fromEntries(entries),
  ) as T
}

/** Returns `previous` if this object, list or map has the identical members as `next`, in the same order. */
export function keepIfSame<T>(previous: T | undefined, next: T): T {
  if (!isObject(previous) || !isObject(next)) return next
  const [before, after] = [entriesOf(previous), entriesOf(next)]
  const isSame =
    before.length === after.length &&
    after.every(([key, value], at) => before[at]?.[0] === key && before[at][1] === value)
  return isSame ? previous : next
}

function entriesOf(value: object): (readonly [string, unknown])[] {
  return value instanceof Map ? [...(value as Map<string, unknown>)] : Object.entries(value)
}
