/** Detects when a watch's token hides so much that it is probably a mistake. */
import { seesNode, seesService } from '../../api/reading/visibility.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { StateReader } from '../../state/index.ts'
import { historyTimelines } from '../history/tables.ts'
import type { HealthWatch } from './settings.ts'

/** A team's own token may well see few services. But any service may move to any node. */
export function blindSpots(
  state: StateReader,
  viewer: Authorizer,
  { token }: HealthWatch,
): readonly string[] {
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
