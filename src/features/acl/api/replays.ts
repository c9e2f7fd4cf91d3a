/** The replies to ACL writes that another attempt has executed. They come from the state, so that receipts hold no secrets. */
import type { Call } from '../../../api/call.ts'
import { jsonReply } from '../../../api/replies.ts'
import type { Replay } from '../../../api/routing/route.ts'
import { failure } from '../../../base/failure.ts'
import type { Receipt } from '../../../ports/stamp.ts'
import type { AccessKind, AccessRecord } from '../../../state/access.ts'
import { authMethodJson, bindingRuleJson, policyJson, roleJson, tokenJson } from '../json/records.ts'
import { refusal, type AclContext } from './context.ts'
import { nameOf } from './names.ts'

export { replayWrite } from '../../../api/reading/registry-context.ts'

/** Throws `raft.outcome-unknown` if the record has changed since, or the caller may no longer see it. */
export function savedRecord<K extends AccessKind>(
  kind: K,
  { registry: { state } }: AclContext,
  { request, rights }: Call,
  { position, result, recordId }: Receipt,
): AccessRecord<K> {
  if ('refused' in result) throw refusal(result.refused)
  const record = state.access.one(kind, recordId).run().value
  const isAllowed = request.route.permission === 'none' || rights.allows('acl', 'write')
  if (!isAllowed || record?.modifyIndex !== position + state.indexOffset)
    throw failure('raft.outcome-unknown')
  return record
}

function replayOf<K extends AccessKind>(
  kind: K,
  toJson: (record: AccessRecord<K>, names: ReturnType<typeof nameOf>) => object,
): Replay<AclContext> {
  return (context, call, receipt) =>
    jsonReply(toJson(savedRecord(kind, context, call, receipt), nameOf(context.registry.state.access)))
}

export const replayToken = replayOf('tokens', tokenJson)
export const replayPolicy = replayOf('policies', policyJson)
export const replayRole = replayOf('roles', roleJson)
export const replayAuthMethod = replayOf('authMethods', authMethodJson)
export const replayBindingRule = replayOf('bindingRules', bindingRuleJson)
