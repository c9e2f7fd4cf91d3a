/** Appends the consul_exporter series to the Prometheus output of `/v1/agent/metrics`. */
import { noteInstances } from '../../access/read-scopes.ts'
import type { AgentContext } from '../../api/agent-context.ts'
import type { Call } from '../../api/call.ts'
import { seesNode, seesNodeTotals, seesService, visibleOnNodes } from '../../api/reading/visibility.ts'
import { agentRoutes } from '../../api/routing/agent-routes.ts'
import * as metrics from '../../api/v1/agent-metrics.ts'
import { failure } from '../../base/failure.ts'
import { runSteps } from '../../base/steps.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { Member } from '../../ports/membership.ts'
import { noNamespaces, type OtherNamespaces } from '../../ports/namespaces.ts'
import type { Registry } from '../../ports/registry.ts'
import type { ApiReply } from '../../ports/request.ts'
import type { NodeWithChecks, StateReader } from '../../state/index.ts'
import type { FeatureOnServer } from '../feature.ts'
import { historyTimelines } from '../history/tables.ts'
import { exposition, type Family } from './exposition.ts'
import { catalogFamilies, serverFamilies } from './families.ts'
import { withNamespaces } from './namespace-label.ts'
import { serviceFamilies } from './service-families.ts'

/** Concurrent scrapes are limited, because each holds its whole response in memory. */
export const scrapesMax = 8

export function openOnServer(
  registry: Registry,
  seriesMax: number,
  namespaces: OtherNamespaces = noNamespaces,
): FeatureOnServer {
  let isLeader = false
  let scrapes = 0
  const scrape = async (context: AgentContext, call: Call): Promise<ApiReply> => {
    const reply = metrics.read(context, call)
    if (!metrics.asksForPrometheus(call)) return reply
    if (scrapes === scrapesMax)
      throw failure('api.busy', { reason: `${scrapesMax} scrapes are already running` })
    scrapes++
    try {
      // Only the leader reports the catalog, or sums in dashboards would count everything once for each server.
      const catalog = isLeader ? await readCatalogs(registry, namespaces, context, call) : []
      const pieces = await runSteps(exposition([...serverFamilies(registry.raft()), ...catalog], seriesMax))
      return { ...reply, body: Buffer.concat([reply.body, ...pieces]) }
    } finally {
      scrapes--
    }
  }
  return {
    agentHandlers: (context) =>
      agentRoutes
        .filter(({ handler }) => handler === metrics.read)
        .map((route) => [route, (call) => scrape(context, call)]),
    whileLeader() {
      isLeader = true
      return () => void (isLeader = false)
    },
  }
}

async function readCatalogs(
  root: Registry,
  namespaces: OtherNamespaces,
  { membership }: AgentContext,
  { rights }: Call,
): Promise<readonly Family[]> {
  const inDefault = await readCatalog(root.state, membership.members(), rights.authorizer)
  const others = new Map<string, readonly Family[]>()
  for (const [name, { state }] of namespaces.others())
    if (rights.hasRightIn(name)) others.set(name, await readCatalog(state, [], rights.authorizerIn(name)))
  return withNamespaces(inDefault, others)
}

async function readCatalog(
  state: StateReader,
  members: readonly Member[],
  viewer: Authorizer | undefined,
): Promise<readonly Family[]> {
  const query = state.nodesWithChecks()
  const steps = query.prepare?.()
  if (steps) await runSteps(steps)
  const nodes = query.run().value
  // A service's state reveals information about every node that it runs on.
  const isShown = (name: string): boolean => !viewer || (seesNodeTotals(viewer) && seesService(viewer, name))
  const services = serviceFamilies(state.store(historyTimelines).current(), isShown)
  if (!viewer) return [...services, ...catalogFamilies(nodes, members)]
  noteInstances(viewer)
  const visible = await visibleOnNodes<NodeWithChecks>().partFor(nodes, viewer)
  return [
    ...services,
    ...catalogFamilies(
      visible,
      members.filter(({ name }) => seesNode(viewer, name)),
    ),
  ]
}
