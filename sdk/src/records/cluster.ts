/** Agents, servers, namespaces and peerings. */
import type * as Api from '../gen/api.ts'
import type { Amended, Item, Mainly, Open, Optional } from './amend.ts'

export type {
  Adoption,
  NamespaceUsage,
  NotificationStatus,
  PeeringLists,
  PeeringStreamStatus,
  RaftConfiguration,
  Silence,
} from '../gen/api.ts'

type Fields = Readonly<Record<string, unknown>>

/** A record of the service mesh, with any fields. */
export type MeshRecord = Fields

export type Member = Mainly<Api.Member, 'Name' | 'Addr' | 'Port' | 'Tags' | 'Status'>
export type AgentSelf = Open<
  Partial<Omit<Api.AgentSelf, 'Config' | 'Member' | 'Meta'>> & {
    readonly Config: Optional<Api.AgentSelf['Config'], 'PrimaryDatacenter' | 'BuildDate'>
    readonly Member: Member
    readonly Meta: Api.Node['Meta']
  }
>
export type AgentVersion = Mainly<Api.Endpoints['GET /v1/agent/version']['response'], 'HumanVersion'>
export type Metric = Open<Pick<Api.Meter, 'Name'> & { readonly Labels: Api.Meter['Labels'] | null }>
export type AgentMetrics = Open<
  Pick<Api.Metrics, 'Timestamp'> & Readonly<Record<'Gauges' | 'Counters' | 'Samples', readonly Metric[]>>
>

export type AutopilotConfiguration = Open<Api.AutopilotConfiguration>
export type AutopilotHealth = Amended<
  Api.ClusterHealth,
  { readonly Servers: readonly Mainly<Item<Api.ClusterHealth['Servers']>, never>[] }
>
export type AutopilotState = Open<
  Amended<
    Optional<Api.AutopilotState, 'OptimisticFailureTolerance'>,
    { readonly Servers: Readonly<Record<string, Mainly<Api.AutopilotState['Servers'][string], never>>> }
  >
>
export type KeyringState = Optional<Api.Keyring, 'PrimaryKeys'>

type Root = Mainly<Item<Api.CertificateRoots['Roots']>, 'ID' | 'RootCert' | 'Active'>
export type CertificateRoots = Amended<Api.CertificateRoots, { readonly Roots: readonly Root[] | null }>

export type NotificationTrial = Item<Api.Endpoints['POST /v1/operator/notifications/test']['response']>
export type NewSilence = Pick<Api.Endpoints['PUT /v1/health/silence']['body'], 'Reason' | 'TTL'> &
  ({ readonly Service: string } | { readonly Node: string } | { readonly Peer: string })

/** Proconsul accepts only empty lists. */
type Defaults = {
  readonly ACLs?: { readonly [_ in 'PolicyDefaults' | 'RoleDefaults']?: readonly Api.Link[] }
}
export type NamespaceDefinition = Amended<Api.NamespaceInput, Defaults>
export type Namespace = Amended<Optional<Api.Namespace, 'Description' | 'MaxBytes'>, Defaults>

/** Consul has a further state, and lacks some fields. */
export type Peering = Open<
  Amended<
    Optional<Api.Peering, 'StateSince' | keyof Api.PeeringLists>,
    { readonly State: Api.Peering['State'] | 'DELETING' }
  >
>
export type PeeringTokenRequest = Open<Api.PeeringTokenRequest>
export type EstablishPeeringRequest = Open<Api.EstablishPeeringRequest>
export type ExportedService = Open<Item<Api.Endpoints['GET /v1/exported-services']['response']>>
export type ImportedService = Open<Item<Api.Endpoints['GET /v1/imported-services']['response']>>
