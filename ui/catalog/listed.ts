/** Services as shown in lists, with their state and proxies. Includes services that are gone. */
import { countChecks, tally } from '../parts/counts.ts'
import { isFailure, isMaintenance, rankOf, stateOfCounts } from '../parts/vocabulary.ts'
import type { Check, Instance, ServiceSummary, Timeline } from '../../sdk/src/gen/api.ts'
import type { State } from '../parts/vocabulary.ts'
import { isOnAny } from './condition-groups.ts'
import { serviceVerdict, type FailingCall, type HiddenPart, type ServiceVerdict } from './service-verdict.ts'
import { statusOfInstance } from './shares.ts'

export type InstanceCounts = Record<'critical' | 'warning' | 'starting' | 'maintenance' | 'passing', number>

/** The page itself summarizes services that are gone, and the service whose instances it shows. */
export type Summary = Partial<ServiceSummary> &
  Pick<
    ServiceSummary,
    'Name' | 'Tags' | 'Nodes' | 'InstanceCount' | 'ChecksPassing' | 'ChecksWarning' | 'ChecksCritical'
  >

export interface Rated extends Summary {
  readonly state: State
  readonly instances: InstanceCounts
  readonly timeline: Timeline | undefined
}

export interface Listed extends Rated {
  readonly proxies: readonly Rated[]
  /** The service itself or one of its proxies: the one that `state` comes from. */
  readonly decisive: Rated
  /** What views show. Unlike `state`, it also covers outdated health and failing calls. */
  readonly verdict: ServiceVerdict
}

interface Context {
  /** The nodes whose health may be out of date. */
  readonly outdated?: ReadonlySet<string>
  /** By the lower-case name of the caller. */
  readonly failingCalls?: ReadonlyMap<string, readonly FailingCall[]> | undefined
}

const sidecarSuffix = /-sidecar-proxy$/

/** For the history, which knows only the name of a proxy. */
export const hostOf = (name: string): string => name.replace(sidecarSuffix, '')

/**
 * @param timelines empty if the user cannot read any
 * @param failing all checks that do not pass
 */
export function listedServices(
  summaries: readonly Summary[],
  timelines: readonly Timeline[],
  failing: readonly Check[],
  context: Context = {},
): readonly Listed[] {
  const byName = new Map(timelines.map((row) => [row.ServiceName.toLowerCase(), withOutageFirst(row)]))
  const present = new Set(summaries.map(({ Name }) => Name.toLowerCase()))
  const absent = timelines.filter(
    (row) => isFailure(row.State) && !present.has(row.ServiceName.toLowerCase()),
  )
  const paused = failing.filter(isMaintenance)
  const rated = [...summaries, ...absent.map(({ ServiceName }) => summaryOf(ServiceName, []))].map(
    (service) => {
      const timeline = byName.get(service.Name.toLowerCase())
      const instances = instancesOf(service, timeline, paused)
      const seen = stateOfCounts(instances)
      // The hidden instances may be healthy.
      const counted = seen === 'down' && service.Hidden === 'instances' ? 'degraded' : seen
      // The timeline of a new service may arrive a moment after the service.
      const state = timeline?.State ?? (timelines.length > 0 && counted === 'down' ? 'starting' : counted)
      return { ...service, state, instances, timeline }
    },
  )
  return withProxies(rated, failing, context)
}

/** The servers call a service flapping even while it has no healthy instance. */
function withOutageFirst(timeline: Timeline): Timeline {
  const { State, Status, OutageSince } = timeline
  if (State !== 'flapping' || OutageSince === undefined) return timeline
  return { ...timeline, State: Status === '' ? 'gone' : 'down', StateSince: OutageSince }
}

interface ServiceRecords {
  readonly name: string
  readonly instances: readonly Instance[]
  readonly sidecars: readonly Instance[]
  readonly timelines: readonly Timeline[]
  readonly hidden?: HiddenPart | undefined
}

