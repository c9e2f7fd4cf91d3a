/** Joins streams, reports and registrations, and shows the result in conditions, metrics and `info`. */
import type { ServiceData } from '../../../../records/service.ts'
import type { AgentBasics, AgentPorts } from '../../../feature.ts'
import { proxyConditions } from './conditions.ts'
import { proxyStates, type ProxyStateName, type ProxyStatus } from './proxy-status.ts'
import { Reports } from './reports.ts'
import { Roster } from './roster.ts'

export interface Proxies {
  readonly roster: Roster
  readonly reports: Reports
  /** The number of proxies in each state that occurs. */
  counts(): Readonly<Record<string, string>>
}

export function openProxies(
  { tools: { clock, metrics }, conditions }: AgentBasics,
  { local, callers }: AgentPorts,
  streams: () => readonly ProxyStatus[],
): Proxies {
  const wallNowMs = Date.now
  const reports: Reports = new Reports({
    callers,
    clock,
    wallNowMs,
    onEnd: (status, reason) => roster.noteEnd(status, { cause: 'closed', reason }),
  })
  const roster = new Roster({
    connected: () => [...streams(), ...reports.statuses()],
    serviceOf: (id) => serviceBehind(local.services().get(id)),
    hasNativeInstance: (service) =>
      [...local.services().values()].some(({ name, connect }) => name === service && connect?.native),
    wallNowMs,
  })
  const count = (state: ProxyStateName): number => roster.rows().filter((row) => row.state === state).length
  conditions.add(() => proxyConditions(roster.rows()))
  for (const state of proxyStates) metrics.gauge(`mesh.proxies.${state}`, () => count(state))
  const counts = (): Record<string, string> => {
    const byState = Map.groupBy(roster.rows(), ({ state }) => state)
    return Object.fromEntries([...byState].map(([state, { length }]) => [state, String(length)]))
  }
  return { roster, reports, counts }
}

function serviceBehind(registered: ServiceData | undefined): string | undefined {
  if (!registered?.kind) return undefined
  return registered.proxy?.destinationServiceName || registered.name
}
