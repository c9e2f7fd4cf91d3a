/** The namespaces of the datacenter shown. */
import type { Namespace, NamespaceSummary } from '../../sdk/src/gen/api.ts'
import { onlyNamespace } from '../namespaces/port.ts'
import { defaultNamespace, namespaceHeader } from '../namespaces/rules.ts'
import { useLive, useOptional, type Live } from './live.ts'
import { request } from './request.ts'

const intervalMs = 2_000

export const useNamespaces = (datacenter?: string): Live<Namespace[]> =>
  useLive(request('GET /v1/namespaces', { query: { dc: datacenter } }), {
    isOptional: true,
    isPolled: true,
    isLocal: datacenter !== undefined,
    intervalMs,
  })

/** Those that this port serves. `default` comes first. */
export function namesIn({ value }: Live<Namespace[]>): readonly string[] {
  // A gateway may answer a path that it does not know with JSON of its own.
  const names = Array.isArray(value) ? value.map(({ Name }) => Name) : [defaultNamespace]
  if (onlyNamespace.value) return names.filter((name) => name === onlyNamespace.value)
  return names.toSorted((a, b) => Number(b === defaultNamespace) - Number(a === defaultNamespace))
}

export const hasNamespaces = (list: Live<Namespace[]>): boolean =>
  namesIn(list).some((name) => name !== defaultNamespace)

export const recordIn = ({ value }: Live<Namespace[]>, name: string): Namespace | undefined =>
  Array.isArray(value) ? value.find(({ Name }) => Name === name) : undefined

export const isProductionIn = (list: Live<Namespace[]>, name: string): boolean =>
  recordIn(list, name)?.Production ?? false

export const useSummaries = (isNeeded: boolean, everyMs = intervalMs): Live<NamespaceSummary[]> =>
  useOptional(isNeeded && request('GET /v1/internal/ui/namespaces'), everyMs)

/** An empty `ns` lets the agent choose. Unlike `/v1/agent/self`, this needs no permission. */
const homeProbe = request('GET /v1/agent/checks', { query: { ns: '', filter: 'CheckID == ""' } })

const useHomeProbe = (): Live<unknown> =>
  useLive(homeProbe, { isOptional: true, isLocal: true, intervalMs: 60_000 })

/** Whether this port refuses requests that name no namespace. */
export const useNeedsName = (): boolean =>
  useHomeProbe().headers?.get('X-Proconsul-Error') === 'namespace.required'

/** The agent's `default_namespace`, which may not exist. Undefined while the first request runs. */
export function useHome(): string | undefined {
  const { headers, isUnanswered } = useHomeProbe()
  return headers || isUnanswered ? (headers?.get(namespaceHeader) ?? defaultNamespace) : undefined
}
