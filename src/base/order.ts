/** Orders texts by their code units, which gives the same result on every host. `localeCompare` does not. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b)
}

/** For the entries of a map or an object. */
export function compareKeys(
  [a]: readonly [string, ...unknown[]],
  [b]: readonly [string, ...unknown[]],
): number {
  return compareText(a, b)
}
