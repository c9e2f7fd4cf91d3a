/** The response of `/v1/internal/ui/graph`. */
import type { ServiceState } from '../../history/states.ts'

export interface Graph {
  readonly Vertices: readonly Vertex[]
  readonly Edges: readonly Edge[]
  /** Edges were left out, because there are too many. */
  readonly Truncated: boolean
}

export type Vertex = ServiceVertex | HostsVertex

export interface ServiceVertex {
  readonly ID: string
  readonly Name: string
  /** The gateway's kind, or empty for an ordinary service. */
  readonly Kind: string
  /** Only set for another datacenter, in which case nothing is known about the instances. */
  readonly Datacenter?: string
  /** Absent if the service's instances are in another datacenter or hidden. */
  readonly State?: State
  readonly Instances?: Health
  /** The health of its sidecars, if it has any. */
  readonly Proxies?: Health
  /** The caller may not see all of these, so `State` may be too good. */
  readonly Hidden?: 'instances' | 'proxies'
  /** The metadata that most of its instances share. Only in the whole graph. */
  readonly Meta?: Readonly<Record<string, string>>
}

/** `absent`: the service has no instances, and did not lose them through a failure. */
export type State = ServiceState | 'absent'

/** Instance counts by worst check status. Instances in maintenance are counted only as such. */
export interface Health {
  readonly passing: number
  readonly warning: number
  readonly critical: number
  readonly starting: number
  readonly maintenance: number
  /** The name and first output line of the worst failing check. */
  readonly Reason?: string
}

/** Readers that cannot be attributed to one service. */
export interface HostsVertex {
  readonly ID: string
  readonly Kind: 'hosts'
  readonly Count: number
  /** The first few nodes, or addresses where no node is known. */
  readonly Hosts: readonly string[]
  /** The first few services on those hosts that may be the reader. */
  readonly Candidates: readonly string[]
}

/**
 * The source of an edge. `upstream`, `failover` and `gateway` are configured. `xds` and `token` are readers that identify
 * their service. `address` and `host` are inferred from a reader's location. `intention` only means that the call is allowed.
 */
export type Evidence =
  | 'upstream'
  | 'failover'
  | 'gateway'
  | 'xds'
  | 'token'
  | 'address'
  | 'host'
  | 'intention'

export type Verdict = 'allow' | 'deny' | 'by-request' | 'unknown'

export interface Edge {
  readonly From: string
  readonly To: string
  readonly Evidence: readonly Evidence[]
  /** The names that the caller requests, if routing or a prepared query redirects them to this service. */
  readonly Through?: readonly string[]
  /** Only set for calls that go through the mesh. */
  readonly Verdict?: Verdict
  /** The intention that denies the call. Absent if the default policy does. */
  readonly Intention?: { readonly Source: string; readonly Destination: string }
  /** It is configured, but the caller may work without it. */
  readonly Optional?: true
}

export type Decision = Pick<Edge, 'Verdict' | 'Intention'>

/** One piece of evidence for an edge. */
export interface Call {
  readonly from: string
  readonly to: string
  readonly evidence: Evidence
  /** The datacenter of `to`, if it is not the local one. */
  readonly datacenter?: string | undefined
  readonly through?: string | undefined
  /** Whether intentions apply to this call. */
  readonly isGuarded?: boolean
  /** Only for configured calls. `unused`: nothing shows that it gets traffic. `replaceable`: it has a failover. */
  readonly need?: 'needed' | 'replaceable' | 'unused'
}
