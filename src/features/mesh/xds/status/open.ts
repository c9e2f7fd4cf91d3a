/** Joins streams, reports and registrations, and shows the result in conditions, metrics and `info`. */
import { serverOf } from '../../../../agent/membership/tags.ts'
import type { ConditionSource } from '../../../../ports/conditions.ts'
import type { ServiceData } from '../../../../records/service.ts'
import type { AgentBasics, AgentPorts } from '../../../feature.ts'
import { CertificateFiles } from '../../ca/certificate-files.ts'
import { expiryConditions } from '../../ca/validity.ts'
import { startReporter } from './reporter.ts'
import { ownDefaultPolicy } from '../../intentions/settings.ts'
import { streamJson } from '../handlers.ts'
import { proxyConditions } from './conditions.ts'
import { proxyStates, type ProxyRow, type ProxyStateName, type ProxyStatus } from './proxy-status.ts'
import { Reports } from './reports.ts'
import { Roster } from './roster.ts'

export interface Proxies {
  readonly roster: Roster
  readonly reports: Reports
  readonly files: CertificateFiles
  /** The number of proxies in each state that occurs. */
  counts(): Readonly<Record<string, string>>
  stop(): void
}

export function openProxies(
  { config, tools: { clock, log, metrics }, conditions }: AgentBasics,
  { local, pool, callers }: AgentPorts,
  streams: () => readonly ProxyStatus[],
  currentConditions: ConditionSource,
): Proxies {
  const wallNowMs = Date.now
  const reports: Reports = new Reports({
    callers,
    clock,
    wallNowMs,
    onEnd: (status, ending) => roster.noteEnd(status, ending),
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
  const files = new CertificateFiles(clock)
  conditions.add(() =>
    expiryConditions(files.datesOf(streams().flatMap((each) => each.files ?? [])), wallNowMs()),
  )
  for (const state of proxyStates) metrics.gauge(`mesh.proxies.${state}`, () => count(state))
  const counts = (): Record<string, string> => {
    const byState = Map.groupBy(roster.rows(), ({ state }) => state)
    return Object.fromEntries([...byState].map(([state, { length }]) => [state, String(length)]))
  }
  const stopReporter = startReporter({
    pool,
    clock,
    log,
    ownPolicy: ownDefaultPolicy(config),
    registered: () =>
      [...local.services().values()]
        .filter(({ kind, connect }) => kind || connect?.native)
        .map((each) => ({ id: each.id, kind: each.kind, service: serviceBehind(each) ?? each.name })),
    streams: () => roster.rows().map((row) => streamJson(unlessExpired(row, wallNowMs()))),
    // Without any live server, all agents are cut off and know it, and need not gossip about that.
    isCutOff: () =>
      !config.server &&
      currentConditions().some(({ code }) => code === 'cache-outdated') &&
      pool.members().some((member) => member.status === 'alive' && serverOf(member)),
  })
  const stop = (): void => {
    stopReporter()
    reports.stop()
  }
  return { roster, reports, files, counts, stop }
}

/** Other hosts cannot see this host's leaf certificates. */
function unlessExpired(row: ProxyRow, nowMs: number): ProxyRow {
  const hasExpired = nowMs >= (row.status.validUntilMs ?? Infinity)
  return hasExpired && row.state === 'following' ? { ...row, state: 'outdated' } : row
}

function serviceBehind(registered: ServiceData | undefined): string | undefined {
  if (!registered?.kind) return undefined
  return registered.proxy?.destinationServiceName || registered.name
}
