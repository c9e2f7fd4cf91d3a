/** Records of the catalog, from the JSON of the HTTP API to what agents expect. */
import { parseDurationMs } from '../../base/duration.ts'
import { check } from '../../records/check.ts'
import { toMsgpack } from '../../records/convert.ts'
import type { Json } from './method.ts'

export const rowsOf = (json: unknown): readonly Json[] => (json ?? []) as readonly Json[]

/** Agents compare what they sent with what they get back, and distinguish a missing list from an empty one. */
const orNil = (value: unknown): unknown => (value && Object.keys(value).length > 0 ? value : null)

export function serviceResult(service: Json): Json {
  return {
    ...service,
    Tags: orNil(service['Tags']),
    Meta: orNil(service['Meta']),
    TaggedAddresses: service['TaggedAddresses'] ?? {},
  }
}

/** A check as it is, but with the durations of its definition in nanoseconds. */
export const exactCheckResult = toMsgpack(check.shape)

export function checkResult(json: Json): Json {
  return { ...(exactCheckResult(json) as Json), ServiceTags: orNil(json['ServiceTags']) }
}

export function nanosecondsOf(duration: unknown): number {
  if (typeof duration === 'number') return duration
  return Math.round((parseDurationMs(String(duration)) ?? 0) * 1e6)
}

export const checksOf = (json: unknown): readonly Json[] => rowsOf(json).map(checkResult)

export const checksResult = (json: unknown): object => ({ HealthChecks: checksOf(json) })

export const instancesResult = (json: unknown): readonly Json[] =>
  rowsOf(json).map((row) => ({
    ...row,
    Service: serviceResult(row['Service'] as Json),
    Checks: checksOf(row['Checks']),
  }))
