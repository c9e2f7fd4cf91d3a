/** What fails in one namespace, as far as a token may see it. Pure. */
import {
  seesCatalog,
  seesNode,
  seesNodeTotals,
  seesService,
  visibleInstances,
} from '../../api/reading/visibility.ts'
import { hiddenPartOf } from '../../api/v1/internal-ui.ts'
import { compareText } from '../../base/order.ts'
import { maintenanceCheckId } from '../../domain/check-ids.ts'
import type { Steps } from '../../base/steps.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { CheckRecord, StateReader } from '../../state/index.ts'
import { foldCase } from '../../state/topics.ts'
import { isFlapping, momentaryState, serviceState, serviceStates } from '../history/states.ts'
import type { ServiceState } from '../history/states.ts'
import { historyTimelines } from '../history/tables.ts'
import { PeerSummaries } from './peer-summaries.ts'

export interface NamespaceHealth {
  /** The counts of 0 say nothing about its health. Set by the rights, whether or not any service exists. */
  readonly ServicesHidden?: boolean
  /** A service that the token sees has instances or sidecars that it does not. */
  readonly PartlyHidden?: boolean
  readonly Services: number
  readonly FailingServices: number
  readonly DownServices: number
  readonly Failing: readonly { readonly Name: string; readonly State: ServiceState; readonly Shared?: true }[]
  readonly FailingNodes: number
}

interface Service {
  readonly name: string
  readonly state: ServiceState
  readonly isDown: boolean
  readonly isShared?: boolean
}

interface Findings {
  readonly services: readonly Service[]
  readonly failingNodes: number
}

const namedMax = 5
const failures: ReadonlySet<ServiceState> = new Set(['gone', 'down', 'flapping', 'degraded'])
const urgency = ({ state }: Service): number => serviceStates.indexOf(state)
const isFailing = (status: string): boolean => status === 'critical' || status === 'warning'

/** `viewer` is undefined if ACLs are disabled. */
export function* healthOf(state: StateReader, viewer: Authorizer | undefined): Steps<NamespaceHealth> {
  const timelines = state.store(historyTimelines).current()
  const hasHistory = timelines.nodes().length > 0 || timelines.goneServices().length > 0
  const find = hasHistory && (!viewer || seesNodeTotals(viewer)) ? inHistory : inCatalog
  const { services: local, failingNodes } = yield* find(state, viewer)
  const shared = yield* sharedNamesDown(state, viewer)
  const replaced = new Set(shared.map(({ name }) => foldCase(name)))
  const services = [...local.filter(({ name }) => !replaced.has(foldCase(name))), ...shared]
  const failing = services
    .filter((each) => failures.has(each.state))
    .sort((a, b) => urgency(a) - urgency(b) || compareText(a.name, b.name))
  const mayMissServices = viewer !== undefined && !viewer.isTrial && !seesCatalog(viewer)
  return {
    ...(services.length === 0 && mayMissServices && { ServicesHidden: true }),
    ...(mayMissServices && (yield* hasHiddenPart(state, viewer, local)) && { PartlyHidden: true }),
    Services: services.length,
    FailingServices: failing.length,
    DownServices: failing.filter(({ isDown }) => isDown).length,
    Failing: failing.slice(0, namedMax).map((each) => ({
      Name: each.name,
      State: each.state,
      ...(each.isShared && { Shared: true as const }),
    })),
    FailingNodes: failingNodes,
  }
}

function* hasHiddenPart(
  state: StateReader,
  viewer: Authorizer,
  services: readonly Service[],
): Steps<boolean> {
  for (const { name } of services) {
    if (hiddenPartOf(state, name, (instance) => visibleInstances.isShown(instance, viewer))) return true
    yield
  }
  return false
}

/** The source reports its own failures. But a shared name that no lookup can answer is an outage here too. */
function* sharedNamesDown(state: StateReader, viewer: Authorizer | undefined): Steps<readonly Service[]> {
  const peers = yield* new PeerSummaries(state, viewer).list({ hasTotals: false, importsOf: undefined })
  return peers
    .flatMap(({ SharedNames }) => SharedNames)
    .filter(
      ({ Awaited, Hidden, Instances }) => !Awaited && !Hidden && Instances.passing + Instances.warning === 0,
    )
    .map(({ Name }) => ({ name: Name, state: 'down', isDown: true, isShared: true }))
}

function* inHistory(state: StateReader, viewer: Authorizer | undefined): Steps<Findings> {
  const timelines = state.store(historyTimelines).current()
  const services: Service[] = []
  for (const each of [...timelines.services(), ...timelines.goneServices()]) {
    yield
    if (viewer && !seesService(viewer, each.serviceName)) continue
    const now = momentaryState(each)
    const isDown = now === 'down' || now === 'gone'
    services.push({ name: each.serviceName, state: isDown ? now : serviceState(each), isDown })
  }
  const nodes = timelines
    .nodes()
    .filter((node) => isFailing(node.status) || (isFlapping(node) && node.status !== 'maintenance'))
  return { services, failingNodes: nodes.length }
}

/** Slower. For a cluster without a history, and for a token that may not see states because they sum up all nodes. */
function* inCatalog(state: StateReader, viewer: Authorizer | undefined): Steps<Findings> {
  const services: Service[] = []
  for (const name of state.services().run().value.keys()) {
    yield
    if (viewer && !seesService(viewer, name)) continue
    const statuses = new Set<string>()
    let isWhole = true
    for (const instance of state.instances(name).run().value) {
      if (!viewer || visibleInstances.isShown(instance, viewer)) statuses.add(statusOf(instance.checks))
      else isWhole = false
      yield
    }
    const isDown = isWhole && statuses.has('critical') && !statuses.has('passing') && !statuses.has('warning')
    const otherwise = statuses.values().some(isFailing) ? 'degraded' : 'passing'
    if (statuses.size > 0) services.push({ name, state: isDown ? 'down' : otherwise, isDown })
  }
  const checks = (['critical', 'warning'] as const)
    .flatMap((status) => state.checksInState(status).run().value)
    .filter(({ node, serviceId }) => serviceId === '' && (!viewer || seesNode(viewer, node)))
  const nodes = [...Map.groupBy(checks, ({ node }) => node).values()]
  return { services, failingNodes: nodes.map(statusOf).filter(isFailing).length }
}

function statusOf(checks: readonly CheckRecord[]): string {
  if (checks.some(({ id, serviceId }) => id === maintenanceCheckId(serviceId || undefined)))
    return 'maintenance'
  return ['critical', 'warning'].find((each) => checks.some(({ status }) => status === each)) ?? 'passing'
}
