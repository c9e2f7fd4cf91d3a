/** Characters such as → must not shift the positions. */
export function describe(range: { low: number; high: number; unit: string }, step: number): string {
  const sum = range.low + step
  return `${sum} ${range.unit}`
}
