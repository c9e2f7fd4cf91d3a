/** Warns before an instance or a node is taken away that alone keeps a service up. */
import type { ComponentChildren } from 'preact'
import type { ServiceSummary } from '../../sdk/src/gen/api.ts'
import { send } from '../data/client.ts'
import { request } from '../data/request.ts'
import { firstFew } from '../history/names.tsx'
import { sentence } from '../parts/language.tsx'
import type { Target } from './overrides.tsx'

async function healthyAmong(filter: string): Promise<ServiceSummary[]> {
  const all = await send(
    request('GET /v1/internal/ui/services', { query: { health: true, filter, stale: true } }),
  )
  return all.filter(({ InstanceHealth: health }) => health && health.passing + health.warning > 0)
}

/** Undefined if there is no such service. A failed request must not block a drain during an outage. */
export async function lastHealthyWarning({
  Node,
  ServiceID,
  ServiceName,
}: Target): Promise<ComponentChildren> {
  const is = (field: string, value: string): string => `${field} == ${JSON.stringify(value)}`
  const target = ServiceID
    ? `${is('Node.Node', Node)} and ${is('Service.ID', ServiceID)}`
    : is('Node.Node', Node)
  const others = ServiceID ? `${is('Service.Service', ServiceName)} and not (${target})` : `not (${target})`
  const [here = [], elsewhere] = await Promise.all([target, others].map(healthyAmong)).catch(() => [])
  const kept = new Set(elsewhere?.map(({ Name }) => Name))
  // A server stays one during its maintenance, and a sidecar is named by its service.
  const lost = here.filter(
    ({ Name, ProxyFor }) => !kept.has(Name) && (ServiceID || (Name !== 'consul' && !ProxyFor)),
  )
  if (lost.length === 0) return undefined
  const isSure = lost.every(({ Hidden }) => Hidden !== 'instances')
  return sentence(isSure ? 'leavesNoHealthy' : 'leavesNoHealthyVisible', {
    names: firstFew(lost.map(({ Name }) => Name)),
  })
}
