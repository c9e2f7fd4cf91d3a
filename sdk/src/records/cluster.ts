/** Agents and servers, with the fields of the HTTP API. */

export interface Member {
  readonly Name: string
  readonly Addr: string
  readonly Port: number
  readonly Tags: Readonly<Record<string, string>>
  /** 1: alive, 2: leaving, 3: left, 4: failed */
  readonly Status: number
  readonly [field: string]: unknown
}

export interface AgentSelf {
  readonly Config: {
    readonly Datacenter: string
    readonly PrimaryDatacenter?: string
    readonly NodeName: string
    readonly NodeID: string
    readonly Server: boolean
    readonly Version: string
    readonly Revision: string
  }
  readonly Member: Member
  readonly Meta: Readonly<Record<string, string>> | null
  readonly DebugConfig?: Readonly<Record<string, unknown>>
  readonly Stats?: Readonly<Record<string, Readonly<Record<string, string>>>>
  readonly [field: string]: unknown
}

export interface AgentVersion {
  readonly HumanVersion: string
  readonly [field: string]: unknown
}

export interface AgentMetrics {
  readonly Timestamp: string
  readonly Gauges: readonly Metric[]
  readonly Counters: readonly Metric[]
  readonly Samples: readonly Metric[]
  readonly [field: string]: unknown
}

export interface Metric {
  readonly Name: string
  readonly Labels: Readonly<Record<string, string>> | null
  readonly [field: string]: unknown
}

export interface RaftConfiguration {
  readonly Index: number
  readonly Servers: readonly {
    readonly ID: string
    readonly Node: string
    readonly Address: string
    readonly Leader: boolean
    readonly Voter: boolean
    readonly ProtocolVersion: string
  }[]
}

export interface AutopilotConfiguration {
  readonly CleanupDeadServers?: boolean
  readonly LastContactThreshold?: string
  readonly MaxTrailingLogs?: number
  readonly MinQuorum?: number
  readonly ServerStabilizationTime?: string
  readonly [field: string]: unknown
}

export interface AutopilotHealth {
  readonly Healthy: boolean
  readonly FailureTolerance: number
  readonly Servers: readonly Readonly<Record<string, unknown>>[]
}

export interface AutopilotState extends Omit<AutopilotHealth, 'Servers'> {
  readonly Leader: string
  readonly Voters: readonly string[]
  readonly Servers: Readonly<Record<string, Readonly<Record<string, unknown>>>>
  readonly [field: string]: unknown
}

export interface KeyringState {
  readonly WAN: boolean
  readonly Datacenter: string
  readonly Segment: string
  /** How many agents have each key. */
  readonly Keys: Readonly<Record<string, number>>
  readonly PrimaryKeys?: Readonly<Record<string, number>>
  readonly NumNodes: number
  readonly Messages?: Readonly<Record<string, string>>
}

export interface CertificateRoots {
  readonly ActiveRootID: string
  readonly TrustDomain: string
  readonly Roots:
    | readonly {
        readonly ID: string
        readonly RootCert: string
        readonly Active: boolean
        readonly [field: string]: unknown
      }[]
    | null
}

/** A record of the service mesh, with any fields. */
export interface MeshRecord {
  readonly [field: string]: unknown
}

export interface Adoption {
  readonly Cluster: string
  readonly SetAt: string
  readonly ExpiresAt: string
  readonly CreateIndex: number
  readonly ModifyIndex: number
}

export interface NotificationStatus {
  readonly Name: string
  readonly Format: string
  /** The origin of the URL, or the program. */
  readonly Receiver: string
  /** The number of announced failures that have not recovered yet. */
  readonly Announced: number
  /** Messages that the receiver has not accepted yet. */
  readonly Queued: number
  /** Null until this leader has delivered a message. */
  readonly LastDelivery: string | null
  readonly FailedAttempts: number
  /** Why the last attempt failed; empty if it succeeded. */
  readonly Error: string
  /** Why the watch is holding back notifications; empty if it is not. */
  readonly Blocked: string
  readonly Filter: string
  /** Why the watch may miss failures. */
  readonly Warnings: readonly string[]
  /** How many rejected messages this leader has skipped, and the last of them. */
  readonly Skipped: number
  readonly LastSkipped: string
}

export interface NotificationTrial extends Pick<NotificationStatus, 'Name' | 'Receiver'> {
  readonly Accepted: boolean
  /** The receiver's response, or the reason why it was unreachable. */
  readonly Answer: string
}

export type NewSilence = (
  | { readonly Service: string }
  | { readonly Node: string }
  | { readonly Peer: string }
) & {
  readonly Reason: string
  /** A duration such as `2h`, up to `720h`. */
  readonly TTL: string
}

export interface Silence {
  /** Only one of the three names is set. */
  readonly Service: string
  readonly Node: string
  readonly Peer?: string
  /** It was set for the node's whole host in `default`, and can be removed only there. */
  readonly IsOfHost?: boolean
  readonly Reason: string
  readonly SetAt: string
  readonly ExpiresAt: string
  /** The token that set it. Its description needs `acl:read`. */
  readonly AccessorID: string
  readonly Description: string
  readonly CreateIndex: number
  readonly ModifyIndex: number
}
