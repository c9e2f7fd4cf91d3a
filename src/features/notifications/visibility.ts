/** Detects when a watch's token hides so much that it is probably a mistake. */
import { seesNode, seesService } from '../../api/reading/visibility.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { authorizerIn, hasRightIn, type Authorizer } from '../../ports/access.ts'
import type { StateReader } from '../../state/index.ts'
import { historyTimelines } from '../history/tables.ts'
import type { WatchFilter } from './filter.ts'
import type { HealthWatch } from './settings.ts'
import { listed } from './text.ts'

/** The namespaces that a watch covers. */
type Covered = ReadonlyMap<string, StateReader>

export function seesAnyNode(covered: Covered, token: Authorizer): boolean {
  return covered.entries().some(([name, state]) => {
    const viewer = authorizerIn(token, name)
    if (viewer.allowsAllBelow('node', 'read', '')) return true
    return state
      .store(historyTimelines)
      .current()
      .nodes()
      .some(({ node }) => seesNode(viewer, node))
  })
}

/** `viewer` is undefined if ACLs are disabled. */
export function blindSpots(
  covered: Covered,
  viewer: Authorizer | undefined,
  watch: HealthWatch,
  filter: Pick<WatchFilter, 'excludes'>,
): readonly string[] {
  if (covered.size === 0)
    return [`its namespace "${watch.namespace}" does not exist; create it, or correct the name`]
  if (!viewer) return []
  const wanted = new Map([...covered].filter(([name]) => !filter.excludes(name)))
  const unreadable = [...wanted.keys()].filter(
    (name) => name !== defaultNamespace && !hasRightIn(viewer, name),
  )
  const warnings = [...wanted]
    .filter(([name]) => !unreadable.includes(name))
    .flatMap(([name, state]) =>
      blindSpotsIn(state, authorizerIn(viewer, name), watch).map((warning) =>
        covered.size === 1 ? warning : `in namespace "${name}", ${warning}`,
      ),
    )
  if (unreadable.length === 0) return warnings
  const remedy = 'give its token node:read and service:read there, or give the watch a namespace'
  return [
    `it cannot read ${unreadable.length === 1 ? 'namespace' : 'the namespaces'} ${listed(unreadable)}; ${remedy}`,
    ...warnings,
  ]
}

/** A team's own token may well see few services. But any service may move to any node. */
function blindSpotsIn(state: StateReader, viewer: Authorizer, { token }: HealthWatch): readonly string[] {
  const timelines = state.store(historyTimelines).current()
  const warnings: string[] = []
  if (!viewer.allowsAllBelow('node', 'read', '')) {
    const nodes = timelines.nodes()
    const seen = nodes.filter(({ node }) => seesNode(viewer, node)).length
    if (token === undefined ? seen < nodes.length : seen <= nodes.length / 2)
      warnings.push(
        `it sees ${seen} of ${nodes.length} nodes; give it a token with node:read for all of them`,
      )
  }
  if (!viewer.allowsAllBelow('service', 'read', '')) {
    const services = timelines.services()
    const seen = services.filter(({ serviceName }) => seesService(viewer, serviceName)).length
    if (seen < services.length && (token === undefined || seen === 0))
      warnings.push(
        `it sees ${seen} of ${services.length} services; give it a token with service:read for those that it should watch`,
      )
  }
  return warnings
}
