import type { QueryOf, ResponseOf } from '../../sdk/src/transport/request.ts'
import type { ApiResponse } from '../api/client/client.ts'
import type { AgentApi, Answer } from './agent-api.ts'

/**
 * The response for a key or a prefix, with status 404 if it does not exist. Scripts with an extra slash request `config//port`. If there
 * is no such key, they mean `config/port`, as with Consul.
 */
export async function findKeys<R extends 'GET /v1/kv/{key}' | 'GET /v1/kv/{key}?keys'>(
  api: AgentApi,
  route: R,
  key: string,
  query: QueryOf<'GET /v1/kv/{key}'>,
): Promise<Answer<ResponseOf<R>>>
export async function findKeys(
  api: AgentApi,
  route: 'GET /v1/kv/{key}',
  key: string,
  query: QueryOf<'GET /v1/kv/{key}'>,
): Promise<Answer<unknown>> {
  const response = await api.send(route, { path: { key }, query, accept: 404 })
  const normalized = withoutEmptyParts(key)
  return response.status !== 404 || normalized === key ? response : findKeys(api, route, normalized, query)
}

export const isMarkedFiltered = ({ headers }: Pick<ApiResponse, 'headers'>): boolean =>
  headers['x-consul-results-filtered-by-acls'] === 'true'

export const withoutEmptyParts = (key: string): string => key.replaceAll(/\/{2,}/g, '/')
