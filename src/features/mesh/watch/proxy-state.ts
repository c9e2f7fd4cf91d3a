/**
 * All that a proxy needs, as immutable data. A part that did not change between two states is the same object, so
 * consumers can memoise by identity. Proxies with the same token also share chains, targets and endpoints.
 */
import type { Cancellation } from '../../../base/cancellation.ts'
import type { ServiceProxy, Upstream } from '../../../records/proxy.ts'
import type { ServiceAddress } from '../../../records/service.ts'
import type { BoundGateway } from '../api-gateway/bound.ts'
import type { Leaf, Roots } from '../ca/records.ts'
import type { GatewayService } from '../catalog/gateway-service.ts'
import type { Chain } from '../chain/chain.ts'
import type { EntryOf } from '../entries/entry.ts'
import type { GatewayMode } from '../entries/gateway-modes.ts'
import type { Intention } from '../intentions/intention.ts'

export type { EntryOf }

export type ProxyState = SidecarState | IngressState | ApiGatewayState | TerminatingState | MeshGatewayState

export interface CommonState {
  readonly registration: Registration
  readonly roots: Roots
  readonly mesh: EntryOf<'mesh'> | undefined
  readonly proxyDefaults: EntryOf<'proxy-defaults'> | undefined
  /** One sentence for each upstream or service that is left out or lacks endpoints, because it could not be read. */
  readonly problems: readonly string[]
  /** The services that keep an older route or certificate, because the newer one cannot be read. */
  readonly heldBack?: readonly HeldBack[]
  /** True until every query has responded once. Until then, a proxy that predates the watch may know more. */
  readonly isPartial?: boolean
  /** A partial state may lack whole upstreams or linked services, and not only endpoints. */
  readonly lacksServices?: boolean
}

export interface HeldBack {
  readonly service: string
  readonly reason: string
}

export interface SidecarState extends CommonState {
  readonly kind: 'connect-proxy'
  /** The leaf certificate of `registration.proxy.destinationServiceName`, which the intentions also refer to. */
  readonly leaf: Leaf
  readonly intentions: Intentions
  /** In registration order. */
  readonly upstreams: readonly SidecarUpstream[]
  /** Only for a transparent Envoy, and only once the servers have said what it may call. */
  readonly derived?: DerivedUpstreams
}

export interface DerivedUpstreams {
  readonly upstreams: readonly DerivedUpstream[]
  /** False while the chain of an allowed service cannot be read. */
  readonly isComplete: boolean
}

/** A service that the intentions allow. If the registration lists it too, `definition` is the listed one. */
export interface DerivedUpstream extends SidecarUpstream {
  readonly virtualIp: string
}

export interface SidecarUpstream {
  /** With the merged defaults in `config`. */
  readonly definition: Upstream
  readonly state: UpstreamState
}

export interface IngressState extends CommonState {
  readonly kind: 'ingress-gateway'
  /** If a listener uses TLS, the certificate also has the listeners' hosts as DNS names. */
  readonly leaf: Leaf
  /** The DNS names that `leaf` was requested with. */
  readonly leafNames?: readonly string[]
  readonly entry: EntryOf<'ingress-gateway'> | undefined
  /** One for each listener and service, with wildcards expanded. Each has its upstream. */
  readonly services: readonly GatewayService[]
  /** Keyed by service name. */
  readonly upstreams: ReadonlyMap<string, UpstreamState>
}

export interface ApiGatewayState extends CommonState {
  readonly kind: 'api-gateway'
  readonly leaf: Leaf
  readonly bound: BoundGateway
  /** Keyed by service name. The chains have no router. An upstream that cannot be read is omitted. */
  readonly upstreams: ReadonlyMap<string, UpstreamState>
}

export interface TerminatingState extends CommonState {
  readonly kind: 'terminating-gateway'
  readonly entry: EntryOf<'terminating-gateway'> | undefined
  readonly services: readonly LinkedService[]
}

/** A service to whose instances a gateway forwards connections. */
export interface ForwardedService {
  readonly name: string
  readonly resolver: EntryOf<'service-resolver'> | undefined
  /** Keyed by resolver subset. The empty name holds all instances. */
  readonly endpoints: ReadonlyMap<string, readonly Endpoint[]>
  /** The subsets that have no endpoints only because they could not be read in time. */
  readonly unknownSubsets?: readonly string[]
}

/** A service outside the mesh that a terminating gateway represents. Its endpoints come from `/health/service`. */
export interface LinkedService extends ForwardedService {
  readonly link: GatewayService
  readonly leaf: Leaf
  readonly intentions: Intentions
  readonly defaults: EntryOf<'service-defaults'> | undefined
}

