/**
 * The peering endpoints. Reads behave like a Consul cluster without peers. Writes are rejected, so that nobody believes that clusters are
 * peered.
 */
import type { ApiReply } from '../../ports/request.ts'
import { failure } from '../../base/failure.ts'
import { metadataTopic } from '../../state/topics.ts'
import type { Call } from '../call.ts'
import { checkOptions, read, type RegistryContext } from '../reading/registry-context.ts'
import { visibleToAll } from '../reading/visibility.ts'
import type { Run } from '../routing/route.ts'

type Handler = Run<RegistryContext>

const emptyList = Buffer.from('[]')

/** It never changes, so blocking queries wait for their whole time. */
const nothing = { key: 'no-peers', topics: [metadataTopic], run: () => ({ index: 1, value: undefined }) }

export const listPeerings = (context: RegistryContext, call: Call): Promise<ApiReply> =>
  read(context, call, { query: nothing, form: '', visible: visibleToAll, encode: () => emptyList })

export const readPeering: Handler = (context, call) => {
  if (call.rest === '') throw failure('api.bad-request', { reason: 'Must specify a name to fetch.' })
  checkOptions(context, call)
  throw failure('api.not-found', { reason: `Peering not found for ${JSON.stringify(call.rest)}` })
}

export const refusePeering: Handler = () => {
  const reason = 'Nothing was changed: this release has no peering; connect datacenters with retry_join_wan'
  throw failure('api.bad-request', { reason })
}
