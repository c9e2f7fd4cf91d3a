/** The rows for the conditions that agents report to the leader: one for each code, however many nodes have it. */
import type { Authorizer } from '../../ports/access.ts'
import type { ConditionGroup } from '../../ports/conditions.ts'
import { healthOfNode, noCheck, noLabels, recordOf } from './evidence.ts'
import { conditionPrefix, type Failure } from './records.ts'
import { listed } from './text.ts'

/** The same permissions apply as in the API. `viewer` is undefined if ACLs are disabled. */
export const seesConditions = (viewer: Authorizer | undefined): boolean =>
  viewer?.allows('operator', 'read', '') ?? true

export interface ConditionRow {
  readonly row: Failure
  readonly nodes: readonly string[]
}

export function conditionRows(
  groups: readonly ConditionGroup[],
  viewer: Authorizer | undefined,
): readonly ConditionRow[] {
  return groups.flatMap(({ code, severity, nodes: all }) => {
    const visible = all.filter(
      ({ node, isServer }) => isServer || !viewer || viewer.allows('node', 'read', node),
    )
    const [first] = visible
    if (!first || severity !== 'action') return []
    const nodes = visible.map(({ node }) => node)
    const mayRead = first.isServer || !viewer || viewer.allows('agent', 'read', first.node)
    const words =
      code === 'health-outdated'
        ? { checkName: code, output: fullestMessage(visible) }
        : {
            checkName: `${code} on ${nodes.length === 1 ? first.node : `${nodes.length} nodes`}`,
            output: `${listed(nodes)}: ${mayRead ? first.message : 'details need agent:read'}`,
          }
    const check = { ...noCheck, checkId: conditionPrefix + code, ...words }
    const nowhere = { node: '', serviceId: '', serviceName: '', service: '' }
    return [{ nodes, row: recordOf({ ...nowhere, ...check, ...noLabels, ...healthOfNode }) }]
  })
}

/** Servers raise `health-outdated` about other nodes, which their messages name. Only the leader knows about rejected tokens. */
const fullestMessage = (reports: ConditionGroup['nodes']): string =>
  reports.reduce(
    (best, { isServer, message }) => (isServer && message.length > best.length ? message : best),
    '',
  )
