/** Nodes, services and checks, with their history and their consumers. */
import type * as Api from '../gen/api.ts'
import type { Amended, Item, Needed, Optional } from './amend.ts'

export type {
  Coordinate,
  HealthChange,
  Locality,
  Node,
  OverrideChange,
  RecordedStatus as HistoryStatus,
  TaggedAddress,
  TrafficChange,
  Weights,
} from '../gen/api.ts'

export type Status = Api.Check['Status']
export type Metadata = Readonly<Record<string, string>>
export type NamedPort = Item<Api.Service['Ports']>

/** A service or a prepared query that the proxy offers at a local address. */
export type Upstream = Amended<Api.Upstream, { readonly DestinationType?: 'service' | 'prepared_query' | '' }>
/** A path that the proxy serves without mutual TLS. */
export type ExposePath = Needed<Item<Api.Expose['Paths']>, 'Path' | 'ListenerPort'>
export type ServiceProxy = Amended<
  Api.ServiceProxy,
  {
    /** A transparent sidecar also takes calls to the virtual IPs of the services that intentions allow. */
    readonly Mode?: '' | 'direct' | 'transparent'
    readonly Upstreams?: readonly Upstream[]
    readonly Expose?: Amended<Api.Expose, { readonly Paths?: readonly ExposePath[] }>
  }
>

type WithProxy = { readonly Proxy?: ServiceProxy }

/** Consul sends null for some fields that are empty. */
type OfService = WithProxy & {
  readonly Tags: readonly string[] | null
  readonly TaggedAddresses?: Readonly<Record<string, Api.TaggedAddress>> | null
  readonly Locality?: Api.Locality | null
}
export type Service = Amended<Api.Service, OfService>
/** A service as its own agent knows it. */
export type AgentService = Amended<
  Optional<Api.AgentService, 'Datacenter'>,
  OfService & Pick<Api.Service, 'PeerName'>
>

type CheckDetail = 'ServiceTags' | 'Type' | 'Interval' | 'Timeout' | 'Definition' | 'ExposedPort'
export type Check = Optional<Api.Check & Api.AgentCheck, CheckDetail | 'CreateIndex' | 'ModifyIndex'>
/** A check after an on-demand run. */
export type CheckRun = Check & Pick<Api.CheckRun, 'Result'>

/** An instance of a service with its node and its checks. */
export type HealthEntry = Amended<
  Api.Instance,
  {
    readonly Service: Service
    readonly Checks: readonly Check[]
    /** The instance stays in use although it is failing, because most of its service failed simultaneously. */
    readonly Protected?: true
    /** An override has changed `Service.Weights`. */
    readonly WeightsOverridden?: true
  }
>

/** An instance of a service with its node, in the catalog. */
export type CatalogService = Amended<
  Optional<Api.CatalogService, 'ServiceLocality'>,
  {
    readonly ServiceTags: readonly string[] | null
    readonly ServiceProxy?: ServiceProxy
    /** @deprecated Agents do not send it; read `NodeMeta`. */
    readonly Meta?: Metadata | null
  }
>

export type AgentServiceHealth = Amended<
  Api.LocalHealth,
  { readonly Service: AgentService | null; readonly Checks: readonly Check[] | null }
>

/** Only Consul uses `Shell`. */
type WithShell = { readonly Shell?: string }
type WithChecks = { readonly Check?: CheckDefinition; readonly Checks?: readonly CheckDefinition[] }

/** A check to register. One of `HTTP`, `TCP`, `UDP`, `GRPC`, `H2PING`, `TTL`, `Args` and the `Alias…` fields selects its type. */
export type CheckDefinition = Api.CheckDefinition & WithShell
export type CheckRegistration = Optional<Api.CheckRegistration, 'Name'> & WithShell

/** A service to register with its agent. */
export interface ServiceRegistration
  extends
    Omit<Api.ServiceRegistration, 'Meta' | 'Proxy' | 'Connect' | keyof WithChecks>,
    WithProxy,
    WithChecks {
  readonly Meta?: Metadata
  readonly Connect?: Api.ServiceConnect & {
    /** The agent registers a proxy with the service, and fills in what is missing here. */
    readonly SidecarService?: Partial<Omit<ServiceRegistration, 'Connect'>>
  }
}

/** A node, a service or checks to write to the catalog, without an agent. */
export type CatalogRegistration = Amended<
  Needed<Api.CatalogRegistration, 'Address'>,
  {
    readonly TaggedAddresses?: Metadata
    readonly Service?: Omit<ServiceRegistration, 'Name' | 'Check' | 'Checks'> & { readonly Service: string }
    readonly Check?: CatalogCheck
    readonly Checks?: readonly CatalogCheck[]
  }
>
export type CatalogCheck = Needed<Api.CheckInput, 'Name' | 'Status'>
/** What to remove: an instance, a check, or the node with everything on it. */
export type CatalogDeregistration = Api.Endpoints['PUT /v1/catalog/deregister']['body']

export type NodeCoordinate = Needed<Api.NodeCoordinate, 'Segment'>

/** A stored search for services, which can fail over to other datacenters and to peers. */
export type PreparedQuery = Amended<
  Needed<Api.PreparedQuery, 'Service'>,
  { readonly Template?: Amended<NonNullable<Api.PreparedQuery['Template']>, { readonly Type: string }> }
>
export type StoredQuery = Needed<PreparedQuery, 'ID' | 'CreateIndex' | 'ModifyIndex'>
export type QueryResult = Amended<
  Optional<Api.QueryResult, 'PeerName'>,
  { readonly Nodes: readonly HealthEntry[] }
>

export type OverridePart = Item<Api.Endpoints['DELETE /v1/catalog/override']['query']['part']>
/** Who set a part of an override, when and why. */
export type OverrideOrigin = Api.CatalogOverride['Origins'][string]
export type Override = Amended<
  Api.CatalogOverride,
  { readonly Origins: { readonly [Part in Capitalize<OverridePart>]?: OverrideOrigin } }
>

/** A client that reads a service or key. */
export type Consumer = Api.Consumer
export type KeyConsumer = Needed<Consumer, 'Index' | 'UpToDate'>

export interface Consumers<T = Consumer> {
  /** The most recent first. */
  readonly consumers: readonly T[]
  /** There may be others, so an empty list does not prove that nobody reads it. */
  readonly isIncomplete: boolean
  readonly agentsUnreached: number
}

export type ServiceState = Exclude<Api.Timeline['State'], 'warning' | 'critical'>
/** Why an instance left. `stopped` is a graceful shutdown. */
export type EndCause = Exclude<Api.HealthChange['Cause'], ''>
export type StatusSince = Pick<Api.Timeline, 'Since' | 'SinceIsExact'> & {
  readonly Status: Exclude<Api.RecordedStatus, ''>
}
/** The status and the last day of a service, an instance or a node. Only in Proconsul. */
export type HealthTimeline = Amended<
  Omit<Api.Timeline, 'Gone'>,
  StatusSince & { readonly Checks: readonly (StatusSince & { readonly CheckID: string })[] }
>
/** A service whose last instance has crashed or left while it failed. Only in Proconsul. */
export type GoneService = Omit<HealthTimeline, 'Status'> & {
  readonly Status: ''
  readonly Gone: Amended<NonNullable<Api.Timeline['Gone']>, { readonly Cause: EndCause }>
}