/** The row that the list has for one service, from the records on its own page. */
export function listedService(
  { name, instances, sidecars, timelines, hidden }: ServiceRecords,
  context?: Context,
): Listed | undefined {
  const proxies = [...Map.groupBy(sidecars, ({ Service }) => Service.Service)].map(([proxy, some]) => ({
    ...summaryOf(proxy, some),
    Kind: 'connect-proxy',
    ProxyFor: name,
  }))
  const failing = [...instances, ...sidecars].flatMap(({ Checks }) =>
    Checks.filter(({ Status }) => Status !== 'passing'),
  )
  // Proxies that share their name with those of other services have a row of their own.
  const own = proxies.filter(({ Name, InstanceCount }) => {
    const total = timelines.find(({ ServiceName }) => ServiceName === Name)?.Instances?.Total ?? 0
    return hostOf(Name) !== Name || total <= InstanceCount
  })
  const summary = { ...summaryOf(name, instances), ...(hidden && { Hidden: hidden }) }
  return listedServices([summary, ...own], timelines, failing, context)[0]
}

/** Summarizes the instances of one service, as the servers do for the list. */
function summaryOf(Name: string, instances: readonly Instance[]): Summary {
  const { passing, warning, critical } = countChecks(instances.flatMap(({ Checks }) => Checks))
  return {
    Name,
    Tags: [],
    Nodes: instances.map(({ Node }) => Node.Node),
    InstanceCount: instances.length,
    InstanceHealth: tally(instances, statusOfInstance),
    ChecksPassing: passing,
    ChecksWarning: warning,
    ChecksCritical: critical,
  }
}

function instancesOf(
  service: Summary,
  timeline: Timeline | undefined,
  paused: readonly Check[],
): InstanceCounts {
  if (timeline?.Instances) {
    const { Critical, Warning, Starting, Maintenance, Passing } = timeline.Instances
    return {
      critical: Critical,
      warning: Warning,
      starting: Starting,
      maintenance: Maintenance,
      passing: Passing,
    }
  }
  const { Name, Nodes, InstanceHealth: all = { passing: 0, warning: 0, critical: 0 } } = service
  const own = paused.filter((check) =>
    check.ServiceID ? check.ServiceName === Name : Nodes?.includes(check.Node),
  )
  const maintenance = Math.min(all.critical, own.length)
  return { ...all, critical: all.critical - maintenance, starting: 0, maintenance }
}

/** Without a history, a sidecar counts as failing while its instance is in maintenance. */
function failsForMaintenance(proxy: Rated, service: Rated, failing: readonly Check[]): boolean {
  if (proxy.instances.maintenance >= service.instances.maintenance) return false
  const paused = failing.filter((check) => isMaintenance(check) && check.ServiceName === service.Name)
  return !failing.some(
    ({ ServiceName, Node }) => ServiceName === proxy.Name && !paused.some((check) => check.Node === Node),
  )
}

/** A proxy keeps a row of its own if its service has none, or if only the proxy is gone. */
function withProxies(
  services: readonly Rated[],
  failing: readonly Check[],
  { outdated, failingCalls }: Context,
): Listed[] {
  const hosts = new Map(services.filter(({ Kind }) => !Kind).map((service) => [service.Name, service]))
  const byHost = Map.groupBy(services, ({ Name, ProxyFor = '', InstanceCount }) => {
    if (InstanceCount > 0) return hosts.get(ProxyFor)
    const host = hosts.get(hostOf(Name))
    return host?.Name !== Name && host?.InstanceCount === 0 ? host : undefined
  })
  return (byHost.get(undefined) ?? []).map((service) => {
    const proxies = byHost.get(service) ?? []
    const [worstProxy] = proxies
      .filter((proxy) => !failsForMaintenance(proxy, service, failing))
      .sort((a, b) => rankOf(a.state) - rankOf(b.state))
    const verdict = serviceVerdict({
      state: service.state,
      sidecars: worstProxy?.state,
      isOutdated: outdated && isOnAny(service, outdated),
      failingCalls: failingCalls?.get(service.Name.toLowerCase()),
      hidden: service.Hidden,
    })
    const decisive = worstProxy && verdict.basis === 'sidecars' ? worstProxy : service
    return { ...service, state: decisive.state, proxies, decisive, verdict }
  })
}

export const healthyOf = ({ passing, warning }: InstanceCounts): number => passing + warning

export const totalOf = (instances: InstanceCounts): number =>
  Object.values(instances).reduce((sum, count) => sum + count, 0)

/** The share of its instances that are critical. Warnings count much less. */
export const shareDown = ({ instances }: Rated): number =>
  (instances.critical + instances.warning / 1_000) / Math.max(1, totalOf(instances))
