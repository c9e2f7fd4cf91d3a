/** Runs on the leader: places a session that names a cluster service's checks on that service's node. */
import { callerOf } from '../../api/caller-address.ts'
import type { Call } from '../../api/call.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import type { BoundRoute } from '../../api/routing/route.ts'
import { registryRoutes } from '../../api/routing/routes.ts'
import { createPlacedSession, createSession } from '../../api/v1/session.ts'
import { failure } from '../../base/failure.ts'
import { parseDurationMs } from '../../base/duration.ts'
import type { CheckRecord, SessionData } from '../../state/records.ts'
import { checksOf } from '../../state/tables/session-table.ts'
import { callersClaims, claimsOn, reach, refusalOf, type Target } from './claims.ts'
import { checkOf } from './instances.ts'
import { isClusterNode, type View } from './tables.ts'

/** `root` is the view of `default`, the only namespace with the service `consul`. */
export function sessionHandlers(view: View, root: View, core: RegistryContext): readonly BoundRoute[] {
  return registryRoutes
    .filter(({ handler }) => handler === createSession)
    .map((route) => [
      route,
      (call) => createPlacedSession(core, call, (asked) => place(view, root, asked, call)),
    ])
}

/** A cluster service node has no `serfHealth` check, which client libraries include by default. */
function place(view: View, root: View, asked: SessionData, call: Call): SessionData {
  const ids = [...new Set(checksOf(asked))].filter((id) => id !== 'serfHealth')
  const isOnClusterNode = isClusterNode(view.catalog.nodeRecord(asked.node))
  // Client libraries use the node name from /v1/agent/self, which can be any server.
  if (!isOnClusterNode && !root.catalog.service(asked.node, 'consul')) return asked
  const host = isOnClusterNode ? view.catalog.nodeRecord(asked.node)?.address : undefined
  const found = new Map(ids.map((id) => [id, findCheck(view, { id, node: asked.node, host }, call)]))
  const nodes = new Set([...found.values()].flatMap((check) => check?.node ?? []))
  if (nodes.size > 1) {
    const reason = `a session belongs to one node, but its checks are on ${[...nodes].join(' and ')}; name checks of one host`
    throw failure('api.failed', { reason })
  }
  const [node = asked.node] = nodes
  if (node === asked.node && !isOnClusterNode) return asked
  if (ids.length === 0 && checksOf(asked).length > 0 && !parseDurationMs(asked.ttl)) {
    const reason = `Missing check 'serfHealth' registration: ${node} has no agent; give the session a TTL, or a check of a service there`
    throw failure('api.failed', { reason })
  }
  const stored = (id: string): readonly string[] => (id === 'serfHealth' ? [] : [found.get(id)?.id ?? id])
  return {
    ...asked,
    node,
    checks: asked.checks.flatMap(stored),
    nodeChecks: asked.nodeChecks?.flatMap(stored),
    serviceChecks: asked.serviceChecks?.flatMap((check) => stored(check.id).map((id) => ({ ...check, id }))),
  }
}

interface Named {
  readonly id: string
  readonly node: string
  /** Set if the session names a cluster service node. */
  readonly host: string | undefined
}

function findCheck(
  view: View,
  { id, node, host }: Named,
  { request, rights }: Call,
): CheckRecord | undefined {
  const target: Target = { kind: 'check', id, use: 'change' }
  const caller = host ?? callerOf(request)
  const onNode = view.catalog.check(node, id)
  const claims = claimsOn(view, target)
  if (host !== undefined && (onNode || !claims.some((claim) => claim.host === host))) return onNode
  const isServer = view.catalog.nodeRecord(node)?.address === caller
  if (onNode && (isServer || callersClaims(claims, caller).length === 0)) return onNode
  const outcome = reach(view, target, caller, (service) => rights.allows('service', 'read', service))
  if (outcome.is !== 'found') throw refusalOf(target, outcome)
  return outcome.host === undefined ? undefined : checkOf(view, outcome.id)
}
