/** Reads the parameters of the history's endpoints. Each function throws `api.bad-request` for an invalid value. */
import type { QueryString } from '../../api/query-string.ts'
import { parseDurationMs } from '../../base/duration.ts'
import { failure } from '../../base/failure.ts'
import { foldCase } from '../../state/topics.ts'
import type { Timeline } from './records.ts'

export function invalid(name: string, value: string, remedy: string): Error {
  return failure('api.bad-request', { reason: `invalid ${name} ${JSON.stringify(value)}; use ${remedy}` })
}

export function wholeNumber(
  query: QueryString,
  name: string,
  { min, max }: { readonly min: number; readonly max?: number },
): number | undefined {
  const text = query.first(name)
  if (!text) return undefined
  const value = /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN
  if (value >= min && value <= (max ?? Infinity)) return value
  throw invalid(name, text, `a whole number from ${min}${max === undefined ? '' : ` to ${max}`}`)
}

/** A parameter without a value means true. */
export function isSwitchedOn(query: QueryString, name: string): boolean {
  const text = query.first(name) || String(query.has(name))
  if (/^(true|1)$/i.test(text)) return true
  if (/^(false|0)$/i.test(text)) return false
  throw invalid(name, text, 'true or false')
}

/** Reads a time, or a duration before `now`. Both `now` and the result are in seconds since 1970. */
export function pointInTime(query: QueryString, name: string, now: number): number | undefined {
  const text = query.first(name)
  if (!text) return undefined
  const agoMs = parseDurationMs(text.replace(/^(\d{1,5})d/, (_, days: string) => `${Number(days) * 24}h`))
  if (agoMs !== undefined && agoMs >= 0) return Math.floor(now - agoMs / 1_000)
  // The `+` of a time zone offset arrives as a space unless the client escaped it.
  const time = text.replace(/ (?=\d\d:\d\d$)/, '+')
  const ms = /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(time) ? Date.parse(time) : Number.NaN
  if (Number.isNaN(ms))
    throw invalid(name, text, 'a duration such as 12h or 7d, or a time such as 2026-05-01T22:00:00Z')
  return Math.floor(ms / 1_000)
}

export interface Selection {
  /** Case-folded service names. An empty set selects all services. */
  readonly services: ReadonlySet<string>
  readonly nodes: ReadonlySet<string>
  /** Identifies the selection in cache keys. */
  readonly form: string
  has(subject: Pick<Timeline, 'node' | 'serviceId' | 'serviceName'>): boolean
}

/** `service`, `node` and `instance` may each be repeated. */
export function selectionOf(query: QueryString): Selection {
  const given = (name: string): readonly string[] => query.all(name).filter((value) => value !== '')
  const services = new Set(given('service').map(foldCase))
  const nodes = new Set(given('node').map(foldCase))
  const ids = new Set(given('instance'))
  return {
    services,
    nodes,
    form: JSON.stringify([[...services], [...nodes], [...ids]]),
    has: ({ node, serviceId, serviceName }) =>
      (services.size === 0 || services.has(foldCase(serviceName))) &&
      (nodes.size === 0 || nodes.has(foldCase(node))) &&
      (ids.size === 0 || ids.has(serviceId)),
  }
}
