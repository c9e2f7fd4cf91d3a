/** The parts of the agent's responses that the page uses. */
import type { State } from './parts/vocabulary.js'

export type Status = 'passing' | 'warning' | 'critical'

/** `/v1/operator/raft/configuration` */
export interface Cluster {
  Servers: {
    ID: string
    Node: string
    Address: string
    Leader: boolean
    Voter: boolean
    /** Only in Proconsul. Only the leader knows it for all servers. */
    LastIndex?: number
  }[]
}

/** A row of `/v1/internal/raft/timeline`. */
export interface Happening {
  AgeMs: number
  Kind: 'leadership' | 'vote' | 'configuration' | 'snapshot'
  Term?: number
  /** ID of a server; empty while there was no leader. */
  Leader?: string
}

/** A row of `/v1/agent/members`. The status is serf's: 1 alive, 2 leaving, 3 left, 4 failed. */
export interface Member {
  Name: string
  Addr: string
  Status: number
  Tags: Record<string, string>
}

/** `/v1/agent/self` */
export interface Self {
  Config: { Datacenter: string; NodeName: string; Revision: string; Version: string; Server: boolean }
  DebugConfig?: { ACLsEnabled?: boolean; UIConfig?: { DashboardURLTemplates?: Record<string, string> } }
  Stats: { raft?: Record<string, string>; tls?: Record<string, string>; conditions?: Record<string, string> }
}

/** A row of `/v1/internal/conditions`. */
export interface ConditionRow {
  Node: string
  Code: string
  Message: string
  Role?: 'server' | 'client'
  Severity?: 'action' | 'notice'
  Count?: number
  Nodes?: string[]
  Affected?: string[]
}

/** A member of `/v1/agent/services`. */
export interface LocalService {
  ID: string
  /** Only in Proconsul: why the catalog rejects it. */
  SyncError?: string
}

/** A row of `/v1/internal/ui/services`. */
export interface ServiceSummary {
  Name: string
  Tags: string[] | null
  Nodes: string[] | null
  InstanceCount: number
  /** The ID of the first instance that matched the search. */
  FirstID?: string
  ChecksPassing: number
  ChecksWarning: number
  ChecksCritical: number
  /** Instances by their worst check. Servers of release 0.3.0 omit it. */
  InstanceHealth?: Record<Status, number>
  /** Failed instances that protection keeps in use. */
  InstancesProtected?: number
  /** Set for a proxy or a gateway. */
  Kind?: string
  /** The service of a proxy, if all its instances have the same. */
  ProxyFor?: string
  ConnectedWithProxy?: boolean
  ConnectNative?: boolean
}

export interface Node {
  ID: string
  Node: string
  Address: string
  Meta: Record<string, string> | null
}

export interface Service {
  ID: string
  Service: string
  Weights: { Passing: number; Warning: number }
  Tags: string[] | null
  Address: string
  Port: number
  Ports?: { Name: string; Port: number; Default: boolean }[]
  Meta: Record<string, string> | null
  Kind?: string
  Proxy?: { DestinationServiceName?: string; Upstreams?: Upstream[] }
}

export interface Upstream {
  DestinationName: string
  DestinationType?: string
  DestinationPeer?: string
}

/** A row of `/v1/connect/intentions`. It has either `Action` or `Permissions`. */
export interface Intention {
  ID?: string
  SourceName: string
  SourcePeer?: string
  DestinationName: string
  Action?: 'allow' | 'deny'
  Permissions?: { Action: 'allow' | 'deny'; HTTP?: HttpMatch }[]
  Description?: string
  Meta?: Record<string, string>
  Precedence: number
}

export interface HttpMatch {
  PathExact?: string
  PathPrefix?: string
  PathRegex?: string
  CaseInsensitive?: boolean
  Methods?: string[]
  Header?: (ValueMatch & { Name: string })[]
  QueryParam?: (ValueMatch & { Name: string })[]
}

/** Without a comparison, the value only has to be present. */
export type ValueMatch = Partial<
  Record<'Exact' | 'Prefix' | 'Suffix' | 'Contains' | 'Regex', string | undefined> &
    Record<'Invert' | 'IgnoreCase', boolean | undefined>
