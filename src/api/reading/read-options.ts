import type { Consistency, Registry } from '../../ports/registry.ts'
import type { ClassifiedRequest } from '../../ports/route.ts'
import { parseDurationMs } from '../../base/duration.ts'
import { failure, type RegistryError } from '../../base/failure.ts'
import type { ApiConfig } from '../../config/config.ts'
import { cachedRead } from './cached-read.ts'
import type { Call } from '../call.ts'
import type { QueryString } from '../query-string.ts'

export interface ReadOptions {
  readonly mode: Consistency
  /** The index that the client has; 0: answer immediately. */
  readonly index: number
  readonly waitMs: number
  /** Response headers about the consistency mode, and about the cache if it was requested. */
  readonly headers: Readonly<Record<string, string>>
}

/** Defaults for reads without explicit options. */
export type ReadDefaults = ApiConfig['queries']

/** Reads of an agent's own data wait this long, whatever the settings say. */
const localWaits = {
  waitMsUsual: 300_000,
  waitMsMax: 600_000,
}

export interface ReadParts {
  readonly registry: Pick<Registry, 'contact'>
  readonly settings: Pick<ApiConfig, 'queries'>
}

/** With Consul's names. */
const modeHeaders: Readonly<Record<Consistency, ReadOptions['headers']>> = {
  default: { 'X-Consul-Effective-Consistency': 'leader' },
  consistent: { 'X-Consul-Effective-Consistency': 'consistent' },
  stale: { 'X-Consul-Effective-Consistency': 'stale' },
}

/** `cacheable`: whether Consul's agents cache this endpoint; elsewhere `?cached` has no effect. */
export function readOptions(call: Call, parts: ReadParts, cacheable = false): ReadOptions {
  const { query, request } = call
  const { scope } = request
  // Errors are reported in the same order as in Consul.
  if (scope.refusal !== undefined) throw refusal(scope.refusal)
  const waitMs = waitOf(query, parts.settings.queries)
  const index = indexOf(query)
  const isTooOld = scope.consistency === 'stale' && parts.registry.contact().lastContactMs > scope.maxStaleMs
  const asked = isTooOld ? 'default' : scope.consistency
  if (!cacheable || !scope.isCached) {
    const mode = asked ?? usualMode(call, parts)
    return { mode, index, waitMs, headers: modeHeaders[mode] }
  }
  const anyAge = { maxAgeMs: Infinity, staleIfErrorMs: 0 }
  const { mode, headers } = cachedRead(asked === 'stale' ? anyAge : scope, parts.registry)
  return { mode, index, waitMs, headers: { ...modeHeaders[asked ?? 'default'], ...headers } }
}

/** Rejects requests for another datacenter or a peer, whose data we do not have. */
export function refuseForeign({ scope }: ClassifiedRequest, datacenter: string): void {
  if ((scope.datacenter ?? datacenter) !== datacenter) throw failure('dc.unknown')
  if (scope.peer !== undefined)
    throw refusal('?peer is not supported by this version: no clusters are peered')
}

function usualMode({ request }: Call, { registry, settings }: ReadParts): Consistency {
  const { discoveryMaxStaleMs } = settings.queries
  if (discoveryMaxStaleMs <= 0 || !request.route.isDiscovery) return 'default'
  return registry.contact().lastContactMs <= discoveryMaxStaleMs ? 'stale' : 'default'
}

export function indexOf(query: QueryString): number {
  const index = query.first('index')
  if (!index) return 0
  if (!/^\d+$/.test(index)) throw refusal('Invalid index')
  return Number(index)
}

export function waitOf(query: QueryString, { waitMsUsual, waitMsMax } = localWaits): number {
  const wait = query.first('wait')
  if (!wait) return waitMsUsual
  const waitMs = parseDurationMs(wait)
  if (waitMs === undefined) throw refusal('Invalid wait time')
  return waitMs > 0 ? Math.min(waitMs, waitMsMax) : waitMsUsual
}

function refusal(reason: string): RegistryError {
  return failure('api.bad-request', { reason })
}
