/** The part of the state that only a sidecar has. */
import type { Upstream } from '../../../records/proxy.ts'
import type { ChainOverrides } from '../chain/chain.ts'
import { required } from './derive.ts'
import type {
  CommonState,
  Registration,
  SidecarState,
  SidecarUpstream,
  UpstreamState,
} from './proxy-state.ts'
import { chainQuery, intentionsQuery, leafQuery, preparedQuery } from './queries.ts'
import { keepIfSame } from './unchanged.ts'
import { readUpstream, type Reading } from './upstream.ts'

export function readSidecar(
  reading: Reading,
  { registration, roots }: Pick<CommonState, 'registration' | 'roots'>,
  previous: SidecarState | undefined,
): Omit<SidecarState, keyof CommonState> | undefined {
  const { destinationServiceName: service, upstreams: definitions } = registration.proxy
  const leaf = required(reading.read(leafQuery(service)))
  const intentions = required(reading.read(intentionsQuery(service)))
  const before = new Map(previous?.upstreams.map((each) => [destinationOf(each.definition), each]))
  const own = { datacenter: registration.datacenter, trustDomain: roots.trustDomain }
  const upstreams = definitions.flatMap((definition): SidecarUpstream[] => {
    const last = before.get(destinationOf(definition))
    const state = readDestination(reading, definition, { own, previous: last?.state })
    if (state) return [keepIfSame(last, { definition, state })]
    // An address that switches to another destination stays open during the switch.
    const isReplaced = (each: SidecarUpstream): boolean =>
      each !== last && bindingOf(each.definition) === bindingOf(definition)
    return reading.isPending ? (previous?.upstreams.filter(isReplaced) ?? []) : []
  })
  if (!leaf || !intentions) return undefined
  return {
    kind: 'connect-proxy',
    leaf: leaf.value,
    intentions: intentions.value,
    upstreams: keepIfSame(previous?.upstreams, upstreams),
  }
}

const destinationOf = ({ destinationType, destinationName, datacenter }: Upstream): string =>
  `${destinationType || 'service'} ${datacenter} ${destinationName}`

const bindingOf = ({ localBindSocketPath, localBindAddress, localBindPort }: Upstream): string =>
  localBindSocketPath || `${localBindAddress}:${localBindPort}`

interface Origin {
  readonly own: Pick<Registration, 'datacenter'> & { readonly trustDomain: string }
  readonly previous: UpstreamState | undefined
}

function readDestination(reading: Reading, upstream: Upstream, origin: Origin): UpstreamState | undefined {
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
