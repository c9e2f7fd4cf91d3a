/** Follows the items that a message names. Empty if there are no others. */
export const andMore = (others: number): string =>
  others > 0 ? ` and ${others.toLocaleString('en')} more` : ''

/** Names the first `max` items, and counts the others: `a, b, c and 2 more`. */
export function listSome(items: readonly string[], max = 3): string {
  return items.slice(0, max).join(', ') + andMore(items.length - max)
}
