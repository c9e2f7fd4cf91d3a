/** Peerings: links that share chosen services with another cluster or namespace. */
import type { MeshRecord } from './cluster.ts'

export interface Peering extends MeshRecord {
  readonly ID: string
  /** Our name for the peer. */
  readonly Name: string
  readonly Meta?: Readonly<Record<string, string>>
  readonly State: 'PENDING' | 'ESTABLISHING' | 'ACTIVE' | 'FAILING' | 'TERMINATED' | 'DELETING'
  /** Not in Consul. */
  readonly StateSince?: string
  /** Only on the side that dials: the `ID` of the other side. */
  readonly PeerID?: string
  readonly PeerCAPems?: readonly string[]
  readonly PeerServerName?: string
  readonly PeerServerAddresses?: readonly string[]
  /** The plain names that this peer answers. Not in Consul. */
  readonly SharedNames?: readonly string[]
  /** Those of `SharedNames` that also appear in the lists of services and checks. Not in Consul. */
  readonly ListedNames?: readonly string[]
  /** What this peering exports by its own list: service names, or `*`. Not in Consul. */
  readonly Exports?: readonly string[]
  readonly StreamStatus: PeeringStreamStatus
  readonly Remote: { readonly Partition: string; readonly Datacenter: string }
  readonly CreateIndex: number
  readonly ModifyIndex: number
}

export interface PeeringStreamStatus {
  readonly ImportedServices: readonly string[] | null
  /** What the peer gets, or will get once there is a link. */
  readonly ExportedServices: readonly string[] | null
  readonly LastHeartbeat: string | null
  readonly LastReceive: string | null
  readonly LastSend: string | null
  /** Why the link fails, and the remedy. Not in Consul. */
  readonly LastError?: string
  /** Why instances of the peer are missing here, by service in lower case. Not in Consul. */
  readonly ImportProblems?: Readonly<Record<string, string>>
}

/** A list that is left out stays as it is. */
export type PeeringLists = Pick<Peering, 'SharedNames' | 'ListedNames' | 'Exports'>

export interface PeeringTokenRequest extends MeshRecord {
  readonly PeerName: string
  readonly Meta?: Readonly<Record<string, string>>
  /** As `host:port`, if the peer cannot reach the servers at their own addresses. */
  readonly ServerExternalAddresses?: readonly string[]
}

export interface EstablishPeeringRequest extends MeshRecord {
  readonly PeerName: string
  readonly PeeringToken: string
  readonly Meta?: Readonly<Record<string, string>>
}

export interface ExportedService extends MeshRecord {
  readonly Service: string
  readonly Consumers: { readonly Peers?: readonly string[] }
}

export interface ImportedService extends MeshRecord {
  readonly Service: string
  readonly SourcePeer: string
}
