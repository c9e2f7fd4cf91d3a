/** Services as shown in lists, with their state and proxies. Includes services that are gone. */
import { countsOf, worst } from '../parts/counts.ts'
import { isFailure, isMaintenance, rankOf, stateOfCounts } from '../parts/vocabulary.ts'

/**
 * @import { Check, ServiceSummary, Timeline } from '../answers.d.ts'
 * @import { State } from '../parts/vocabulary.ts'
 *
 * @typedef {Record<'critical' | 'warning' | 'starting' | 'maintenance' | 'passing', number>} InstanceCounts
 * @typedef {ServiceSummary & { state: State, instances: InstanceCounts, timeline: Timeline | undefined }} Rated
 * @typedef {Rated & { proxies: readonly Rated[], decisive: Rated }} Listed `decisive` determines its state
 */

const sidecarSuffix = /-sidecar-proxy$/

/** For the history, which knows only the name of a proxy. @param {string} name */
export const hostOf = (name) => name.replace(sidecarSuffix, '')

/**
 * @param {readonly ServiceSummary[]} summaries
 * @param {readonly Timeline[]} timelines empty if the user cannot read any
 * @param {readonly Check[]} failing all checks that do not pass
 * @returns {readonly Listed[]}
 */
export function listedServices(summaries, timelines, failing) {
  const byName = new Map(timelines.map((row) => [row.ServiceName.toLowerCase(), row]))
  const present = new Set(summaries.map(({ Name }) => Name.toLowerCase()))
  const absent = timelines.filter(
    (row) => isFailure(row.State) && !present.has(row.ServiceName.toLowerCase()),
  )
  const paused = failing.filter(isMaintenance)
  const rated = [...summaries, ...absent.map(withoutInstances)].map((service) => {
    const timeline = byName.get(service.Name.toLowerCase())
    const instances = instancesOf(service, timeline, paused)
    const counted = stateOfCounts(instances)
    // The timeline of a new service may arrive a moment after the service.
    const state = timeline?.State ?? (timelines.length > 0 && counted === 'down' ? 'starting' : counted)
    return { ...service, state, instances, timeline }
  })
  return withProxies(rated, failing)
}

/** @param {Timeline} timeline @returns {ServiceSummary} */
function withoutInstances({ ServiceName: Name }) {
  const checks = { ChecksPassing: 0, ChecksWarning: 0, ChecksCritical: 0 }
  return { Name, Tags: null, Nodes: null, InstanceCount: 0, ...checks }
}

/** @param {ServiceSummary} service @param {Timeline | undefined} timeline @param {readonly Check[]} paused @returns {InstanceCounts} */
function instancesOf(service, timeline, paused) {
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
  const { Name, Nodes, InstanceCount, InstanceHealth } = service
  const all = InstanceHealth ?? {
    passing: 0,
    warning: 0,
    critical: 0,
    [worst(countsOf(service))]: InstanceCount,
  }
  const own = paused.filter((check) =>
    check.ServiceID ? check.ServiceName === Name : Nodes?.includes(check.Node),
  )
  const maintenance = Math.min(all.critical, own.length)
  return { ...all, critical: all.critical - maintenance, starting: 0, maintenance }
}

/**
 * The mesh cannot reach a service whose proxy fails. But a sidecar also fails while its instance starts or is in maintenance.
 *
 * @param {Rated} proxy
 * @param {Rated} service
 * @param {readonly Check[]} failing
 */
function failsByItself(proxy, service, failing) {
  if (!isFailure(proxy.state) || service.state === 'starting' || service.state === 'maintenance') return false
  if (service.instances.maintenance === 0) return true
  const paused = failing.filter((check) => isMaintenance(check) && check.ServiceName === service.Name)
  return failing.some(
    ({ ServiceName, Node }) => ServiceName === proxy.Name && !paused.some((check) => check.Node === Node),
  )
}

/**
 * A proxy keeps a row of its own if its service has none, or if only the proxy is gone.
 *
 * @param {readonly Rated[]} services
 * @param {readonly Check[]} failing
 */
function withProxies(services, failing) {
  const hosts = new Map(services.filter(({ Kind }) => !Kind).map((service) => [service.Name, service]))
  const byHost = Map.groupBy(services, ({ Name, ProxyFor = '', InstanceCount }) => {
    if (InstanceCount > 0) return hosts.get(ProxyFor)
    const host = hosts.get(hostOf(Name))
    return host?.Name !== Name && host?.InstanceCount === 0 ? host : undefined
  })
  return (byHost.get(undefined) ?? []).map((service) => {
    const proxies = byHost.get(service) ?? []
    const candidates = [service, ...proxies.filter((proxy) => failsByItself(proxy, service, failing))]
    const [decisive = service] = candidates.sort((a, b) => rankOf(a.state) - rankOf(b.state))
    return { ...service, state: decisive.state, proxies, decisive }
  })
}

/** @param {InstanceCounts} instances */
export const healthyOf = ({ passing, warning }) => passing + warning

/** @param {InstanceCounts} instances */
export const totalOf = (instances) => Object.values(instances).reduce((sum, count) => sum + count, 0)

/** The share of its instances that are critical. Warnings count much less. @param {Rated} service */
export const shareDown = ({ instances }) =>
  (instances.critical + instances.warning / 1_000) / Math.max(1, totalOf(instances))
