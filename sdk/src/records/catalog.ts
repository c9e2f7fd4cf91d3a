/** Nodes, services and checks, with the fields of the HTTP API. */

export type Status = 'passing' | 'warning' | 'critical'
export type Metadata = Readonly<Record<string, string>>

export interface TaggedAddress {
  readonly Address: string
  readonly Port: number
}

export interface NamedPort {
  readonly Name: string
  readonly Port: number
  /** Set on exactly one port of a service. */
  readonly Default?: boolean
}

export interface Weights {
  readonly Passing: number
  readonly Warning: number
}

export interface Locality {
  readonly Region?: string
  readonly Zone?: string
}

export interface Node {
  readonly ID: string
  readonly Node: string
  readonly Address: string
  readonly Datacenter: string
  readonly TaggedAddresses: Readonly<Record<string, string>> | null
  readonly Meta: Metadata | null
  readonly CreateIndex: number
  readonly ModifyIndex: number
  /** The peer that it is imported from. Empty or absent if it is local. */
  readonly PeerName?: string
}

export interface Service {
  readonly ID: string
  readonly Service: string
  readonly Tags: readonly string[] | null
  /** If empty, the node's address applies. */
  readonly Address: string
  /** The default port, if the service has `Ports`. */
  readonly Port: number
  readonly Ports?: readonly NamedPort[]
  readonly Meta: Metadata | null
  readonly TaggedAddresses?: Readonly<Record<string, TaggedAddress>> | null
  readonly Weights: Weights
  readonly EnableTagOverride: boolean
  readonly Kind?: string
  readonly SocketPath?: string
  readonly Locality?: Locality | null
  /** The settings of a proxy or a gateway. */
  readonly Proxy?: ServiceProxy
  /** `Native`: the service speaks mutual TLS itself. */
  readonly Connect?: { readonly Native?: boolean }
  readonly CreateIndex: number
  readonly ModifyIndex: number
  /** Absent in `default`. */
  readonly Namespace?: string
  /** The peer that it is imported from. Empty or absent if it is local. */
  readonly PeerName?: string
}

export interface ServiceProxy {
  readonly DestinationServiceName?: string
  readonly DestinationServiceID?: string
  readonly LocalServiceAddress?: string
  readonly LocalServicePort?: number
  readonly LocalServiceSocketPath?: string
  /** A transparent sidecar also takes calls to the virtual IPs of the services that intentions allow. */
  readonly Mode?: '' | 'direct' | 'transparent'
  readonly TransparentProxy?: { readonly OutboundListenerPort?: number }
  readonly Config?: Readonly<Record<string, unknown>>
  readonly Upstreams?: readonly Upstream[]
  readonly Expose?: { readonly Checks?: boolean; readonly Paths?: readonly ExposePath[] }
}

/** A service or a prepared query that the proxy offers at a local address. */
export interface Upstream {
  readonly DestinationType?: 'service' | 'prepared_query' | ''
  readonly DestinationName: string
  readonly Datacenter?: string
  readonly LocalBindAddress?: string
  readonly LocalBindPort?: number
  readonly LocalBindSocketPath?: string
  readonly LocalBindSocketMode?: string
  readonly Config?: Readonly<Record<string, unknown>>
}

/** A path that the proxy serves without mutual TLS. */
export interface ExposePath {
  readonly Path: string
  readonly ListenerPort: number
  readonly LocalPathPort?: number
  readonly Protocol?: string
  readonly ParsedFromCheck?: boolean
}

/** A service as its own agent knows it. */
export interface AgentService extends Omit<Service, 'CreateIndex' | 'ModifyIndex'> {
  readonly Datacenter?: string
  /** Only in Proconsul: why the servers reject the service. */
  readonly SyncError?: string
}

export interface Check {
  readonly Node: string
  readonly CheckID: string
  readonly Name: string
  readonly Status: Status
  readonly Notes: string
  readonly Output: string
  readonly ServiceID: string
  readonly ServiceName: string
  readonly ServiceTags?: readonly string[] | null
  readonly Type?: string
  readonly Interval?: string
  readonly Timeout?: string
  /** Absent in `default`. */
  readonly Namespace?: string
  /** The peer that it is imported from. Empty or absent if it is local. */
  readonly PeerName?: string
}

/** A check after an on-demand run. */
export interface CheckRun extends Check {
  /** The result of this run. The check keeps its status until it has the required number of consecutive identical results. */
  readonly Result: Pick<Check, 'Status' | 'Output'>
}

/** An instance of a service with its node and its checks. */
export interface HealthEntry {
  readonly Node: Node
  readonly Service: Service
  readonly Checks: readonly Check[]
  /** The instance stays in use although it is failing, because most of its service failed simultaneously. */
  readonly Protected?: true
  /** An override has changed `Service.Weights`. */
  readonly WeightsOverridden?: true
}

