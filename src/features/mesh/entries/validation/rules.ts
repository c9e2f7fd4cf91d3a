/** Rules that several kinds of entries share. Each yields its problems, which name the field, the value and the remedy. */
import { formatDurationMs } from '../../../../base/duration.ts'
import type { PassiveHealthCheck } from '../kinds/shared.ts'

export type Problems = Iterable<string>

export const protocols: readonly string[] = ['tcp', 'http', 'http2', 'grpc']

export const quoted = (value: unknown): string => JSON.stringify(value).slice(0, 200)

/** Prefixes each of an object's problems with the object's path. */
export function* within(path: string, problems: Problems): Problems {
  for (const problem of problems) yield `${path}.${problem}`
}

export function* inEach<T>(path: string, items: readonly T[], rule: (item: T) => Problems): Problems {
  for (const [at, item] of items.entries()) yield* within(`${path}[${at}]`, rule(item))
}

/** An empty value is always allowed. */
export function* oneOf(field: string, value: string, known: readonly string[]): Problems {
  if (value !== '' && !known.includes(value))
    yield `${field} ${quoted(value)} is invalid; use one of ${known.join(', ')}`
}

export function* required(field: string, value: string): Problems {
  if (value === '') yield `${field} is required`
}

export function* between(field: string, value: number | undefined, min: number, max: number): Problems {
  if (value !== undefined && (value < min || value > max))
    yield `${field} ${value} is invalid; it must be from ${min} to ${max}`
}

export function* notNegative(numbers: Readonly<Record<string, number | undefined>>): Problems {
  for (const [field, value = 0] of Object.entries(numbers))
    if (value < 0) yield `${field} ${value} cannot be negative`
}

/** A hundred years. Go durations overflow at about three times that. */
const durationMsMax = 876_000 * 3_600_000

export function* durations(all: Readonly<Record<string, number | undefined>>): Problems {
  for (const [field, ms = 0] of Object.entries(all)) {
    if (ms < 0 || ms > durationMsMax)
      yield `${field} "${formatDurationMs(ms)}" is invalid; it must be from 0s to ${formatDurationMs(durationMsMax)}`
  }
}

export function* distinct(field: string, values: readonly (string | number)[]): Problems {
  const seen = new Set<string | number>()
  for (const value of values) {
    if (seen.has(value)) yield `${field} has ${quoted(value)} more than once; give it once`
    seen.add(value)
  }
}

const metaLimits = { pairs: 64, keyBytes: 128, valueBytes: 512 }

export function* metaProblems(field: string, meta: Readonly<Record<string, string>>): Problems {
  const pairs = Object.entries(meta)
  if (pairs.length > metaLimits.pairs)
    yield `${field} has ${pairs.length} pairs; the limit is ${metaLimits.pairs}`
  for (const [key, value] of pairs) {
    yield* atMostBytes(`${field} key ${quoted(key)}`, key, metaLimits.keyBytes)
    yield* atMostBytes(`${field} value for key ${quoted(key)}`, value, metaLimits.valueBytes)
  }
}

export function* atMostBytes(field: string, value: string, bytesMax: number): Problems {
  const bytes = Buffer.byteLength(value)
  if (bytes > bytesMax) yield `${field} has ${bytes} bytes; the limit is ${bytesMax}`
}

export function* serverNameProblems(field: string, name: string): Problems {
  yield* atMostBytes(field, name, 255)
  if (name.includes('\0')) yield `${field} ${quoted(name)} has a null character; remove it`
}

export function* passiveCheckProblems(check: PassiveHealthCheck | undefined): Problems {
  if (!check) return
  yield* durations({
    'PassiveHealthCheck.Interval': check.intervalMs,
    'PassiveHealthCheck.BaseEjectionTime': check.baseEjectionTimeMs,
  })
  yield* between('PassiveHealthCheck.EnforcingConsecutive5xx', check.enforcingConsecutive5xx, 0, 100)
  yield* between('PassiveHealthCheck.MaxEjectionPercent', check.maxEjectionPercent, 0, 100)
}
