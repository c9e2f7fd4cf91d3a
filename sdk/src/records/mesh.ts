/** The service mesh. Its records allow further fields, and those of config entries name only the main ones. */
import type * as Api from '../gen/api.ts'
import type { Amended, Item, Mainly, Needed, Open, Optional } from './amend.ts'
import type { Metadata } from './catalog.ts'
import type { MeshRecord } from './cluster.ts'

export type { Explanation } from '../gen/api.ts'

type Indexes = Pick<Api.Intention, 'CreateIndex' | 'ModifyIndex'>

type Match = NonNullable<Api.IntentionPermission['HTTP']>
export type HttpMatch = Open<
  Amended<Match, { readonly Header?: readonly Mainly<Item<Match['Header']>, 'Name'>[] }>
>

/** Either `Action`, or `Permissions` for HTTP requests, of which the first that matches decides. */
export interface IntentionRule extends MeshRecord {
  readonly Action?: 'allow' | 'deny'
  readonly Permissions?: readonly { readonly Action: 'allow' | 'deny'; readonly HTTP?: HttpMatch }[]
  readonly Description?: string
}

export type Intention = IntentionRule &
  Mainly<Omit<Api.Intention, 'Permissions'>, 'SourceName' | 'DestinationName' | 'Precedence' | keyof Indexes>

/** Without `Service`, the service of the entry. */
export interface ServiceReference extends MeshRecord {
  readonly Service?: string
  readonly ServiceSubset?: string
}

export interface ServiceRoute {
  readonly Match?: { readonly HTTP?: HttpMatch }
  readonly Destination?: ServiceReference
}

type Named = MeshRecord & { readonly Name: string }

/** A parent of a route, or a certificate of a listener. */
export type EntryReference = Needed<Api.EntryReference, 'Name'>

/** Whether an API gateway or a route is in effect, and why not. Servers set it, and ignore it in writes. */
export interface EntryStatus {
  readonly Conditions:
    | readonly {
        /** `Accepted`, `Bound`, `Conflicted` or `ResolvedRefs`. */
        readonly Type: string
        readonly Status: 'True' | 'False' | 'Unknown'
        readonly Reason: string
        readonly Message: string
        readonly Resource?: EntryReference | null
      }[]
    | null
}

export interface ApiListener extends MeshRecord {
  readonly Name: string
  readonly Port: number
  readonly Protocol: string
  readonly Hostname?: string
  readonly TLS?: MeshRecord & { readonly Certificates?: readonly EntryReference[] | null }
}

export interface HttpRouteRule extends MeshRecord {
  readonly Matches?:
    | readonly (MeshRecord & {
        readonly Path?: { readonly Match: 'prefix' | 'exact' | 'regex'; readonly Value: string }
      })[]
    | null
  readonly Services?: readonly (Named & { readonly Weight?: number })[] | null
}

type Route = Named & { readonly Parents?: readonly EntryReference[] | null; readonly Status?: EntryStatus }
type Certificate = Named & { readonly Certificate: string; readonly PrivateKey: string }

/** How calls reach other datacenters: directly, through the gateways of both, or only through the remote gateway. */
type ThroughGateways = { readonly MeshGateway?: { readonly Mode?: '' | 'none' | 'local' | 'remote' } }

export interface EntryKinds {
  'service-defaults': Named & ThroughGateways & { readonly Protocol?: string }
  /** Its name is `global`. */
  'proxy-defaults': ThroughGateways & { readonly Config?: MeshRecord | null }
  'service-resolver': Named & {
    readonly DefaultSubset?: string
    readonly Subsets?: Readonly<Record<string, { readonly Filter?: string; readonly OnlyPassing?: boolean }>>
    readonly Redirect?: ServiceReference
    /** By subset, or `*`. */
    readonly Failover?: Readonly<Record<string, ServiceReference>>
  }
  /** The weights add up to 100. */
  'service-splitter': Named & { readonly Splits: readonly (ServiceReference & { readonly Weight: number })[] }
  'service-router': Named & { readonly Routes?: readonly ServiceRoute[] | null }
  'service-intentions': Named & { readonly Sources: readonly (IntentionRule & Named)[] }
  'ingress-gateway': Named & {
    readonly Listeners?:
      | readonly (MeshRecord & { readonly Port: number; readonly Services: readonly Named[] })[]
      | null
  }
  'terminating-gateway': Named & { readonly Services?: readonly Named[] | null }
  'api-gateway': Named & { readonly Listeners: readonly ApiListener[]; readonly Status?: EntryStatus }
  'http-route': Route & {
    readonly Hostnames?: readonly string[] | null
    readonly Rules?: readonly HttpRouteRule[] | null
  }
  'tcp-route': Route & { readonly Services?: readonly Named[] | null }
  /** Both in PEM. The key reads as `hidden` in stale reads, and for tokens that may not write it. */
  'inline-certificate': Certificate
  /** Both are paths on the host of the gateway. */
  'file-system-certificate': Certificate
}

