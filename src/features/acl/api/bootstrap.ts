/** The bootstrap endpoint, which creates a cluster's first token. */
import { managementPolicyId, reservedIdPrefix } from '../../../access/built-in.ts'
import { writeMissingBuiltIns } from '../../../access/missing-built-ins.ts'
import { tokenWithPolicies } from '../../../access/new-token.ts'
import { readBootstrapBody } from '../json/bodies.ts'
import { tokenJson } from '../json/records.ts'
import { uuidFault } from '../../../consul-json/uuid.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { failure } from '../../../base/failure.ts'
import { isPrimary, refusal, type AclContext } from './context.ts'
import { nameOf } from './names.ts'
import type { Call } from '../../../api/call.ts'
import { jsonReply } from '../../../api/replies.ts'
import type { Receipt } from '../../../ports/stamp.ts'
import { savedRecord } from './replays.ts'

export async function bootstrap(context: AclContext, { request }: Call): Promise<ApiReply> {
  const { registry } = context
  const { access } = registry.state
  const { primaryDatacenter } = context.acl
  if (!isPrimary(context)) {
    const reason = `ACL support disabled: bootstrap the primary datacenter, ${primaryDatacenter}`
    throw failure('api.disabled', { reason })
  }
  const { BootstrapSecret } =
    request.body.length === 0 ? { BootstrapSecret: '' } : readBootstrapBody(request.body)
  // A new leader must see an earlier bootstrap, and must not overwrite an anonymous token that it has not applied yet.
  await registry.readBarrier('default')
  // Tools repeat a bootstrap with the same secret, and treat this error as "nothing changed".
  const resetIndex = access.bootstrappedAt
  const isReset = (await allowedReset(context)) > 0
  const secretId = BootstrapSecret === '' ? registry.newId() : checkedSecret(BootstrapSecret, registry)
  // A new cluster's leader may not have written the built-in policies yet, which would leave the token without permissions.
  await writeMissingBuiltIns(registry)
  if (isReset) await context.acl.resetFile.remove()
  const token = tokenWithPolicies(
    {
      accessorId: registry.newId(),
      secretId,
      description: 'Bootstrap Token (Global Management)',
      policies: [managementPolicyId],
    },
    registry,
  )
  const { index, result } = await registry.write({ type: 'bootstrap-access', token, resetIndex }, undefined, {
    guard: request.guard,
    recordId: token.accessorId,
  })
  if ('refused' in result) throw refusal(result.refused)
  if (!result.done) throw noLongerAllowed(access.bootstrappedAt)
  const record = access.one('tokens', token.accessorId).run().value
  if (!record) throw refusal('the token was deleted right after it was written')
  const body = { ID: secretId, ...tokenJson(record, nameOf(access)) }
  return { ...jsonReply(body), appliedIndex: index }
}

export function replayBootstrap(context: AclContext, call: Call, receipt: Receipt): ApiReply {
  const { access } = context.registry.state
  if ('done' in receipt.result && !receipt.result.done) throw noLongerAllowed(access.bootstrappedAt)
  const record = savedRecord('tokens', context, call, receipt)
  return jsonReply({ ID: record.secretId, ...tokenJson(record, nameOf(access)) })
}

/** Clients match this text. */
const noLongerAllowed = (index: number): Error =>
  failure('access.refused', { reason: `ACL bootstrap no longer allowed (reset index: ${index})` })

/** The index of the bootstrap that an operator wants to repeat; 0 for the first. */
async function allowedReset(context: AclContext): Promise<number> {
  const { state } = context.registry
  const bootstrappedAt =
    state.access.bootstrappedAt || inheritedAt(state) || (context.acl.hasClusterKey ? 1 : 0)
  if (bootstrappedAt === 0) return 0
  const { resetFile } = context.acl
  const index = await resetFile.read()
  if (index === undefined) throw noLongerAllowed(bootstrappedAt)
  if (index !== bootstrappedAt) {
    throw refusal(`Invalid bootstrap reset index (specified ${index}, reset index: ${bootstrappedAt})`)
  }
  return index
}

/** Stands in for the index of the bootstrap in a former secondary datacenter, which never had one. 0 in a new cluster. */
function inheritedAt(state: Registry['state']): number {
  const { access } = state
  const [policies, tokens] = [access.all('policies').run().value, access.all('tokens').run().value]
  const ids = [...policies.map(({ id }) => id), ...tokens.map(({ accessorId }) => accessorId)]
  // Backups and the data of older releases lack the mark.
  const isInUse =
    state.metadata('acl-secondary') !== undefined || ids.some((id) => !id.startsWith(reservedIdPrefix))
  return isInUse ? (access.one('policies', managementPolicyId).run().value?.createIndex ?? 1) : 0
}

function checkedSecret(secret: string, registry: Registry): string {
  const fault = uuidFault(secret)
  if (fault !== undefined) throw refusal(fault)
  if (registry.state.access.tokenBySecret(registry.hashOf(secret))) {
    throw refusal('Provided token cannot be used because a token with that secret already exists.')
  }
  return secret
}
