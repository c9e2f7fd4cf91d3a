/** Token usage recorded in trial mode, aggregated across all servers. */
import { NameFilter } from '../../../access/name-filter.ts'
import { suggestPolicy } from '../../../access/suggest.ts'
import { findToken } from '../../../access/token-policies.ts'
import { readUsageBody } from '../json/bodies.ts'
import type { Use, UsageRecord } from '../../../ports/access.ts'
import { apiRequest, type ApiReply } from '../../../ports/request.ts'
import { anonymousAccessorId, failure } from '../../../base/failure.ts'
import type { Call } from '../../../api/call.ts'
import { emptyReply, jsonReply } from '../../../api/replies.ts'
import { tokenOf } from '../../../api/rights.ts'
import { permissionOf } from './questions.ts'
import type { AclContext } from './context.ts'

/** What one server has recorded about a token, as far as the viewer may see it. */
interface Seen {
  readonly uses: readonly Use[]
  readonly hasHidden?: boolean
}

export function readOwnUsage(context: AclContext, { rest, rights }: Call): ApiReply {
  return jsonReply(shown([{ uses: usageOf(context).usesOf(rest) }], new NameFilter(rights.authorizer)))
}

function shown(seen: readonly Seen[], names: NameFilter): Seen {
  const all = seen.flatMap(({ uses }) => uses)
  const uses = all.filter((use) => names.shows(use))
  return { uses, hasHidden: uses.length < all.length || seen.some(({ hasHidden }) => hasHidden) }
}

/** Client agents report here what they recorded about the caller's token. */
export function noteUsage(context: AclContext, { request }: Call): ApiReply {
  const { registry } = context
  const token = findToken(registry.state.access, tokenOf(request), {
    hashOf: (text) => registry.hashOf(text),
    nowMs: registry.nowMs(),
  })
  const { Uses } = readUsageBody(request.body)
  const [usage, accessorId] = [usageOf(context), token?.accessorId ?? anonymousAccessorId]
  for (const use of Uses) usage.note(accessorId, { ...permissionOf(use), isBelow: use.IsBelow })
  return emptyReply
}

/** The smallest policy that allows everything the token did. */
export async function suggestRules(context: AclContext, call: Call): Promise<ApiReply> {
  const { uses, hasHidden } = shown(
    await seenEverywhere(context, call),
    new NameFilter(call.rights.authorizer),
  )
  return jsonReply({ Rules: suggestPolicy(uses), Incomplete: hasHidden || undefined })
}

/** Leaves out servers that do not respond or are not in trial mode. */
async function seenEverywhere(context: AclContext, { rest, request }: Call): Promise<readonly Seen[]> {
  const usage = usageOf(context)
  const asked = apiRequest('GET', `/v1/internal/acl/usage/${encodeURIComponent(rest)}`)
  const replies = await context.registry.fromOtherServers({ ...asked, headers: request.headers })
  return [
    { uses: usage.usesOf(rest) },
    ...replies.filter(({ status }) => status === 200).map(({ body }) => JSON.parse(body.toString()) as Seen),
  ]
}

function usageOf(context: AclContext): UsageRecord {
  const { usage } = context.acl
  if (usage) return usage
  const reason = 'token usage is recorded only in trial mode: set acl.trial = true on the servers'
  throw failure('api.failed', { reason })
}