export type ConfigEntry<Kind extends string = string> = MeshRecord & {
  readonly Kind: Kind
  readonly Name?: string
  readonly Meta?: Metadata
} & (Kind extends keyof EntryKinds ? EntryKinds[Kind] : unknown)

export type StoredEntry<Kind extends string = string> = ConfigEntry<Kind> & Indexes

/** With `CAS`, the entry must have this `ModifyIndex`; 0 means that it must not exist. */
export type EntryChange = { readonly CAS?: number } & (
  | { readonly Set: ConfigEntry }
  | { readonly Delete: { readonly Kind: string; readonly Name: string } }
)

/** The path of a service's traffic from `StartNode` through routers, splitters and resolvers to `Targets`. */
export type DiscoveryChain = Mainly<
  Omit<Api.DiscoveryChain, 'Nodes' | 'Targets'>,
  'ServiceName' | 'Datacenter' | 'Protocol' | 'StartNode'
> & {
  readonly Nodes: Readonly<Record<string, ChainNode>>
  readonly Targets: Readonly<Record<string, ChainTarget>>
}

export interface ChainNode extends MeshRecord {
  readonly Type: 'router' | 'splitter' | 'resolver'
  readonly Name: string
  readonly Routes?: readonly { readonly Definition: ServiceRoute; readonly NextNode: string }[]
  readonly Splits?: readonly { readonly Weight?: number; readonly NextNode: string }[]
  readonly Resolver?: MeshRecord & {
    readonly Target: string
    readonly Failover?: { readonly Targets: readonly string[] }
  }
}

export type ChainTarget = Mainly<
  Api.DiscoveryChain['Targets'][string],
  'ID' | 'Service' | 'Datacenter' | 'SNI'
>

/** The settings of a discovery chain that a proxy's upstream overrides. */
export type ChainOverrides = Open<Api.Endpoints['POST /v1/discovery-chain/{service}']['body']>

export type CaConfiguration = Open<Api.CaConfiguration>

/** The `Config` of the `vault` provider. Responses show secrets as `hidden`; sending that value leaves them unchanged. */
export interface VaultCaConfig extends MeshRecord {
  readonly Address: string
  readonly RootPKIPath: string
  readonly IntermediatePKIPath: string
  /** Either this or `AuthMethod`. */
  readonly Token?: string
  readonly AuthMethod?: {
    readonly Type: 'approle' | 'kubernetes' | 'jwt'
    readonly MountPath?: string
    readonly Params: Readonly<Record<string, string>>
  }
  readonly Namespace?: string
  readonly CAFile?: string
}

export type LeafCertificate = Open<Needed<Api.LeafCertificate, 'PrivateKeyPEM'>>
export type HeldCertificate = Mainly<
  Item<Api.Endpoints['GET /v1/agent/connect/ca/leaves']['response']>,
  'Service' | 'ValidBefore' | 'Problem'
>

/** A link between a gateway and a service. */
export type GatewayService = Mainly<Api.GatewayService, 'Gateway' | 'Service' | 'GatewayKind'>

type Rejection = Mainly<NonNullable<Api.ProxyStatus['LastRejection']>, 'Message' | 'Current'>

/** The connection of an Envoy or a gRPC application to its agent. */
export type XdsStream = Open<
  Amended<
    Optional<Api.ProxyStatus, 'Client' | 'Version' | 'Protocol' | 'ConnectedAt'>,
    { readonly LastRejection: Rejection | null }
  >
>
