/** Compares plain data, ignoring the order of keys. Every registration is compared, so this must be fast. */
export function sameContent(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length && a.every((item, at) => sameContent(item, b[at]))
  }
  let count = 0
  for (const key in a) {
    const [one, other] = [a[key as keyof typeof a], b[key as keyof typeof b]]
    // Most fields are equal, and few undefined.
    if (one === other ? one === undefined && !Object.hasOwn(b, key) : !sameContent(one, other)) return false
    count++
  }
  return count === Object.keys(b).length
}

/**
 * Returns the known record if the new one is identical to it, so that only one of them stays in memory. Their keys must have the same
 * order, because it determines the bytes in snapshots.
 */
export function shared<T extends object>(known: T | undefined, record: T): T {
  return known && isIdentical(known, record) ? known : record
}

/** Replaces the values of a new record with those of a similar one, where they are identical. */
export function shareFields<T extends object>(record: T, similar: T, fields: readonly (keyof T)[]): void {
  for (const field of fields) {
    const known = similar[field]
    // Assigning undefined could add a key.
    if (known !== undefined && isIdentical(known, record[field])) record[field] = known
  }
}

function isIdentical(a: unknown, b: unknown): boolean {
  if (a === b) return true
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length && a.every((item, at) => isIdentical(item, b[at]))
  }
  if (Array.isArray(a) || Array.isArray(b)) return false
  const keys = Object.keys(a)
  const others = Object.keys(b)
  return (
    keys.length === others.length &&
    keys.every(
      (key, at) => key === others[at] && isIdentical(a[key as keyof typeof a], b[key as keyof typeof b]),
    )
  )
}