>

/** In `/v1/discovery-chain/:name`. */
export interface Chain {
  Datacenter: string
  Protocol: string
  Default?: boolean
  StartNode: string
  Nodes: Record<
    string,
    {
      Routes?: {
        Definition: { Match?: { HTTP?: HttpMatch }; Destination?: RouteDestination }
        NextNode: string
      }[]
      Splits?: { Weight?: number; NextNode: string }[]
      Resolver?: {
        Target: string
        Failover?: { Targets: string[] }
        ConnectTimeout?: string
        RequestTimeout?: number | string
      }
    }
  >
  Targets: Record<
    string,
    {
      Service: string
      ServiceSubset?: string
      Datacenter: string
      Subset?: { Filter?: string; OnlyPassing?: boolean }
    }
  >
}

export interface RouteDestination {
  PrefixRewrite?: string
  RequestTimeout?: string
  IdleTimeout?: string
  NumRetries?: number
  RetryOnConnectFailure?: boolean
  RetryOn?: string[]
  RetryOnStatusCodes?: number[]
}

/** A row of `/v1/catalog/gateway-services/:name`. */
export interface GatewayService {
  Service: { Name: string }
  Port?: number
  Protocol?: string
  Hosts?: string[]
}

export interface Check {
  Node: string
  CheckID: string
  Name: string
  Status: Status
  Notes: string
  Output: string
  ServiceID: string
  ServiceName: string
  Type: string
  Interval: string
}

/** A row of `/v1/health/service/:name`. */
export interface Instance {
  Node: Node
  Service: Service
  Checks: Check[]
  Protected?: true
}

export type OverridePart = 'Maintenance' | 'Weights' | 'Tags' | 'Meta'

export interface Origin {
  AccessorID: string
  Description: string
  Reason: string
  SetAt: string
  ExpiresAt?: string
}

/** A row of `/v1/health/silences`. It has either `Service` or `Node`. */
export interface Silence extends Origin {
  Service: string
  Node: string
  ExpiresAt: string
}

/** A row of `/v1/operator/notifications`. */
export interface Watch {
  Name: string
  Format: string
  Receiver: string
  Queued: number
  LastDelivery: string | null
  Error: string
  Blocked: string
  Warnings: string[]
  LastSkipped: string
}

/** A row of `/v1/catalog/overrides`. */
export interface Override {
  Node: string
  ServiceID: string
  ServiceName: string
  Maintenance?: string
  Weights?: { Passing: number; Warning: number }
  Tags?: string[]
  Meta?: Record<string, string>
  Origins: Partial<Record<OverridePart, Origin>>
}

/** `/v1/catalog/node/:name` */
export interface NodeServices {
  Node: Node
  Services: Record<string, Service>
}

export interface KeyValue {
  Key: string
  /** Base64. */
  Value: string | null
  /** See `parts/exact-flags.js`. */
  Flags: string
  Session?: string
  Expire?: string
  ModifyIndex: number
}

/** A row of `/v1/kv/KEY?history`, newest first. */
export interface KeyVersion {
  ModifyIndex: number
  /** Null if unknown. */
  Time: string | null
  Deleted: boolean
  Flags: string
  /** Base64. */
  Value: string | null
  /** Set on the current version if a session holds the key. */
  LockedAt?: string
  /** The token that wrote it. Missing if there was none, or if the user may not see it. */
  Author?: Author
}

export interface Author {
  AccessorID: string
  Description: string
}

/** A row of `/v1/health/traffic-changes`. */
export interface TrafficChange {
  Index: number
  Time: string
  Kind: 'intention' | 'entry' | 'override' | 'restore'
  Action: 'created' | 'changed' | 'deleted' | 'expired'
  Name: string
  EntryKind: string
  Source: string
  Node: string
  ServiceID: string
  Fields: string[]
  From: string
  To: string
  Reason: string
  Author?: Author
}

/** A row of `/v1/internal/ui/key-changes`. */
export interface KeyEdit {
  Index: number
  Time: string
  Key: string
  Kind: 'created' | 'changed' | 'deleted'
  Author?: Author
}

