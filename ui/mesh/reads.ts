/** Mesh queries. They poll, because the views that use them have no connection left for a blocking query. */
import type { DiscoveryChain, Intention } from '../../sdk/src/gen/api.ts'
import { useOptional, type Live } from '../data/live.ts'
import { request, type ApiRequest } from '../data/request.ts'
import { queryName, type Verdict } from './decision.ts'

/** After a rejection, the last response may be stale. */
export const current = <T>(live: Live<T> | undefined): T | undefined =>
  live?.error === '' ? live.value : undefined

export const chainRequest = (service: string): ApiRequest<{ Chain: DiscoveryChain }> =>
  request('GET /v1/discovery-chain/{service}', { path: { service } })

interface Matches {
  readonly source: Live<unknown>
  /** Undefined while they are unknown. */
  readonly intentions: readonly Intention[] | undefined
  /** Unknown without a response. */
  readonly policy: Verdict
}

/** The intentions that apply to a service, and the default. */
export function useMatches(by: 'source' | 'destination', name: string, intervalMs = 2_000): Matches {
  const query = { by, name: [queryName(name)] }
  const source = useOptional(request('GET /v1/connect/intentions/match', { query }), intervalMs)
  const policy = source.headers?.get('X-Proconsul-Default-Intention-Policy')
  return {
    source,
    intentions: source.status === 'ok' && source.value ? (Object.values(source.value)[0] ?? []) : undefined,
    policy: policy === 'allow' || policy === 'deny' ? policy : 'unknown',
  }
}
