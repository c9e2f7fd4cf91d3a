const unitsMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
}

/**
 * Parses a Go duration such as `1h30m`, `10s` or `1.5s`. Returns milliseconds, or undefined if it is invalid.
 */
export function parseDurationMs(text: string): number | undefined {
  const match = /^([+-]?)((?:\d+(?:\.\d*)?|\.\d+)(?:ns|us|µs|ms|s|m|h))+$/.exec(text)
  if (!match) return text === '0' ? 0 : undefined
  let totalMs = 0
  for (const [, amount, unit] of text.matchAll(/[+-]?([\d.]+)(ns|us|µs|ms|s|m|h)/gy)) {
    totalMs += Number(amount) * (unitsMs[unit as string] as number)
  }
  return match[1] === '-' ? -totalMs : totalMs
}

/** Formats a duration like Go: `1m30s`, `10s`, `500ms`, `0s`. */
export function formatDurationMs(ms: number): string {
  if (ms < 0) return `-${formatDurationMs(-ms)}`
  if (ms === 0) return '0s'
  if (ms < 1) return ms * 1_000 >= 1 ? `${trim(ms * 1_000)}µs` : `${trim(ms * 1e6)}ns`
  if (ms < 1_000) return `${trim(ms)}ms`
  const hours = Math.floor(ms / 3_600_000)
  const minutes = Math.floor((ms % 3_600_000) / 60_000)
  const seconds = `${trim((ms % 60_000) / 1_000)}s`
  if (hours > 0) return `${hours}h${minutes}m${seconds}`
  return minutes > 0 ? `${minutes}m${seconds}` : seconds
}

function trim(amount: number): string {
  return String(Number(amount.toFixed(9)))
}
