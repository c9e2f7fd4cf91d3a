/**
 * The checks of one service, or of a node itself, sorted by ID. Nearly all groups are short, and an array takes the least memory.
 * Long ones are trees, because copying the array for each check would take quadratic time.
 */
import type { CheckRecord } from '../records.ts'
import { OrderedMap } from '../tables/ordered-map.ts'

export type CheckGroup = readonly CheckRecord[] | OrderedMap<CheckRecord>

const arrayLengthMax = 32
const empty: readonly CheckRecord[] = []

/** Later changes of the group do not affect the result. */
export function listOf(group: CheckGroup = empty): readonly CheckRecord[] {
  return group instanceof OrderedMap ? group.valuesArray() : group
}

export function firstOf(group: CheckGroup = empty): CheckRecord | undefined {
  return group instanceof OrderedMap ? group.nextHigherPair(undefined)?.[1] : group[0]
}

export function sizeOf(group: CheckGroup = empty): number {
  return group instanceof OrderedMap ? group.size : group.length
}

/** Adds or replaces the check. The result takes the place of `group`. */
export function withCheck(check: CheckRecord, group: CheckGroup = empty): CheckGroup {
  if (group instanceof OrderedMap) {
    group.set(check.id, check)
    return group
  }
  if (group.length >= arrayLengthMax) {
    const tree = new OrderedMap<CheckRecord>()
    for (const each of [...group, check]) tree.set(each.id, each)
    return tree
  }
  const at = group.findIndex(({ id }) => id >= check.id)
  return group.toSpliced(at < 0 ? group.length : at, group[at]?.id === check.id ? 1 : 0, check)
}

/** Undefined if no check remains. */
export function withoutCheck(id: string, group: CheckGroup = empty): CheckGroup | undefined {
  if (group instanceof OrderedMap) {
    group.delete(id)
    return group.size > 0 ? group : undefined
  }
  const others = group.filter((check) => check.id !== id)
  return others.length > 0 ? others : undefined
}
