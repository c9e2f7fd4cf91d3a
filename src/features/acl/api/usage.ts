/** Token usage recorded in trial mode, aggregated across all servers. */
import { suggestPolicy } from '../../../access/suggest.ts'
import { findToken } from '../../../access/token-policies.ts'
import { readUsageBody } from '../json/bodies.ts'
import type { Denial, Use, UsageRecord } from '../../../ports/access.ts'
import { apiRequest, type ApiReply } from '../../../ports/request.ts'
import { anonymousAccessorId, failure } from '../../../base/failure.ts'
import type { Call } from '../../../api/call.ts'
import { emptyReply, jsonReply } from '../../../api/replies.ts'
import { tokenOf } from '../../../api/rights.ts'
import { permissionOf } from './questions.ts'
import type { AclContext } from './context.ts'

/** The token usage that one server has recorded. */
interface Seen {
  readonly uses: readonly Use[]
  readonly denials: readonly Denial[]
}

export function readOwnUsage(context: AclContext, { rest }: Call): ApiReply {
  const usage = usageOf(context)
  return jsonReply({ uses: usage.usesOf(rest), denials: usage.denials() } satisfies Seen)
}

/** Client agents report here what they recorded about the caller's token. */
export function noteUsage(context: AclContext, { request }: Call): ApiReply {
  const { registry } = context
  const token = findToken(registry.state.access, tokenOf(request), {
    hashOf: (text) => registry.hashOf(text),
    nowMs: registry.nowMs(),
  })
  const { Uses, Denials } = readUsageBody(request.body)
  usageOf(context).add({
    accessorId: token?.accessorId ?? anonymousAccessorId,
    uses: Uses.map((use) => ({ ...permissionOf(use), isBelow: use.IsBelow })),
    denials: Denials.map((denial) => ({ ...permissionOf(denial), count: denial.Count })),
  })
  return emptyReply
}

/** The smallest policy that allows everything the token did. */
export async function suggestRules(context: AclContext, call: Call): Promise<ApiReply> {
  const seen = await seenEverywhere(context, call)
  return jsonReply({ Rules: suggestPolicy(seen.flatMap(({ uses }) => uses)) })
}

export async function listDenials(context: AclContext, call: Call): Promise<ApiReply> {
  const seen = await seenEverywhere(context, call)
  const same = Map.groupBy(
    seen.flatMap(({ denials }) => denials),
    ({ accessorId, resource, access, name, namespace }) =>
      JSON.stringify([accessorId, resource, access, name, namespace]),
  )
  const rows = [...same.values()].map((denials) => {
    const { accessorId, resource, access, name, namespace } = denials[0] as Denial
    const count = denials.reduce((sum, denial) => sum + denial.count, 0)
    return {
      AccessorID: accessorId,
      Resource: resource,
      Access: access,
      Segment: name,
      Namespace: namespace,
      Count: count,
    }
  })
  return jsonReply(rows.toSorted((a, b) => b.Count - a.Count))
}

/** Leaves out servers that do not respond or are not in trial mode. */
async function seenEverywhere(context: AclContext, { rest, request }: Call): Promise<readonly Seen[]> {
  const usage = usageOf(context)
  const asked = apiRequest('GET', `/v1/internal/acl/usage/${encodeURIComponent(rest)}`)
  const replies = await context.registry.fromOtherServers({ ...asked, headers: request.headers })
  return [
    { uses: usage.usesOf(rest), denials: usage.denials() },
    ...replies.filter(({ status }) => status === 200).map(({ body }) => JSON.parse(body.toString()) as Seen),
  ]
}

function usageOf(context: AclContext): UsageRecord {
  const { usage } = context.acl
  if (usage) return usage
  const reason = 'token usage is recorded only in trial mode: set acl.trial = true on the servers'
  throw failure('api.failed', { reason })
}
