/** Reads the free-form `Config` of proxies and upstreams as leniently as Consul. An unusable value counts as absent. */
import { parseDurationMs } from '../../../base/duration.ts'
import { isObject } from '../../../records/types.ts'
import type { UpstreamLimits } from '../entries/kinds/service-defaults.ts'
import type { PassiveHealthCheck } from '../entries/kinds/shared.ts'

export type Config = Readonly<Record<string, unknown>>

const fold = (key: string): string => key.replaceAll('_', '').toLowerCase()

/** Also matches other spellings, such as `MaxConnections` for `max_connections`. */
function valueOf(config: Config, key: string): unknown {
  const folded = fold(key)
  return config[key] ?? Object.entries(config).find(([name]) => fold(name) === folded)?.[1]
}

export function textSetting(config: Config, key: string): string {
  const value = valueOf(config, key)
  return typeof value === 'string' ? value : ''
}

export function numberSetting(config: Config, key: string): number | undefined {
  const value = valueOf(config, key)
  const number = typeof value === 'string' && value.trim() !== '' ? Number(value) : value
  return typeof number === 'number' && Number.isFinite(number) && number >= 0 ? number : undefined
}

export function flagSetting(config: Config, key: string): boolean {
  return [true, 1, 'true', '1'].includes(valueOf(config, key) as string)
}

export function objectSetting(config: Config, key: string): Config {
  return asObject(valueOf(config, key))
}

/** HCL delivers blocks as a list of objects. */
export function asObject(value: unknown): Config {
  const blocks: unknown[] = Array.isArray(value) ? value : [value]
  return Object.fromEntries(blocks.filter(isObject).flatMap((block) => Object.entries(block)))
}

export function protocolOf(config: Config): string {
  return textSetting(config, 'protocol').toLowerCase() || 'tcp'
}

export const usesHttp2 = (protocol: string): boolean => protocol === 'http2' || protocol === 'grpc'

/** Text such as `10s`, or nanoseconds. */
function durationSetting(config: Config, key: string): number | undefined {
  const nanoseconds = numberSetting(config, key)
  return nanoseconds === undefined ? parseDurationMs(textSetting(config, key)) : nanoseconds / 1e6
}

export function limitsOf(config: Config): UpstreamLimits {
  const limits = objectSetting(config, 'limits')
  return {
    maxConnections: numberSetting(limits, 'max_connections'),
    maxPendingRequests: numberSetting(limits, 'max_pending_requests'),
    maxConcurrentRequests: numberSetting(limits, 'max_concurrent_requests'),
  }
}

export function passiveHealthCheckOf(config: Config): PassiveHealthCheck {
  const check = objectSetting(config, 'passive_health_check')
  return {
    intervalMs: durationSetting(check, 'interval') ?? 0,
    maxFailures: numberSetting(check, 'max_failures') ?? 0,
    enforcingConsecutive5xx: numberSetting(check, 'enforcing_consecutive_5xx'),
    maxEjectionPercent: numberSetting(check, 'max_ejection_percent'),
    baseEjectionTimeMs: durationSetting(check, 'base_ejection_time'),
  }
}
