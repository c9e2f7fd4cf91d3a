/** A service that a transparent proxy may call, and the path that lists them. */
import { upstream, type ServiceProxy, type Upstream } from '../../../records/proxy.ts'
import { field, record } from '../../../records/record.ts'
import { anything, list, text, type TypeOf } from '../../../records/types.ts'
import { mergeUpstream } from '../chain/defaults.ts'
import type { DefaultPolicy } from './intention.ts'

export const allowedService = record({
  name: field('Name', text),
  /** Its virtual IP. Empty if another name has the same one, because calls could then reach the wrong service. */
  address: field('Address', text),
  /** The caller's defaults for this upstream. */
  config: field('Config', anything),
})

export const allowedServices = list(allowedService)

export type AllowedService = TypeOf<typeof allowedService>

/** `policy` is the default of the caller's agent. */
export function allowedPath(
  { destinationServiceName, meshGateway }: ServiceProxy,
  policy: DefaultPolicy,
): string {
  const service = encodeURIComponent(destinationServiceName.toWellFormed())
  const mode = meshGateway.mode && `&mesh-gateway=${encodeURIComponent(meshGateway.mode)}`
  return `/v1/internal/mesh/upstreams/${service}?default-policy=${policy}${mode}`
}

/** The upstream as if the registration listed it, without a local address. */
export function upstreamTo({ name, config }: Omit<AllowedService, 'address'>): Upstream {
  return mergeUpstream(upstream.fromJson({ DestinationName: name }), config)
}
