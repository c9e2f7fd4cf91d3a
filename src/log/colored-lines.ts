/** Colours for the levels of log lines, for terminals. Otherwise the lines are the same everywhere. */
const colors: Readonly<Record<string, number>> = { ERROR: 31, WARN: 33, INFO: 32, DEBUG: 34 }

export function colorLevel(line: string): string {
  return line.replace(
    /\[([A-Z]+)\]/,
    (rank, level: string) => `\u001b[${colors[level] ?? 0}m${rank}\u001b[39m`,
  )
}
