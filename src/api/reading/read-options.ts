import type { Consistency, Registry } from '../../ports/registry.ts'
import type { ClassifiedRequest } from '../../ports/route.ts'
import type { RequestScope } from '../../ports/scope.ts'
import { parseDurationMs } from '../../base/duration.ts'
import { badRequest, failure } from '../../base/failure.ts'
import type { ApiConfig } from '../../config/config.ts'
import { allowsAge, cachedRead } from './cached-read.ts'
import { peerRefusal } from './peers.ts'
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

/** Reads of an agent's own data use these wait times, regardless of the settings. */
const localWaits = {
  defaultWaitMs: 300_000,
  waitMsMax: 600_000,
}

export interface ReadParts {
  readonly registry: Pick<Registry, 'contact'>
  readonly settings: Pick<ApiConfig, 'queries'>
}

/** The consistency modes, under Consul's names. */
const modes: Readonly<Record<Consistency, Pick<ReadOptions, 'mode' | 'headers'>>> = {
  default: { mode: 'default', headers: { 'X-Consul-Effective-Consistency': 'leader' } },
  consistent: { mode: 'consistent', headers: { 'X-Consul-Effective-Consistency': 'consistent' } },
  stale: { mode: 'stale', headers: { 'X-Consul-Effective-Consistency': 'stale' } },
}

/** `cacheable`: whether Consul agents cache this endpoint; elsewhere `?cached` has no effect. */
export function readOptions(call: Call, parts: ReadParts, cacheable = false): ReadOptions {
  const { query, request } = call
  const { scope } = request
  // Errors are reported in the same order as in Consul.
  if (scope.refusal !== undefined) throw badRequest(scope.refusal)
  const waitMs = waitOf(query, parts.settings.queries)
  const index = indexOf(query)
  const { mode, headers } = consistencyOf(request, parts, cacheable)
  return { mode, index, waitMs, headers }
}

/** Whether the local state is currently fresh enough. Every staleness limit in the request applies, regardless of its other options. */
export function consistencyOf(
  request: ClassifiedRequest,
  { registry, settings }: ReadParts,
  cacheable = false,
): Pick<ReadOptions, 'mode' | 'headers'> {
  const { scope, route } = request
  const { consistency } = scope
  if (cacheable && scope.isCached) {
    const { mode, headers } = cachedRead(scope, registry)
    return { mode, headers: { ...modes[consistency === 'stale' ? mode : 'default'].headers, ...headers } }
  }
  if (consistency === 'stale') return modes[allowsAge(scope, registry.contact()) ? 'stale' : 'default']
  const { discoveryMaxStaleMs } = settings.queries
  if (consistency || discoveryMaxStaleMs <= 0 || !route.isDiscovery) return modes[consistency ?? 'default']
  const contact = registry.contact()
  return modes[
    contact.lastContactMs <= discoveryMaxStaleMs && allowsAge(scope, contact) ? 'stale' : 'default'
  ]
}

/** Whether the read may wait for a change, or the age of the state has decided its mode. */
export function dependsOnTime(scope: RequestScope, { mode, index }: ReadOptions): boolean {
  if (index > 0 || scope.isCached || scope.maxStaleMs < Infinity) return true
  return (mode === 'stale') !== (scope.consistency === 'stale')
}

/** Rejects requests for another datacenter or a peer, whose data the handler does not read. */
export function refuseForeign({ scope }: ClassifiedRequest, datacenter: string): void {
  if ((scope.datacenter ?? datacenter) !== datacenter) throw failure('dc.unknown')
  if (scope.peer !== undefined) throw peerRefusal()
}

export function indexOf(query: QueryString): number {
  const index = query.first('index')
  if (!index) return 0
  if (!/^\d+$/.test(index)) throw badRequest('Invalid index')
  return Number(index)
}

export function waitOf(query: QueryString, { defaultWaitMs, waitMsMax } = localWaits): number {
  const wait = query.first('wait')
  if (!wait) return defaultWaitMs
  const waitMs = parseDurationMs(wait)
  if (waitMs === undefined) throw badRequest('Invalid wait time')
  return waitMs > 0 ? Math.min(waitMs, waitMsMax) : defaultWaitMs
}