/** An instance of a service with its node, in the catalog. */
export interface CatalogService extends Omit<Node, 'CreateIndex' | 'ModifyIndex'> {
  readonly NodeMeta: Metadata | null
  readonly ServiceID: string
  readonly ServiceName: string
  readonly ServiceTags: readonly string[] | null
  readonly ServiceAddress: string
  readonly ServicePort: number
  readonly ServicePorts?: readonly NamedPort[]
  readonly ServiceMeta: Metadata | null
  readonly ServiceWeights: Weights
  readonly ServiceEnableTagOverride: boolean
  readonly ServiceKind?: string
  readonly ServiceProxy?: ServiceProxy
  readonly ServiceConnect?: Service['Connect']
  readonly CreateIndex: number
  readonly ModifyIndex: number
  /** Absent in `default`. */
  readonly Namespace?: string
  /** The peer that it is imported from. Empty or absent if it is local. */
  readonly PeerName?: string
}

export interface AgentServiceHealth {
  readonly AggregatedStatus: Status | 'maintenance'
  readonly Service: AgentService | null
  readonly Checks: readonly Check[] | null
}

/** A check to register. One of `HTTP`, `TCP`, `UDP`, `GRPC`, `H2PING`, `TTL`, `Args` and the `Alias…` fields selects its type. */
export interface CheckDefinition {
  readonly CheckID?: string
  readonly Name?: string
  readonly Notes?: string
  /** The state until it runs for the first time. Default: critical. */
  readonly Status?: Status
  /** Such as `10s`. */
  readonly Interval?: string
  readonly Timeout?: string
  readonly HTTP?: string
  readonly Method?: string
  readonly Header?: Readonly<Record<string, readonly string[]>>
  readonly Body?: string
  readonly DisableRedirects?: boolean
  /** Only in Proconsul: these statuses pass instead of 200 to 299. */
  readonly PassingStatuses?: readonly number[]
  /** Only in Proconsul: the body of the response must contain this text. */
  readonly BodyContains?: string
  readonly TCP?: string
  readonly TCPUseTLS?: boolean
  readonly UDP?: string
  /** `host:port` or `host:port/service` */
  readonly GRPC?: string
  readonly GRPCUseTLS?: boolean
  readonly H2PING?: string
  readonly H2PingUseTLS?: boolean
  readonly TLSServerName?: string
  readonly TLSSkipVerify?: boolean
  readonly TTL?: string
  readonly Args?: readonly string[]
  readonly DockerContainerID?: string
  readonly Shell?: string
  readonly AliasNode?: string
  readonly AliasService?: string
  readonly SuccessBeforePassing?: number
  readonly FailuresBeforeWarning?: number
  readonly FailuresBeforeCritical?: number
  /** Removes the service after it was critical for this long, such as `10m`. */
  readonly DeregisterCriticalServiceAfter?: string
}

export interface CheckRegistration extends CheckDefinition {
  readonly ID?: string
  /** Default: a check of the node. */
  readonly ServiceID?: string
  /** Must agree with the option `namespace`. */
  readonly Namespace?: string
}

/** A service to register with its agent. */
export interface ServiceRegistration {
  readonly Name: string
  /** Default: the name. */
  readonly ID?: string
  readonly Tags?: readonly string[]
  readonly Address?: string
  readonly Port?: number
  /** Instead of `Port`. */
  readonly Ports?: readonly NamedPort[]
  readonly Meta?: Metadata
  readonly TaggedAddresses?: Readonly<Record<string, TaggedAddress>>
  readonly Weights?: Weights
  readonly EnableTagOverride?: boolean
  readonly Locality?: Locality
  readonly SocketPath?: string
  /** `connect-proxy`, or a gateway such as `api-gateway` or `mesh-gateway`. Default: an ordinary service. */
  readonly Kind?: string
  readonly Proxy?: ServiceProxy
  readonly Connect?: {
    /** The service speaks mutual TLS itself. */
    readonly Native?: boolean
    /** The agent registers a proxy with the service, and fills in what is missing here. */
    readonly SidecarService?: Partial<Omit<ServiceRegistration, 'Connect'>>
  }
  readonly Check?: CheckDefinition
  readonly Checks?: readonly CheckDefinition[]
  /** Must agree with the option `namespace`. */
  readonly Namespace?: string
}

