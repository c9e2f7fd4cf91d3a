/** Reads the keys of `Proxy.Config` that concern the bootstrap. */
import { isIP } from 'node:net'
import { parseDurationMs } from '../../../../base/duration.ts'
import { parseAddress, type Address } from '../../../../base/address.ts'
import type { EnvoyJson } from '../../../../features/mesh/envoy/resource.ts'
import { CliError } from '../../../cli-error.ts'
import type { CliEnvironment } from '../../../environment.ts'

/** An IP address with a port, or the path of a Unix domain socket. */
export type SinkAddress = Address | { readonly path: string }

export interface BootstrapConfig {
  readonly prometheus: Address | undefined
  readonly stats: Address | undefined
  readonly statsd: SinkAddress | undefined
  readonly dogstatsd: SinkAddress | undefined
  readonly statsTags: readonly string[]
  readonly flushIntervalMs: number | undefined
  readonly statsConfig: EnvoyJson | undefined
  readonly tracing: EnvoyJson | undefined
  readonly clusters: readonly EnvoyJson[]
  readonly listeners: readonly EnvoyJson[]
  readonly sinks: readonly EnvoyJson[]
}

const unsupported = {
  envoy_bootstrap_json_tpl:
    'print the configuration with -bootstrap, edit it, and start Envoy with that file',
  envoy_telemetry_collector_bind_socket_dir: 'use envoy_prometheus_bind_addr or envoy_statsd_url',
}

const invalid = (key: string, value: unknown, expected: string): CliError =>
  new CliError(`Error in Proxy.Config: ${key} = ${JSON.stringify(value)}: expected ${expected}`)

/** Throws a `CliError` that names the key. */
export function readBootstrapConfig(
  config: EnvoyJson,
  environment: CliEnvironment['environment'],
): BootstrapConfig {
  for (const [key, remedy] of Object.entries(unsupported))
    if (config[key])
      throw new CliError(`Error in Proxy.Config: ${key} is not supported; remove it, and ${remedy}`)
  const read = <T>(key: string, expected: string, parse: (text: string) => T | undefined): T | undefined => {
    const value = config[key] ?? ''
    if (value === '') return undefined
    const parsed = typeof value === 'string' ? parse(value) : undefined
    if (parsed === undefined) throw invalid(key, value, expected)
    return parsed
  }
  const address = (key: string) => read(key, 'an IP address with a port, such as 0.0.0.0:9102', ipAndPort)
  const sink = (key: string) =>
    read(key, 'udp://IP:PORT, unix://PATH, or $NAME of a variable that holds one', (url) =>
      sinkPlace(url, environment),
    )
  const objects = (key: string) => read(key, 'JSON objects, separated by commas', parseObjects) ?? []
  const object = (key: string) =>
    read(key, 'a JSON object', (text) => {
      const all = parseObjects(text)
      return all?.length === 1 ? all[0] : undefined
    })
  const statsTags: unknown[] = [config['envoy_stats_tags'] ?? []].flat()
  if (!statsTags.every((tag) => typeof tag === 'string'))
    throw invalid('envoy_stats_tags', statsTags, 'a list of strings such as "team=shop"')
  return {
    prometheus: address('envoy_prometheus_bind_addr'),
    stats: address('envoy_stats_bind_addr'),
    statsd: sink('envoy_statsd_url'),
    dogstatsd: sink('envoy_dogstatsd_url'),
    statsTags,
    flushIntervalMs: read('envoy_stats_flush_interval', 'a duration such as 10s', parseDurationMs),
    statsConfig: object('envoy_stats_config_json'),
    tracing: object('envoy_tracing_json'),
    clusters: objects('envoy_extra_static_clusters_json'),
    listeners: objects('envoy_extra_static_listeners_json'),
    sinks: objects('envoy_extra_stats_sinks_json'),
  }
}

function ipAndPort(text: string): Address | undefined {
  const address = parseAddress(text.replace(/^:(?=\d+$)/, '0.0.0.0:'), -1)
  return address && address.port >= 0 && isIP(address.host) !== 0 ? address : undefined
}

function sinkPlace(text: string, environment: CliEnvironment['environment']): SinkAddress | undefined {
  const url = /^\$\w+$/.test(text)
    ? (environment[text.slice(1)] ?? '')
    : text.replaceAll(/\$HOST_IP\b|\$\{HOST_IP\}/g, () => environment['HOST_IP'] ?? '?')
  const [, scheme, rest = ''] = /^(udp|unix):\/\/(.+)$/.exec(url) ?? []
  if (scheme === undefined) return undefined
  return scheme === 'unix' ? { path: rest } : ipAndPort(rest)
}

function parseObjects(text: string): EnvoyJson[] | undefined {
  try {
    const all = JSON.parse(`[${text}]`) as unknown[]
    const isObject = (each: unknown): each is EnvoyJson =>
      typeof each === 'object' && each !== null && !Array.isArray(each)
    return all.every(isObject) ? all : undefined
  } catch {
    return undefined
  }
}
