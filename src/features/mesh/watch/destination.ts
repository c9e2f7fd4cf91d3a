/** Reads one upstream of a sidecar, whether its registration lists it or its intentions allow it. */
import type { Upstream } from '../../../records/proxy.ts'
import type { ChainOverrides } from '../chain/chain.ts'
import type { Registration, UpstreamState } from './proxy-state.ts'
import { chainQuery, preparedQuery } from './queries.ts'
import { readUpstream, type Reading } from './upstream.ts'

export const destinationOf = ({ destinationType, destinationName, datacenter }: Upstream): string =>
  `${destinationType || 'service'} ${datacenter} ${destinationName}`

export interface Origin {
  readonly own: Pick<Registration, 'datacenter'> & { readonly trustDomain: string }
  readonly previous: UpstreamState | undefined
}

export function readDestination(
  reading: Reading,
  upstream: Upstream,
  origin: Origin,
): UpstreamState | undefined {
  const { own, previous } = origin
  const name = upstream.destinationName
  const datacenter = upstream.datacenter || own.datacenter
  if (upstream.destinationPeer) {
    // A local service with that name would be a different service.
    reading.problems.add(
      `the upstream ${JSON.stringify(name)} is left out: the mesh reaches no peers; call it directly, as NAME.service.PEER.peer.consul`,
    )
    return undefined
  }
  if (upstream.destinationType === 'prepared_query') {
    return reading.optional(reading.read(preparedQuery({ name, datacenter }, own)))?.value
  }
  const overrides = { ...overridesOf(upstream), ...(datacenter !== own.datacenter && { datacenter }) }
  const chain = reading.read(chainQuery(name, overrides))
  const gatewayMode = upstream.meshGateway.mode
  const discovery = { datacenter: own.datacenter, instances: 'connect', gatewayMode } as const
  return readUpstream(reading, { name, chain, discovery, previous })
}

function overridesOf({ config }: Upstream): ChainOverrides {
  const connectTimeoutMs = Number(config.connect_timeout_ms)
  return {
    ...(typeof config.protocol === 'string' && { protocol: config.protocol }),
    ...(connectTimeoutMs > 0 && { connectTimeoutMs }),
  }
}
