/** The handlers of the CA on servers. */
import type { Call } from '../../../../api/call.ts'
import { read } from '../../../../api/reading/registry-context.ts'
import { visibleToAll } from '../../../../api/reading/visibility.ts'
import { emptyReply } from '../../../../api/replies.ts'
import { failure } from '../../../../base/failure.ts'
import { warningsHeaders } from '../../../../domain/warnings-header.ts'
import { encodeJson } from '../../../../consul-json/encode.ts'
import type { ApiReply } from '../../../../ports/request.ts'
import * as decode from '../../../../records/decode.ts'
import { anything } from '../../../../records/types.ts'
import { sameContent } from '../../../../state/tables/same-content.ts'
import { activeRootOf, authorityIn, versionIn } from '../authority.ts'
import { invalid } from '../configuration.ts'
import { noAuthority, requireMesh, type CaContext } from './context.ts'
import { logChange } from '../ca-manager.ts'
import { configured } from '../rotation.ts'
import { configurationJson, configurationTable, type Authority, type StoredConfiguration } from '../tables.ts'

export { listAllRoots } from './roots.ts'
export { signIntermediate, signLeaf } from './signing.ts'

export function readConfiguration(context: CaContext, call: Call): Promise<ApiReply> {
  requireMesh(context)
  const encode = ([stored]: readonly StoredConfiguration[]): Buffer => {
    if (!stored) throw noAuthority(context)
    // Hide the flag, so that a client that edits this response and sends it back does not force its own rotation.
    return encodeJson(configurationJson({ ...stored, forceWithoutCrossSigning: false }))
  }
  const query = context.registry.state.table(configurationTable).all()
  return read(context, call, { query, form: '', visible: visibleToAll, encode })
}

const readBody = decode.object(
  {
    Provider: decode.text,
    Config: anything.fromJson,
    State: anything.fromJson,
    ForceWithoutCrossSigning: decode.flag,
    ...decode.each(decode.ignored, 'CreateIndex', 'ModifyIndex'),
  },
  { snakeCase: true },
)

/** The leader's own writes may come between reading the CA and writing it. */
const attemptsMax = 3

export async function setConfiguration(context: CaContext, { request }: Call): Promise<ApiReply> {
  requireMesh(context)
  const { registry, log, ca } = context
  const body = decode.decodeBody(request.body, readBody)
  const wanted = {
    provider: body.Provider,
    config: body.Config,
    forceWithoutCrossSigning: body.ForceWithoutCrossSigning,
  }
  const isPrimary = ca.primaryDatacenter === registry.datacenter
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    await registry.readBarrier('default')
    const [before, version] = [authorityIn(registry.state), versionIn(registry.state)]
    const clusterId = registry.state.metadata('cluster-id')
    if (clusterId === undefined) throw noAuthority(context)
    if (Object.keys(body.State).length > 0 && !sameContent(body.State, before?.configuration.state))
      throw invalid('State is read-only; leave it out')
    const rotation = { clusterId, isPrimary, nowMs: registry.nowMs(), vaults: ca.vaults }
    const after = await ca.ableToSign(before, await configured(before, wanted, rotation))
    const { index, result } = await registry.write({ type: 'set-authority', version, ...after })
    if ('refused' in result) throw failure('api.failed', { reason: result.refused })
    if (!result.done) continue
    logChange(log, before, after)
    const warnings = isPrimary ? await warningsAboutRoot(context, after) : []
    for (const warning of warnings) log.warn('the mesh CA cannot sign all certificates', { warning })
    return {
      ...emptyReply,
      headers: { ...emptyReply.headers, ...warningsHeaders(warnings) },
      appliedIndex: index,
    }
  }
  throw failure('api.busy', { reason: 'the CA configuration is being changed concurrently' })
}

async function warningsAboutRoot({ registry }: CaContext, authority: Authority): Promise<string[]> {
  const { rootWarnings } = await import('../constraints.ts')
  const others = registry.datacenters().filter((name) => name !== registry.datacenter)
  return rootWarnings(activeRootOf(authority)?.rootCert ?? '', others)
}
