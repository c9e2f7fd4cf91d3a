/** The service mesh, with the fields of the HTTP API. The types list the main fields, and allow any others. */
import type { Metadata } from './catalog.ts'
import type { MeshRecord } from './cluster.ts'

interface Indexes {
  readonly CreateIndex: number
  readonly ModifyIndex: number
}

export interface HttpMatch extends MeshRecord {
  readonly PathExact?: string
  readonly PathPrefix?: string
  readonly PathRegex?: string
  readonly Methods?: readonly string[]
  /** Each has one of `Present`, `Exact`, `Prefix`, `Suffix` and `Regex`. */
  readonly Header?: readonly (MeshRecord & { readonly Name: string })[]
}

/** Either `Action`, or `Permissions` for HTTP requests, of which the first that matches decides. */
export interface IntentionRule extends MeshRecord {
  readonly Action?: 'allow' | 'deny'
  readonly Permissions?: readonly { readonly Action: 'allow' | 'deny'; readonly HTTP?: HttpMatch }[]
  readonly Description?: string
}

export interface Intention extends IntentionRule, Indexes {
  /** Only intentions created with `createIntention` have an ID. */
  readonly ID?: string
  /** A service, or `*`. */
  readonly SourceName: string
  readonly DestinationName: string
  /** If several intentions match a call, the one with the highest precedence applies. */
  readonly Precedence: number
  readonly Meta?: Metadata
}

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
export interface EntryReference {
  /** By default `api-gateway` for a parent, and `inline-certificate` for a certificate. */
  readonly Kind?: string
  readonly Name: string
  /** The name of one listener. */
  readonly SectionName?: string
}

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
export interface DiscoveryChain extends MeshRecord {
  readonly ServiceName: string
  readonly Datacenter: string
  readonly Protocol: string
  /** True if no router, splitter or resolver affects the chain. */
  readonly Default?: boolean
  readonly StartNode: string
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

export interface ChainTarget extends ServiceReference {
  readonly ID: string
  readonly Service: string
  readonly Datacenter: string
  readonly SNI: string
}

/** The settings of a discovery chain that a proxy's upstream overrides. */
export interface ChainOverrides extends MeshRecord {
  readonly OverrideProtocol?: string
  /** Such as `5s`. */
  readonly OverrideConnectTimeout?: string
}

export interface CaConfiguration extends MeshRecord {
  /** `consul`, the built-in CA, or `vault`. */
  readonly Provider: string
  /** Such as `LeafCertTTL`, or a `VaultCaConfig`. Changing the key, the key type or the root in Vault rotates the root. */
  readonly Config: MeshRecord
  readonly ForceWithoutCrossSigning?: boolean
}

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

export interface LeafCertificate extends MeshRecord, Indexes {
  readonly SerialNumber: string
  /** The leaf certificate, followed by its intermediate certificates. */
  readonly CertPEM: string
  readonly PrivateKeyPEM: string
  readonly Service: string
  readonly ServiceURI: string
  readonly ValidAfter: string
  readonly ValidBefore: string
}

export interface HeldCertificate extends MeshRecord {
  readonly Service: string
  readonly ValidBefore: string
  /** Why its renewal fails, or empty. */
  readonly Problem: string
}

/** A link between a gateway and a service. */
export interface GatewayService extends MeshRecord {
  readonly Gateway: { readonly Name: string }
  readonly Service: { readonly Name: string }
  readonly GatewayKind: string
  /** Port, protocol and hosts are those of an ingress listener. */
  readonly Port?: number
  readonly Protocol?: string
  readonly Hosts?: readonly string[]
  readonly FromWildcard?: boolean
}

/** Whether one service can reach another. */
export interface Explanation {
  readonly Source: string
  readonly Destination: string
  readonly Verdict: 'yes' | 'partly' | 'no' | 'unknown'
  readonly Findings: readonly {
    /** Such as `intention`. Later releases may add topics. */
    readonly Topic: string
    readonly Status: 'ok' | 'warning' | 'partly' | 'failed' | 'unknown' | 'unchecked'
    readonly Message: string
    /** Empty if there is none. */
    readonly Remedy: string
  }[]
}

/** The connection of an Envoy or a gRPC application to its agent. */
export interface XdsStream extends MeshRecord {
  readonly ProxyID: string
  readonly Service: string
  readonly Configured: boolean
  /** Why the agent could not build the newest configuration, or empty. */
  readonly Problem: string
  /** Why upstreams or linked services are left out or lack endpoints. */
  readonly Missing?: readonly string[]
  readonly LastRejection: (MeshRecord & { readonly Message: string; readonly Current: boolean }) | null
  readonly State: 'following' | 'waiting' | 'outdated' | 'refused' | 'deregistered' | 'disconnected'
  /** Why the proxy is out of sync, and since when; empty if it is in sync. */
  readonly Reason: string
  readonly Since: string
  readonly Connected: boolean
  /** The services whose calls the proxy denies, because it rejected an access or TLS rule. */
  readonly Closed: readonly string[]
  /** The services for which the proxy retains an older route or certificate. */
  readonly HeldBack: readonly { readonly Service: string; readonly Reason: string }[]
}
