/** Code shared by the ACL endpoints. */
import type { AclSettings } from '../../../ports/acl.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { badRequest, failure, type RegistryError } from '../../../base/failure.ts'
import type {
  AccessData,
  AccessKind,
  AccessRecord,
  AuthMethodRecord,
  ChangeAccessCommand,
} from '../../../state/access.ts'
import type { Call } from '../../../api/call.ts'
import { askInPrimary } from '../../../api/remote-datacenter.ts'
import { doneReply, errorReply, jsonReply } from '../../../api/replies.ts'
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import type { Run } from '../../../api/routing/route.ts'

export interface AclContext extends RegistryContext {
  readonly acl: AclSettings
}

/** Whether this datacenter has its own tokens. */
export function hasLocalTokens(context: AclContext): boolean {
  return isPrimary(context) || context.acl.replicatesTokens
}

export function isPrimary(context: AclContext): boolean {
  return context.acl.primaryDatacenter === context.registry.datacenter
}

/** In a secondary datacenter, forwards the request to the primary datacenter's servers. */
export function inPrimary(run: Run<AclContext>): Run<AclContext> {
  return (context, call) => (isPrimary(context) ? run(context, call) : askPrimary(context, call))
}

export function askPrimary({ registry, acl }: AclContext, { request }: Call): Promise<ApiReply> {
  return askInPrimary(registry, acl.primaryDatacenter, request)
}

/** Consul returns status 500 for invalid requests here, and clients rely on it. */
export function refusal(reason: string): RegistryError {
  return failure('api.failed', { reason })
}

export const missing = (what: string): RegistryError => badRequest(`Missing ${what}`)

export async function change(
  { registry }: AclContext,
  command: Omit<ChangeAccessCommand, 'type'>,
): Promise<number> {
  const { index, result } = await registry.write({ type: 'change-access', ...command })
  if ('refused' in result) throw refusal(result.refused)
  return index
}

interface Saved<K extends AccessKind> {
  readonly kind: K
  readonly id: string
  readonly data: AccessData[K]
  /** The auth method whose deletion also deletes this record. */
  readonly method?: AuthMethodRecord
}

/**
 * Writes one record and returns it. A deletion that is in flight precedes the write in the log, although the caller's checks
 * have not seen it. The record is then removed again, because it would undo that deletion.
 */
export async function save<K extends AccessKind>(
  context: AclContext,
  { kind, id, data, method }: Saved<K>,
  toJson: (record: AccessRecord<K>) => object,
): Promise<ApiReply> {
  const { access } = context.registry.state
  const before = access.one(kind, id).run().value
  const appliedIndex = await change(context, { set: { [kind]: [data] }, remove: {} })
  const record = access.one(kind, id).run().value
  if (!record) throw refusal('the record was deleted right after it was written')
  const isRecreated = before !== undefined && record.createIndex === appliedIndex
  const isOrphan =
    method && method.createIndex !== access.one('authMethods', method.name).run().value?.createIndex
  if (isRecreated || isOrphan) {
    await change(context, { set: {}, remove: { [kind]: [id] } })
    throw refusal(`${isOrphan ? `the auth method ${method.name}` : id} was deleted during this request`)
  }
  return { ...jsonReply(toJson(record)), appliedIndex }
}

interface Named {
  readonly noun: Noun
  /** What to report as missing if the path has no record ID. */
  readonly id: string
}

/** Handles the deletion of the record that the path names. */
export function deletes<K extends AccessKind>(kind: K, { noun, id }: Named): Run<AclContext> {
  return async (context, { rest }) => {
    if (rest === '') throw missing(id)
    if (!context.registry.state.access.one(kind, rest).run().value) throw cannotDelete(noun)
    return doneReply(true, await change(context, { set: {}, remove: { [kind]: [rest] } }))
  }
}

/** The kind of record that a 404 response names. */
export type Noun = 'token' | 'policy' | 'role' | 'auth method' | 'binding rule'

export function orNotFound(reply: ApiReply, noun: Noun): ApiReply {
  if (reply.status !== 404) return reply
  const reason = `Requested ${noun} does not exist: ACL not found`
  return errorReply(failure('api.not-found', { reason }), reply.headers)
}

export function cannotDelete(noun: Noun): RegistryError {
  return failure('api.not-found', { reason: `Cannot find ${noun} to delete` })
}
