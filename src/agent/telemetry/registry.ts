/** Measures the registry of a server from outside, with the names that Consul dashboards use. */
import type { MeterName, Metrics } from '../../domain/metrics.ts'
import type { Command, Schema, StateReader } from '../../state/index.ts'
import type { ApiHandler } from '../../ports/request.ts'

/** Registers gauges for the state's sizes, which are counted on demand. */
export function measureState(
  metrics: Metrics,
  state: Pick<StateReader, 'sizes' | 'expiringKeys'>,
  sessions: { readonly active: number | undefined },
): void {
  metrics.gauge('session_ttl.active', () => sessions.active)
  metrics.gauge('state.nodes', () => state.sizes().nodes)
  metrics.gauge('state.services', () => state.sizes().services)
  metrics.gauge('state.service_instances', () => state.sizes().instances)
  metrics.gauge('state.kv_entries', () => state.sizes().keys)
  metrics.gauge('state.kv_expiring', () => state.expiringKeys.size)
}

const metersByWrite: Partial<Record<Command['type'], MeterName>> = {
  register: 'catalog.register',
  'register-as-sent': 'catalog.register',
  deregister: 'catalog.deregister',
  'kv-set': 'kvs.apply',
  'kv-set-expiring': 'kvs.apply',
  'kv-delete': 'kvs.apply',
  'kv-purge': 'kvs.apply',
  'kv-lock': 'kvs.apply',
  'kv-unlock': 'kvs.apply',
  transaction: 'txn.apply',
  'create-session': 'session.apply',
  'end-sessions': 'session.apply',
}

/** The returned function records how long each write took. */
export function writeTimes(
  metrics: Metrics,
  { commands }: Schema,
): (type: Command['type'], tookMs: number) => void {
  const declared = commands.flatMap(({ type, meter }) => (meter ? [[type, meter] as const] : []))
  const names = [...Object.entries(metersByWrite), ...declared]
  const meters = new Map(
    names.flatMap(([type, name]) => (name ? [[type, metrics.meter(name)] as const] : [])),
  )
  return (type, tookMs) => meters.get(type)?.add(tookMs)
}

/** The same handler, counting requests from other agents. */
export function countedRequests(handler: ApiHandler, metrics: Metrics): ApiHandler {
  const requests = metrics.meter('rpc.request')
  const errors = metrics.meter('rpc.request_error')
  return async (request) => {
    requests.add(1)
    const reply = await handler(request)
    if (reply.status >= 500) errors.add(1)
    return reply
  }
}
