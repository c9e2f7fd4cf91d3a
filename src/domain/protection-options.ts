/** The metadata with which an instance opts in to protection against mass failure. Pure. */
import { formatDurationMs, parseDurationMs } from '../base/duration.ts'

export interface Option<Value> {
  readonly key: string
  /** Undefined if the text is invalid. */
  parse(text: string): Value | undefined
  readonly expected: string
}

export const threshold: Option<number> = {
  key: 'protect-threshold',
  parse: (text) => (/^(\d+(?:\.\d*)?|\.\d+)$/.test(text) && Number(text) <= 1 ? Number(text) : undefined),
  expected: 'a number from 0 to 1, such as 0.5',
}

function durationOption(
  key: string,
  range: { readonly default: number; readonly min: number; readonly max: number },
): Option<number> & { readonly default: number } {
  return {
    key,
    default: range.default,
    parse(text) {
      const ms = parseDurationMs(text)
      return ms !== undefined && ms >= range.min && ms <= range.max ? Math.round(ms) : undefined
    },
    expected: `a duration from ${formatDurationMs(range.min)} to ${formatDurationMs(range.max)}`,
  }
}

export const window = durationOption('protect-window', { default: 60_000, min: 1_000, max: 3_600_000 })
export const duration = durationOption('protect-duration', { default: 900_000, min: 1_000, max: 86_400_000 })

interface Service {
  readonly meta?: Readonly<Record<string, string>> | undefined
}

export function valueOf<Value>({ key, parse }: Option<Value>, { meta }: Service): Value | undefined {
  const text = meta?.[key]
  return text === undefined ? undefined : parse(text)
}

/** How long protection may retain this instance after it fails. Deregistering it earlier would empty the service. */
export function retentionMsMax(service: Service | undefined): number {
  if (!service || !valueOf(threshold, service)) return 0
  return (valueOf(window, service) ?? window.default) + (valueOf(duration, service) ?? duration.default)
}
