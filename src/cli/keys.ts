import { keyPath } from '../base/rules/key-path.ts'
import type { AgentApi, Query } from './agent-api.ts'

/**
 * The response body for a key or a prefix; undefined if it does not exist. Scripts with an extra slash request `config//port`. If there
 * is no such key, they mean `config/port`, as with Consul.
 */
export async function findKeys(api: AgentApi, key: string, query: Query): Promise<Buffer | undefined> {
  const call = { query, accept: 404 }
  const { status, body } = await api.send('GET', `/v1/kv/${keyPath(key)}`, call)
  if (status !== 404) return body
  const normalized = withoutEmptyParts(key)
  return normalized === key ? undefined : findKeys(api, normalized, query)
}

export const withoutEmptyParts = (key: string): string => key.replaceAll(/\/{2,}/g, '/')
