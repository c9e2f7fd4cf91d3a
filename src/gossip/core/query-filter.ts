/** Filters that select the members a query is meant for. */
import { Budget } from '../../base/budget.ts'
import { isFailure } from '../../base/failure.ts'
import { compilePattern } from '../../formats/pattern.ts'
import type { PoolMember, Query } from '../ports.ts'
import { decodeFilter, encodeFilter } from '../wire/query-messages.ts'

/** Each filter may contain a pattern that takes some milliseconds to evaluate. */
export const filtersMax = 16

/** Throws `pattern.malformed`. */
export function filtersOf({ nodes, tags = {} }: Pick<Query, 'nodes' | 'tags'>): Buffer[] {
  for (const pattern of Object.values(tags)) compilePattern(pattern)
  const byTag = Object.entries(tags).map(([tag, pattern]) => encodeFilter({ kind: 'tag', tag, pattern }))
  return nodes ? [encodeFilter({ kind: 'nodes', names: nodes }), ...byTag] : byTag
}

/** A filter that is unknown or too costly excludes this member. */
export function isFor(filters: readonly Buffer[], member: Pick<PoolMember, 'name' | 'tags'>): boolean {
  const budget = new Budget('the filters of the query take too long')
  return filters.length <= filtersMax && filters.every((filter) => passes(filter, member, budget))
}

function passes(bytes: Buffer, { name, tags }: Pick<PoolMember, 'name' | 'tags'>, budget: Budget): boolean {
  const filter = decodeFilter(bytes)
  if (!filter) return false
  if (filter.kind === 'nodes') return filter.names.includes(name)
  try {
    // Every object has a `constructor` property, which is not a tag.
    const value = Object.hasOwn(tags, filter.tag) ? tags[filter.tag] : undefined
    return compilePattern(filter.pattern, budget).foundIn(value ?? '', budget)
  } catch (error) {
    if (isFailure(error, 'pattern.malformed') || isFailure(error, 'limits.too-costly')) return false
    throw error
  }
}
