/** Objects that several kinds of entries have. */
import { field } from '../../../../records/record.ts'
import { count, flag, milliseconds, text, texts } from '../../../../records/types.ts'
import type { Type, TypeOf } from '../../../../records/types.ts'
import { block, numberOrNone, omitted, textMap } from './fields.ts'

/** A duration that JSON shows as a number of nanoseconds. */
export const nanoseconds: Type<number> = { ...milliseconds, toJson: (ms) => Math.round(ms * 1e6) }

export const passiveHealthCheck = block({
  intervalMs: omitted('Interval', nanoseconds),
  maxFailures: omitted('MaxFailures', count),
  enforcingConsecutive5xx: numberOrNone('EnforcingConsecutive5xx', count),
  maxEjectionPercent: numberOrNone('MaxEjectionPercent', count),
  baseEjectionTimeMs: numberOrNone('BaseEjectionTime', nanoseconds),
})
export type PassiveHealthCheck = TypeOf<typeof passiveHealthCheck>

export const headerModifiers = block({
  add: omitted('Add', textMap),
  set: omitted('Set', textMap),
  remove: omitted('Remove', texts),
})
export type HeaderModifiers = TypeOf<typeof headerModifiers>

export const failoverPolicy = block({ mode: omitted('Mode', text), regions: omitted('Regions', texts) })
export const prioritizeByLocality = block({ mode: omitted('Mode', text) })

export const pathMatch = {
  pathExact: omitted('PathExact', text),
  pathPrefix: omitted('PathPrefix', text),
  pathRegex: omitted('PathRegex', text),
}

export const headerMatch = {
  name: field('Name', text),
  present: omitted('Present', flag),
  exact: omitted('Exact', text),
  prefix: omitted('Prefix', text),
  suffix: omitted('Suffix', text),
  regex: omitted('Regex', text),
  invert: omitted('Invert', flag),
}

export const tlsParameters = {
  tlsMinVersion: omitted('TLSMinVersion', text),
  tlsMaxVersion: omitted('TLSMaxVersion', text),
  cipherSuites: omitted('CipherSuites', texts),
}