export interface MeshGatewayState extends CommonState {
  readonly kind: 'mesh-gateway'
  /** The services that other datacenters can reach. Their endpoints come from `/health/connect`. */
  readonly services: readonly ForwardedService[]
  /** The mesh gateways of each other datacenter. */
  readonly datacenters: ReadonlyMap<string, readonly Endpoint[]>
}

/** The proxy's own service, with the merged defaults. */
export interface Registration {
  readonly kind: ProxyState['kind']
  readonly id: string
  readonly name: string
  /** A request for a sidecar that is not registered may leave it empty. */
  readonly datacenter: string
  /** Empty if the service has no address of its own. */
  readonly address: string
  readonly port: number
  readonly taggedAddresses: Readonly<Record<string, ServiceAddress>>
  readonly proxy: ServiceProxy
  /** The address that its agent advertises, if known. */
  readonly agentAddress?: string | undefined
}

export interface Intentions {
  /** The intentions with this service as their destination, sorted by precedence. */
  readonly list: readonly Intention[]
  readonly defaultAllow: boolean
}

export const denyAll: Intentions = { list: [], defaultAllow: false }

export interface UpstreamState {
  /** The name of the service or prepared query. */
  readonly name: string
  /** Undefined for a prepared query, which has exactly one target. */
  readonly chain: Chain | undefined
  /** Every target of the chain, by its ID. */
  readonly targets: ReadonlyMap<string, TargetState>
  /** Only set by `watchUpstream`, while `chain` is not the latest version. */
  readonly heldBack?: readonly HeldBack[]
}

export interface TargetState {
  readonly id: string
  /** As in the chain; `querySni` for a prepared query. */
  readonly sni: string
  /** The URIs that an endpoint may present. For a prepared query, they follow its result. */
  readonly identities: readonly string[]
  /** Healthy and unhealthy endpoints, sorted by node and ID. */
  readonly endpoints: readonly Endpoint[]
  /** If set, the endpoints are mesh gateways. Each is healthy only if the rest of the path is. */
  readonly gatewayMode?: GatewayMode
  /** There are instances, but the token may read none of them. */
  readonly isHidden?: true
  /** The target has no endpoints only because they could not be read in time. */
  readonly isUnknown?: boolean
  /** No server in the target's datacenter confirms the endpoints, so a failover to healthy instances takes priority. */
  readonly isLost?: boolean
}

export interface Endpoint {
  readonly node: string
  /** The instance's ID on its node. */
  readonly id: string
  /** The service's IP address or hostname, or else the node's. Across datacenters, the WAN address. */
  readonly address: string
  readonly port: number
  /** The endpoint receives traffic when its target does. See `domain/traffic.ts`. */
  readonly isHealthy: boolean
  /** The endpoint receives traffic only because of protection, so a failover to healthy instances takes priority. */
  readonly isKept?: true
  /** The endpoint's share of the target's traffic. At least 1. */
  readonly weight: number
}

export interface Identity {
  readonly roots: Roots
  readonly leaf: Leaf
}

export interface WatchRequest {
  /** Undefined for the handler's default token. */
  readonly token: string | undefined
  /** Ends the loop without an error. */
  readonly cancellation: Cancellation
}

export interface ProxyRequest extends WatchRequest {
  /** Either the ID of a local service, whose registration is awaited, or the definition of an unregistered proxy. */
  readonly proxy: string | Registration
}

/** For callers without a proxy. A target behind mesh gateways has no endpoints for them. */
export interface UpstreamRequest extends WatchRequest {
  readonly name: string
  /** The agent's own by default. */
  readonly datacenter?: string
  /** `connect` finds proxies and native instances, `service` the instances themselves. */
  readonly instances: 'connect' | 'service'
}

/**
 * Create one per process with `createMeshWatch` from `mesh-watch.ts`. Each loop yields a complete first value
 * and then every change. A slow consumer gets only the latest value. While the agent or servers fail, the last
 * value stays in effect. A loop throws `WatchEnded` if it cannot continue.
 */
export interface MeshWatch {
  watchProxy(request: ProxyRequest): AsyncIterable<ProxyState>
  watchUpstream(request: UpstreamRequest): AsyncIterable<UpstreamState>
  watchIdentity(request: WatchRequest & { readonly service: string }): AsyncIterable<Identity>
}

export class WatchEnded extends Error {
  /** `denied`: the token is unknown or lacks a permission. `unsupported`: the service is not a proxy that we can configure. */
  readonly reason: 'denied' | 'deregistered' | 'unsupported'
  /** The token does not exist, so the denial implies nothing about its permissions. */
  readonly isTokenGone: boolean

  constructor(reason: WatchEnded['reason'], message: string, isTokenGone = false) {
    super(message)
    this.isTokenGone = isTokenGone
    this.reason = reason
  }
}
