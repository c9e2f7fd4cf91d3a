/** The answer of `/v1/internal/ui/graph`. */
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
  /** Empty, or that of a gateway. */
  readonly Kind: string
  /** Only if it is another one. Then nothing is known about its instances. */
  readonly Datacenter?: string
  /** Missing if its instances are elsewhere or hidden. */
  readonly State?: State
  readonly Instances?: Health
  /** Its sidecars, if it has some. */
  readonly Proxies?: Health
}

/** `absent`: it has no instances, and did not lose them by a failure. */
export type State = ServiceState | 'absent'

/** Instances by their worst check. Those in maintenance count only as that. */
export interface Health {
  readonly passing: number
  readonly warning: number
  readonly critical: number
  readonly starting: number
  readonly maintenance: number
  /** The name and the first line of the output of the worst check that fails. */
  readonly Reason?: string
}

/** Readers that cannot be attributed to one service. */
export interface HostsVertex {
  readonly ID: string
  readonly Kind: 'hosts'
  readonly Count: number
  /** The first few nodes, or addresses where no node is known. */
  readonly Hosts: readonly string[]
  /** The first few services there that may be the reader. */
  readonly Candidates: readonly string[]
}

/**
 * How a call is known. `upstream`, `failover` and `gateway` are configured. `xds` and `token` are readers that name their service.
 * `address` and `host` are inferred from where a reader is. `intention` only says that it is allowed.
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
  /** The names that the caller asks for, where routing or a prepared query leads them here. */
  readonly Through?: readonly string[]
  /** Only for calls that pass the mesh. */
  readonly Verdict?: Verdict
}

/** One reason to believe in an edge. */
export interface Call {
  readonly from: string
  readonly to: string
  readonly evidence: Evidence
  /** Of `to`, if it is another one. */
  readonly datacenter?: string | undefined
  readonly through?: string | undefined
  /** Intentions decide about it. */
  readonly isGuarded?: boolean
}
