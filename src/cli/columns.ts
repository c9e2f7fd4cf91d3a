import { printable } from '../formats/printable.ts'

/** Aligns rows in columns, two spaces apart. Every line ends with a newline. */
export function columns(table: readonly (readonly (string | number | boolean)[])[], gap = 2): string {
  const rows = table.map((row) => row.map((cell) => printable(String(cell))))
  const widths: number[] = []
  for (const row of rows) {
    for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 0, cell.length)
  }
  const line = (row: readonly string[]): string =>
    row
      .map((cell, at) => cell.padEnd((widths[at] as number) + gap))
      .join('')
      .trimEnd()
  return rows.map((row) => `${line(row)}\n`).join('')
}

/** `Name: value`, with the values below each other; `width` is that of the longest name with its colon. */
export function pairLines(
  pairs: readonly (readonly [name: string, value: unknown])[],
  width: number,
  indent = '',
): string[] {
  // Descriptions may have several lines.
  const shown = (value: unknown): string => String(value).replaceAll(/[^\n\t]+/g, printable)
  return pairs.map(([name, value]) => `${indent}${`${name}:`.padEnd(width)} ${shown(value)}`)
}
