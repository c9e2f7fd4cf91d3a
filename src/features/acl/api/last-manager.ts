/** Refuses a change after which no token could manage ACLs. Only a reset of the bootstrap, on a server's disk, would repair that. */
import { replicationAccessorId } from '../../../access/built-in.ts'
import { findToken, policiesOf } from '../../../access/token-policies.ts'
import type { Call } from '../../../api/call.ts'
import { tokenOf } from '../../../api/rights.ts'
import { badRequest } from '../../../base/failure.ts'
import { silentLogger } from '../../../base/logger.ts'
import type { AccessData, AccessReader, TokenRecord } from '../../../state/access.ts'
import { foldCase } from '../../../state/topics.ts'
import { PolicyCompiler } from '../tokens/policy-compiler.ts'
import { isPrimary, type AclContext } from './context.ts'

type Kind = 'tokens' | 'roles' | 'policies'

interface Change<K extends Kind> {
  readonly kind: K
  readonly id: string
  /** Undefined for a deletion. */
  readonly data?: AccessData[K]
}

/** The records as they would be after the change. Only `one` reflects it. */
function after<K extends Kind>(
  access: AccessReader,
  { kind, id, data }: Change<K>,
): Pick<AccessReader, 'one'> {
  const one: AccessReader['one'] = (asked, askedId) => {
    const query = access.one(asked, askedId)
    if ((asked as string) !== kind || foldCase(askedId) !== foldCase(id)) return query
    const { index, value: stored } = query.run()
    const value = data && stored && { ...stored, ...data }
    return { ...query, run: () => ({ index, value }) }
  }
  return { one }
}

export function refuseLockout<K extends Kind>(
  context: AclContext,
  request: Call['request'],
  change: Change<K>,
): void {
  // Other datacenters change only their local tokens, and the global ones remain.
  if (!isPrimary(context)) return
  const { registry } = context
  const { access } = registry.state
  const [compiler, nowMs] = [new PolicyCompiler('deny', silentLogger), registry.nowMs()]
  const managesIn = (records: Pick<AccessReader, 'one'>) => (stored: TokenRecord) => {
    const token = records.one('tokens', stored.accessorId).run().value
    if (!token || (token.expiresAtMs ?? Infinity) <= nowMs) return false
    const policies = policiesOf(token, { access: records, datacenter: registry.datacenter })
    // No identity or template has a rule for ACLs.
    return compiler.compile(policies.filter(({ record }) => record)).allows('acl', 'write', '')
  }
  const [manages, willManage] = [managesIn(access), managesIn(after(access, change))]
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
