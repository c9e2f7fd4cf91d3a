/** Refuses a change after which no token could manage ACLs. Only a reset of the bootstrap, on a server's disk, would repair that. */
import { replicationAccessorId } from '../../../access/built-in.ts'
import { findToken, policiesOf } from '../../../access/token-policies.ts'
import type { Call } from '../../../api/call.ts'
import { tokenOf } from '../../../api/rights.ts'
import { badRequest } from '../../../base/failure.ts'
import { silentLogger } from '../../../base/logger.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { AccessReader, TokenRecord } from '../../../state/access.ts'
import { foldCase } from '../../../state/topics.ts'
import { PolicyCompiler } from '../tokens/policy-compiler.ts'
import { isPrimary, type AclContext, type Change } from './context.ts'

type Records = Pick<AccessReader, 'one'>

/** The records as they would be after the change. Only `one` reflects it. */
function after(access: Records, { kind, id, data }: Change): Records {
  const one: AccessReader['one'] = (asked, askedId) => {
    const query = access.one(asked, askedId)
    if ((asked as string) !== kind || foldCase(askedId) !== foldCase(id)) return query
    const { index, value: stored } = query.run()
    const value = data && stored && { ...stored, ...data }
    return { ...query, run: () => ({ index, value }) }
  }
  return { one }
}

/** Calls `write`, which makes the change, unless that would lock everybody out. */
export async function keepingManager(
  context: AclContext,
  request: Call['request'],
  change: Change,
  write: () => Promise<ApiReply>,
): Promise<ApiReply> {
  refuseLockout(context, request, change)
  context.changesOfRights.add(change)
  try {
    return await write()
  } finally {
    context.changesOfRights.delete(change)
  }
}

function refuseLockout(context: AclContext, request: Call['request'], change: Change): void {
  // Other datacenters change only their local tokens, and the global ones remain.
  if (!isPrimary(context)) return
  const { registry } = context
  const { access } = registry.state
  const [compiler, nowMs] = [new PolicyCompiler('deny', silentLogger), registry.nowMs()]
  const managesIn = (records: Records) => (stored: TokenRecord) => {
    const token = records.one('tokens', stored.accessorId).run().value
    if (!token || (token.expiresAtMs ?? Infinity) <= nowMs) return false
    const policies = policiesOf(token, { access: records, datacenter: registry.datacenter })
    // No identity or template has a rule for ACLs.
    return compiler.compile(policies.filter(({ record }) => record)).allows('acl', 'write', '')
  }
  // Two managers that demote each other at once would each see the other remain. A change in flight may also fail.
  const outcomes = [[change], [...context.changesOfRights, change]].map((changes) =>
    managesIn(changes.reduce<Records>(after, access)),
  )
  const manages = managesIn(access)
  const willManage = (token: TokenRecord): boolean => outcomes.every((managesThen) => managesThen(token))
  // The caller nearly always keeps the right, so the other tokens are rarely read.
  const own = findToken(access, tokenOf(request), { hashOf: (text) => registry.hashOf(text), nowMs })
  // No operator has the token with which servers replicate.
  const isOthers = (token: TokenRecord): boolean =>
    token.accessorId !== replicationAccessorId && willManage(token)
  if (!own || willManage(own) || !manages(own) || access.all('tokens').run().value.some(isOthers)) return
  throw badRequest(
    `This change would take acl:write from token ${own.accessorId}, the last one that has it; first give another token the policy global-management`,
  )
}
