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
import type { Stamped } from '../../../state/records.ts'
import { foldCase } from '../../../state/topics.ts'
import type { Call } from '../../../api/call.ts'
import { askInPrimary } from '../../../api/remote-datacenter.ts'
import { doneReply, errorReply, jsonReply } from '../../../api/replies.ts'
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import type { Run } from '../../../api/routing/route.ts'
import type { Stamping } from '../../../ports/stamp.ts'
import type { Denials } from '../denials/recorder.ts'
import { hasCopies } from '../../../access/token-policies.ts'

export interface AclContext extends RegistryContext {
  readonly acl: AclSettings
  readonly denials: Denials
  /** The deletions that this server has proposed, but not yet applied. */
  readonly deletions: Set<RecordKey>
  /** The same for updates. */
  readonly updates: Set<RecordKey>
  /** The changes of tokens, roles and policies that have passed the check for a lockout, but are not yet applied. */
  readonly changesOfRights: Set<Change>
}

export interface Change {
  readonly kind: 'tokens' | 'roles' | 'policies'
  readonly id: string
  /** Undefined for a deletion. */
  readonly data?: AccessData[Change['kind']]
}

interface RecordKey {
  readonly kind: AccessKind
  readonly id: string
}

/** Whether this datacenter has its own tokens. */
export function hasLocalTokens(context: AclContext): boolean {
  return isPrimary(context) || context.acl.replicatesTokens
}

/** Whether this server can answer for a token itself. Pass its record, if it has one. */
export function knowsToken(context: AclContext, token: { readonly isLocal: boolean } | undefined): boolean {
  if (isPrimary(context)) return true
  return context.acl.replicatesTokens && (token?.isLocal || hasCopies(context.registry.state.access))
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

async function change(
  { registry }: AclContext,
  stamping: Stamping,
  command: Omit<ChangeAccessCommand, 'type'>,
): Promise<number> {
  const { index, result } = await registry.write({ type: 'change-access', ...command }, undefined, stamping)
  if ('refused' in result) throw refusal(result.refused)
  return index
}

/** Deletes one record. */
export async function remove(
  context: AclContext,
  request: Stamping,
  kind: AccessKind,
  id: string,
): Promise<ApiReply> {
  const deletion = { kind, id: foldCase(id) }
  context.deletions.add(deletion)
  const place = isPrimary(context) ? {} : { inSecondary: true as const }
  try {
    return doneReply(true, await change(context, request, { set: {}, remove: { [kind]: [id] }, ...place }))
  } finally {
    context.deletions.delete(deletion)
  }
}

interface Saved<K extends AccessKind> {
  readonly kind: K
  readonly id: string
  readonly data: AccessData[K]
  /** The record that this write updates. */
  readonly existing?: AccessRecord<K> | undefined
  /** The update is refused unless the record still has this `ModifyIndex`. */
  readonly cas?: number | undefined
  /** The auth method whose deletion also deletes this record. */
  readonly method?: AuthMethodRecord | undefined
}

/** Writes one record and returns it. Rejects a write that would undo a deletion which precedes it in the log. */
export async function save<K extends AccessKind>(
  context: AclContext,
  { guard }: Stamping,
  { kind, id, data, existing, cas, method }: Saved<K>,
  toJson: (record: AccessRecord<K>) => object,
): Promise<ApiReply> {
  // A new leader may not have applied its predecessor's deletions. Nothing may wait between the checks and the write.
  if (existing || method) await context.registry.readBarrier('default')
  if (method) refuseDeleted(context, { kind: 'authMethods', id: method.name }, method)
  if (existing) refuseDeleted(context, { kind, id }, existing)
  const update = { kind, id: foldCase(id) }
  if (cas !== undefined) refuseChanged(context, update, cas)
  if (existing) context.updates.add(update)
  const command = { set: { [kind]: [data] }, remove: {} }
  const appliedIndex = await change(context, { guard, recordId: id }, command).finally(() =>
    context.updates.delete(update),
  )
  const record = context.registry.state.access.one(kind, id).run().value
  if (!record) throw refusal('the record was deleted right after it was written')
  return { ...jsonReply(toJson(record)), appliedIndex }
}

function refuseDeleted({ registry, deletions }: AclContext, { kind, id }: RecordKey, seen: Stamped): void {
  const isInFlight = [...deletions].some((each) => each.kind === kind && each.id === foldCase(id))
  if (isInFlight || registry.state.access.one(kind, id).run().value?.createIndex !== seen.createIndex)
    throw refusal(`${kind === 'authMethods' ? 'the auth method ' : ''}${id} was deleted during this request`)
}

/** Two updates that have read the same record arrive before either is applied, so the state alone cannot tell. */
function refuseChanged({ registry, updates }: AclContext, { kind, id }: RecordKey, cas: number): void {
  const isInFlight = [...updates].some((each) => each.kind === kind && each.id === id)
  if (isInFlight || registry.state.access.one(kind, id).run().value?.modifyIndex !== cas)
    throw failure('access.changed', { id, cas })
}

interface Named {
  readonly noun: Noun
  /** What to report as missing if the path has no record ID. */
  readonly id: string
}

/** Handles the deletion of the record that the path names. */
export function deletes<K extends AccessKind>(kind: K, { noun, id }: Named): Run<AclContext> {
  return async (context, { request, rest }) => {
    if (rest === '') throw missing(id)
    if (!context.registry.state.access.one(kind, rest).run().value) throw cannotDelete(noun)
    return remove(context, request, kind, rest)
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
