import type { ApiResponse } from '../api/client/client.ts'
import { keyPath } from '../domain/key-path.ts'
import type { AgentApi, Query } from './agent-api.ts'

/**
 * The response body for a key or a prefix; undefined if it does not exist. Scripts with an extra slash request `config//port`. If there
 * is no such key, they mean `config/port`, as with Consul.
 */
export async function findKeys(api: AgentApi, key: string, query: Query): Promise<Buffer | undefined> {
  const { status, body } = await findKeysResponse(api, key, query)
  return status === 404 ? undefined : body
}

export async function findKeysResponse(api: AgentApi, key: string, query: Query): Promise<ApiResponse> {
  const response = await api.send('GET', `/v1/kv/${keyPath(key)}`, { query, accept: 404 })
  const normalized = withoutEmptyParts(key)
  return response.status !== 404 || normalized === key ? response : findKeysResponse(api, normalized, query)
}

export const isMarkedFiltered = ({ headers }: Pick<ApiResponse, 'headers'>): boolean =>
  headers['x-consul-results-filtered-by-acls'] === 'true'

export const withoutEmptyParts = (key: string): string => key.replaceAll(/\/{2,}/g, '/')
