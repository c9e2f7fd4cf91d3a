/**
 * Endpoints of the service mesh, peering and configuration entries. Reads answer like a Consul cluster that has none.
 * Writes are rejected, because nobody should believe that a rule is in effect.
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
const nothing = { key: 'no-mesh', topics: [metadataTopic], run: () => ({ index: 1, value: undefined }) }

export const listNothing = (context: RegistryContext, call: Call): Promise<ApiReply> =>
  read(context, call, { query: nothing, form: '', visible: visibleToAll, encode: () => emptyList })

const entryKinds = new Set(
  `service-defaults proxy-defaults service-router service-splitter service-resolver ingress-gateway terminating-gateway
  service-intentions mesh exported-services sameness-group api-gateway bound-api-gateway http-route tcp-route
  file-system-certificate inline-certificate control-plane-request-limit jwt-provider`.split(/\s+/),
)

export const readEntries: Handler = (context, call) => {
  const [kind = '', ...name] = call.rest.split('/')
  if (kind !== '' && !entryKinds.has(kind)) {
    throw failure('api.failed', { reason: `invalid config entry kind: ${kind}` })
  }
  if (name.length === 0) return listNothing(context, call)
  checkOptions(context, call)
  const wanted = `${JSON.stringify(kind)} / ${JSON.stringify(name.join('/'))}`
  throw failure('api.not-found', { reason: `Config entry not found for ${wanted}` })
}

export const readPeering: Handler = (context, call) => {
  if (call.rest === '') throw failure('api.bad-request', { reason: 'Must specify a name to fetch.' })
  checkOptions(context, call)
  throw failure('api.not-found', { reason: `Peering not found for ${JSON.stringify(call.rest)}` })
}

const refusing =
  (what: string): Handler =>
  () => {
    throw failure('api.bad-request', { reason: `Nothing was changed: this release has no ${what}` })
  }
export const refuseEntry = refusing('configuration entries')
export const refusePeering = refusing('peering; connect datacenters with retry_join_wan')