/** A node, a service or checks to write to the catalog, without an agent. */
export interface CatalogRegistration {
  readonly Node: string
  readonly Address: string
  readonly ID?: string
  readonly Datacenter?: string
  readonly TaggedAddresses?: Readonly<Record<string, string>>
  readonly NodeMeta?: Metadata
  readonly SkipNodeUpdate?: boolean
  readonly Service?: Omit<ServiceRegistration, 'Name' | 'Check' | 'Checks'> & { readonly Service: string }
  readonly Check?: CatalogCheck
  readonly Checks?: readonly CatalogCheck[]
}

export interface CatalogCheck extends Pick<Check, 'Name' | 'Status'> {
  readonly Node?: string
  readonly CheckID?: string
  readonly ServiceID?: string
  readonly Notes?: string
  readonly Output?: string
}

/** What to remove: an instance, a check, or the node with everything on it. */
export interface CatalogDeregistration {
  readonly Node: string
  readonly Datacenter?: string
  readonly ServiceID?: string
  readonly CheckID?: string
  /** Must agree with the option `namespace`. */
  readonly Namespace?: string
}

export interface Coordinate {
  readonly Vec: readonly number[]
  readonly Error: number
  readonly Adjustment: number
  readonly Height: number
}

export interface NodeCoordinate {
  readonly Node: string
  readonly Segment: string
  readonly Coord: Coordinate
}

/** A stored search for services, which can fail over to other datacenters and to peers. */
export interface PreparedQuery {
  readonly Name?: string
  readonly Session?: string
  readonly Token?: string
  readonly Template?: { readonly Type: string; readonly Regexp?: string; readonly RemoveEmptyTags?: boolean }
  readonly Service: {
    readonly Service: string
    readonly Tags?: readonly string[] | null
    readonly OnlyPassing?: boolean
    /** Finds the proxies and native instances of the service. */
    readonly Connect?: boolean
    readonly Near?: string
    readonly NodeMeta?: Metadata | null
    readonly ServiceMeta?: Metadata | null
    readonly IgnoreCheckIDs?: readonly string[] | null
    /** Searches the imports from this peer instead of the local instances. */
    readonly Peer?: string
    readonly Failover?: {
      readonly NearestN?: number
      readonly Datacenters?: readonly string[] | null
      /** Instead of the other two. Each has one of its fields. */
      readonly Targets?: readonly { readonly Datacenter?: string; readonly Peer?: string }[] | null
    }
  }
  readonly DNS?: { readonly TTL?: string }
}

export interface StoredQuery extends PreparedQuery {
  readonly ID: string
  readonly CreateIndex: number
  readonly ModifyIndex: number
}

export interface QueryResult {
  readonly Service: string
  readonly Nodes: readonly HealthEntry[]
  readonly DNS: { readonly TTL: string }
  readonly Datacenter: string
  readonly Failovers: number
  /** Absent in `default`. */
  readonly Namespace?: string
  /** The peer in which the instances were found. `Datacenter` is empty then. */
  readonly PeerName?: string
}

export type OverridePart = 'maintenance' | 'weights' | 'tags' | 'meta'

export interface OverrideChange {
  readonly Node: string
  /** Without it, the change applies to the node, which only has `Maintenance`. */
  readonly ServiceID?: string
  /** The reason. */
  readonly Maintenance?: string
  /** 0 means no traffic. */
  readonly Weights?: { readonly Passing: number; readonly Warning?: number }
  /** A tag of the instance. `Weights` then also apply to instances of its service that register with this tag later. */
  readonly WithTag?: string
  /** Added to the registered ones. `!tag` hides one. */
  readonly Tags?: readonly string[]
  /** Replaces registered values. An empty value hides its key. */
  readonly Meta?: Metadata
  readonly Reason?: string
  /** The parts of this change expire after this duration, e.g. `2h`. */
  readonly TTL?: string
}

/** Who set a part of an override, when and why. */
export interface OverrideOrigin {
  readonly AccessorID: string
  /** The token's description. Empty without `acl:read`. */
  readonly Description: string
  readonly Reason: string
  readonly SetAt: string
  readonly ExpiresAt?: string
  /** The tag by which the weights were set. */
  readonly WithTag?: string
}

export interface Override extends Pick<OverrideChange, 'Node' | 'Maintenance' | 'Tags' | 'Meta'> {
  /** Empty for a node, as is `ServiceName`. */
  readonly ServiceID: string
  readonly ServiceName: string
  /** These are the weights for new instances with this tag. `Node` and `ServiceID` are then empty. */
  readonly WithTag?: string
  readonly Weights?: Weights
  readonly Origins: { readonly [Part in Capitalize<OverridePart>]?: OverrideOrigin }
  /** When the instance or node left the catalog. */
  readonly AbsentSince?: string
  /** Only outside `default`: the reason of a drain there, which covers the whole host. */
  readonly HostMaintenance?: string
  readonly CreateIndex: number
  readonly ModifyIndex: number
}
