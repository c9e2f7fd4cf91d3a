/**
 * Limits on the number of records in a datacenter. Any token that may write one can reach such a limit, so there is a reserve above it
 * for writes that are needed during an incident.
 */
import type { Condition, ConditionCode } from '../domain/condition.ts'
import type { Rights } from './rights.ts'

interface Write {
  /** An upper bound on the number of records after the write. */
  readonly count: number
  readonly isUrgent: () => boolean
}

/**
 * How many records there may be after this write. Urgent writes, such as a drain or a deny, get an extra 10%. Tokens for many names could
 * use that up too, so operators get another 10%.
 */
export function countMaxFor(limit: number, rights: Rights, { count, isUrgent }: Write): number {
  if (count <= limit) return limit
  if (rights.authorizer && rights.allows('operator', 'write')) return limit + limit / 5
  return isUrgent() ? limit + limit / 10 : limit
}

interface Count {
  /** The name of the records, in the plural. */
  readonly what: string
  readonly count: number
  readonly limit: number
  readonly remedy: string
}

export function countConditions(
  code: ConditionCode,
  { what, count, limit, remedy }: Count,
): readonly Condition[] {
  if (count < 0.9 * limit) return []
  return [
    {
      code,
      message: `there are ${count} ${what}, and most tokens cannot add more beyond ${limit}; ${remedy}`,
    },
  ]
}
