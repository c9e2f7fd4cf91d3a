import { parseAddress, type Address } from '../base/net/address.ts'
import type { Choices } from './choices.ts'

/** Which metrics are reported. */
export interface MetricFilter {
  /** For metrics without a matching rule. */
  readonly usual: boolean
  readonly rules: readonly { readonly prefix: string; readonly wanted: boolean }[]
}

/** Destinations of metrics besides the API, and their names. */
export interface TelemetryConfig {
  readonly prefix: string
  readonly disableHostName: boolean
  /** Whether the API supports the Prometheus format. */
  readonly prometheus: boolean
  readonly statsd: Address | undefined
  readonly statsite: Address | undefined
  readonly dogstatsd: Address | undefined
  readonly filter: MetricFilter
  /** `name:value` each. */
  readonly dogstatsdTags: readonly string[]
}

export function settleTelemetry(choices: Choices): TelemetryConfig {
  return {
    prefix: choices.get('telemetry.metrics_prefix') || 'consul',
    disableHostName: choices.get('telemetry.disable_hostname') ?? false,
    prometheus: (choices.get('telemetry.prometheus_retention_time') ?? 0) > 0,
    statsd: daemon(choices, 'telemetry.statsd_address'),
    dogstatsd: daemon(choices, 'telemetry.dogstatsd_addr'),
    statsite: daemon(choices, 'telemetry.statsite_address'),
    filter: settleFilter(choices),
    dogstatsdTags: choices.get('telemetry.dogstatsd_tags') ?? [],
  }
}

function settleFilter(choices: Choices): MetricFilter {
  const rules = (choices.get('telemetry.prefix_filter') ?? []).flatMap((rule) => {
    if (/^[+-]./.test(rule)) return { prefix: rule.slice(1), wanted: rule.startsWith('+') }
    choices.warnings.push(
      rule === ''
        ? 'Cannot have empty filter rule in prefix_filter'
        : `Filter rule must begin with either '+' or '-': "${rule}"`,
    )
    return []
  })
  return { usual: choices.get('telemetry.filter_default') ?? true, rules }
}

function daemon(
  choices: Choices,
  key: 'telemetry.statsite_address' | 'telemetry.statsd_address' | 'telemetry.dogstatsd_addr',
): Address | undefined {
  const text = choices.get(key)
  if (!text) return undefined
  if (text.startsWith('unix://')) {
    choices.warnings.push(`${key}: metrics cannot be sent to a Unix domain socket; use HOST:PORT`)
    return undefined
  }
  const address = parseAddress(text, 8125)
  if (!address) choices.problems.push(`${key}: "${text}": expected HOST or HOST:PORT`)
  return address
}