/** A row of `/v1/internal/ui/folder`. */
export interface FolderEntry {
  Key: string
  Keys: number
  Bytes: number
  Locks: number
  Time?: string
}

/** A row of `/v1/internal/ui/leaders`. */
export interface Election {
  Index: number
  Time: string
  Node: string
}

/** A row of `/v1/health/history`. */
export interface HealthChange {
  ID: number
  Index: number
  Time: string
  Kind:
    | 'check'
    | 'node'
    | 'maintenance'
    | 'registration'
    | 'deregistration'
    | 'gone'
    | 'dismissal'
    | 'flapping'
    | 'steady'
  Node: string
  ServiceID: string
  ServiceName: string
  CheckName: string
  From: RecordedStatus
  To: RecordedStatus
  Status: RecordedStatus
  Cause?: Ending
  ExitCode?: number
  Output: string
  Inherited: boolean
}

/** A row of `/v1/health/timelines`. A service has no `Node`, and a node has no `ServiceID`. */
export interface Timeline {
  Node: string
  ServiceID: string
  ServiceName: string
  /** Empty for a service without instances. */
  Status: RecordedStatus
  Since: string
  SinceIsExact: boolean
  Strip: string
  Checks?: { CheckID: string; Status: RecordedStatus }[]
  State: State
  StateSince: string
  /** Only set for a service. */
  Instances?: Record<
    'Total' | 'Healthy' | 'Passing' | 'Warning' | 'Critical' | 'Starting' | 'Maintenance',
    number
  >
  /** How the last instance of a service ended. */
  Gone?: { Time: string; Node: string; ServiceID: string; Cause: Ending; ExitCode?: number; Output: string }
}

export type RecordedStatus = Status | 'starting' | 'maintenance' | ''

/** Why an instance left. Empty for an ordinary deregistration. */
export type Ending = 'crashed' | 'failing' | 'node-failed' | 'stopped' | ''

/** A row of `/v1/catalog/consumers/:name`, `key-consumers/:key` or `missing-services`. */
export interface Consumer {
  Node: string
  Address: string
  AccessorID: string
  Via: string
  Caller?: string
  LastSeen: string
  Watching: boolean
  Query?: string
  Prefix?: string
  Index?: number
  UpToDate?: boolean
  Service?: string
}

/** A row of `/v1/coordinate/nodes`. All times are in seconds. */
export interface Coordinate {
  Node: string
  Coord: { Vec: number[]; Height: number; Adjustment: number }
}

/** A row of `/v1/session/list`. */
export interface Session {
  ID: string
  Name: string
  Node: string
  TTL: string
  Behavior: 'release' | 'delete'
  CreateIndex: number
}

export interface Link {
  ID: string
  Name: string
}

/** A token, policy or role. Fields that only some of them have are optional. */
export interface AccessRecord {
  ModifyIndex?: number
  ID?: string
  AccessorID?: string
  SecretID?: string
  Name?: string
  Description?: string
  Rules?: string
  Policies?: Link[]
  Roles?: Link[]
  ServiceIdentities?: { ServiceName: string }[]
  NodeIdentities?: { NodeName: string }[]
  TemplatedPolicies?: { TemplateName: string; TemplateVariables?: { Name?: string } }[]
  Local?: boolean
  CreateTime?: string
  CreateIndex?: number
  ExpirationTime?: string
  Person?: string
  AuthMethod?: string
  Type?: string
  DisplayName?: string
  MaxTokenTTL?: string
  TokenLocality?: string
  Config?: Record<string, unknown>
  Selector?: string
  BindType?: string
  BindName?: string
  BindVars?: { name?: string }
}

/** A row of `/v1/internal/ui/oidc-auth-methods`. */
export interface LoginChoice {
  Name: string
  DisplayName: string
  Datacenter: string
}

/** `/v1/acl/token/self` */
export interface Token extends AccessRecord {
  AccessorID: string
}

/** A row of `/v1/acl/denials`. */
export interface Denial {
  AccessorID: string
  Resource: string
  Access: string
  Segment: string
  Count: number
}
