/** Settings for metrics: their names, and their destinations besides the API. */
import { formatAddress, parseAddress, type Address } from '../base/address.ts'
import type { Resolver } from './resolver.ts'
import { rule, setting, type DebugFields, type Resolved } from './setting.ts'

const retentionMs = setting('telemetry.prometheus_retention_time', {
  kind: 'duration',
  default: '0s',
  help: 'Above 0s, /v1/agent/metrics also supports the Prometheus format',
  example: '"60s"',
  debug: 'Telemetry.PrometheusOpts.Expiration',
})

const debugAddress =
  (name: string) =>
  (address: Address | undefined): DebugFields => ({
    [`Telemetry.${name}`]: address ? formatAddress(address) : '',
  })

export const telemetrySettings = {
  prefix: setting('telemetry.metrics_prefix', {
    kind: 'text',
    default: 'consul',
    help: 'Prefix of all metric names',
    example: '"registry"',
    debug: (prefix) => ({ 'Telemetry.MetricsPrefix': prefix, 'Telemetry.PrometheusOpts.Name': prefix }),
  }),
  disableHostName: setting('telemetry.disable_hostname', {
    kind: 'boolean',
    help: 'Omit the host name from gauge names',
    debug: 'Telemetry.DisableHostname',
  }),
  /** Whether the API supports the Prometheus format. */
  prometheus: rule({ retentionMs }, (values) => values.retentionMs > 0),
  retentionMs,
  filter: {
    rules: setting('telemetry.prefix_filter', {
      kind: 'list',
      help: 'Metrics to allow or block, by prefix: +consul.raft, -consul.api',
      example: '["+consul.raft", "-consul.api"]',
      reloads: true,
      convert: filterRules,
    }),
    usual: setting('telemetry.filter_default', {
      kind: 'boolean',
      default: true,
      help: 'Report metrics that match no prefix filter',
      debug: 'Telemetry.FilterDefault',
      reloads: true,
    }),
  },
  statsd: setting('telemetry.statsd_address', {
    kind: 'text',
    help: 'Send metrics to this statsd daemon, HOST:PORT',
    example: '"127.0.0.1:8125"',
    convert: daemon,
    debug: debugAddress('StatsdAddr'),
  }),
  statsite: setting('telemetry.statsite_address', {
    kind: 'text',
    help: 'Send metrics to this statsite daemon over TCP, HOST:PORT',
    example: '"127.0.0.1:8125"',
    convert: daemon,
    debug: debugAddress('StatsiteAddr'),
  }),
  dogstatsd: setting('telemetry.dogstatsd_addr', {
    kind: 'text',
    help: 'Send metrics to this DogStatsD daemon, HOST:PORT',
    example: '"127.0.0.1:8125"',
    convert: daemon,
    debug: debugAddress('DogstatsdAddr'),
  }),
  dogstatsdTags: setting('telemetry.dogstatsd_tags', {
    kind: 'list',
    help: 'Tags for every metric sent to DogStatsD, such as env:test',
    example: '["env:test"]',
  }),
}

export type TelemetryConfig = Resolved<typeof telemetrySettings>

/** Selects the metrics that the agent reports. */
export type MetricFilter = TelemetryConfig['filter']

interface FilterRule {
  readonly prefix: string
  readonly wanted: boolean
}

function filterRules(rules: readonly string[], { warnings }: Resolver): readonly FilterRule[] {
  return rules.flatMap((rule) => {
    if (/^[+-]./.test(rule)) return { prefix: rule.slice(1), wanted: rule.startsWith('+') }
    warnings.push(
      rule === ''
        ? 'Cannot have empty filter rule in prefix_filter'
        : `Filter rule must begin with either '+' or '-': "${rule}"`,
    )
    return []
  })
}

function daemon(
  text: string | undefined,
  { problems, warnings }: Resolver,
  key: string,
): Address | undefined {
  if (!text) return undefined
  if (text.startsWith('unix://')) {
    warnings.push(`${key}: metrics cannot be sent to a Unix domain socket; use HOST:PORT`)
    return undefined
  }
  const address = parseAddress(text, 8125)
  if (!address) problems.push(`${key}: "${text}": expected HOST or HOST:PORT`)
  return address
}
