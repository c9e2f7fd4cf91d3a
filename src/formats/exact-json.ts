/** JSON with exact integers. Those that a double would round become bigints. */

type Reviver = (key: string, value: unknown, context: { readonly source?: string }) => unknown

/** Available in the language, but not yet in TypeScript's type definitions. */
const json = JSON as unknown as {
  parse(text: string, revive: Reviver): unknown
  rawJSON(text: string): object
}

export function parseExact(text: string): unknown {
  // The common case without long numbers is much faster. Long runs of digits are usually inside strings.
  const rounded: unknown = JSON.parse(text)
  if (!/\d{16}/.test(text) || !hasLargeNumber(rounded)) return rounded
  return json.parse(text, (_, value, { source = '' }) =>
    typeof value === 'number' && !Number.isSafeInteger(value) && /^\d+$/.test(source)
      ? BigInt(source)
      : value,
  )
}

function hasLargeNumber(root: unknown): boolean {
  const pending = [root]
  while (pending.length > 0) {
    const value = pending.pop()
    if (typeof value === 'number' && value > Number.MAX_SAFE_INTEGER) return true
    if (typeof value === 'object' && value !== null)
      for (const each of Object.values(value)) pending.push(each)
  }
  return false
}

/** `indent` has the same meaning as for `JSON.stringify`. */
export function exactText(value: unknown, indent?: string | number): string {
  try {
    // Without bigints, which are rare, this is much faster.
    return JSON.stringify(value, undefined, indent)
  } catch {
    return textWithBigints(value, indent)
  }
}

function textWithBigints(value: unknown, indent: string | number | undefined): string {
  const replace = (_: string, each: unknown): unknown =>
    typeof each === 'bigint' ? json.rawJSON(String(each)) : each
  return JSON.stringify(value, replace, indent)
}
