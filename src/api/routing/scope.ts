/** Reads the scope of a request. No other file reads these parameters, or at `Cache-Control`. */
import { parseDurationMs } from '../../base/duration.ts'
import { RegistryError } from '../../base/failure.ts'
import type { ApiRequest } from '../../ports/request.ts'
import type { RequestScope } from '../../ports/scope.ts'
import { QueryString } from '../query-string.ts'

export const scopeParameters = ['dc', 'peer', 'stale', 'max_stale', 'consistent', 'leader', 'cached'] as const

/** A name may be percent-encoded. */
const mayHaveScope = new RegExp([...scopeParameters, '%'].join('|'))

/** The scope of a request without scope parameters. */
export const defaultScope: RequestScope = {
  datacenter: undefined,
  peer: undefined,
  consistency: undefined,
  isCached: false,
  maxStaleMs: Infinity,
  maxAgeMs: Infinity,
  staleIfErrorMs: 0,
  refusal: undefined,
}

/** Never throws, because only a handler knows which error comes first. */
export function scopeOf({ query: raw, headers }: Pick<ApiRequest, 'query' | 'headers'>): RequestScope {
  const header = headers['cache-control']
  if (header === undefined && (raw === '' || !mayHaveScope.test(raw))) return defaultScope
  const query = queryOf(raw)
  if (!query) return defaultScope
  const control = header === undefined ? defaultScope : parseCacheControl(header)
  const maxStale = query.first('max_stale')
  const maxStaleMs = maxStale ? parseDurationMs(maxStale) : 0
  const isStale = query.has('stale') || Boolean(maxStaleMs)
  const isCached = query.has('cached')
  const isConsistent = query.has('consistent')
  const conflict = isConsistent && (isStale ? 'stale' : isCached && 'cached')
  // In the same order as in Consul.
  let refusal: string | undefined
  if (!control) refusal = 'Invalid Cache-Control header.'
  else if (maxStaleMs === undefined) refusal = `Invalid max_stale value ${JSON.stringify(maxStale)}`
  else if (conflict) refusal = `Cannot specify ?${conflict} with ?consistent, conflicting semantics.`
  const { maxAgeMs, staleIfErrorMs } = (isCached && control) || defaultScope
  return {
    datacenter: query.first('dc') || undefined,
    peer: query.first('peer') || undefined,
    consistency: isConsistent
      ? 'consistent'
      : isStale
        ? 'stale'
        : query.has('leader')
          ? 'default'
          : undefined,
    isCached,
    maxStaleMs: maxStaleMs || Infinity,
    maxAgeMs,
    staleIfErrorMs,
    refusal,
  }
}

/** Undefined if it is invalid. No handler gets such a request. */
function queryOf(raw: string): QueryString | undefined {
  try {
    return new QueryString(raw)
  } catch (error) {
    if (error instanceof RegistryError) return undefined
    throw error
  }
}

/** Undefined for an invalid number. */
function parseCacheControl(text: string): Pick<RequestScope, 'maxAgeMs' | 'staleIfErrorMs'> | undefined {
  let { maxAgeMs, staleIfErrorMs } = defaultScope
  for (const directive of text.toLowerCase().split(',')) {
    const [name = '', value = ''] = directive.trim().split('=')
    if (name === 'must-revalidate') maxAgeMs = 0
    if (name !== 'max-age' && name !== 'stale-if-error') continue
    if (!/^\d+$/.test(value)) return undefined
    if (name === 'max-age') maxAgeMs = Math.min(maxAgeMs, Number(value) * 1_000)
    else staleIfErrorMs = Number(value) * 1_000
  }
  return { maxAgeMs, staleIfErrorMs }
}
