/** The responses that only the mesh and the graph use. */

/** A row of `/v1/config/`. */
export interface Entry {
  Kind: string
  Name: string
  ModifyIndex: number
  [field: string]: unknown
}

export interface SplitterEntry extends Entry {
  Splits: { Weight: number; Service?: string; ServiceSubset?: string }[]
}

/** `/v1/agent/connect/explain` */
export interface Explanation {
  Verdict: 'yes' | 'partly' | 'no' | 'unknown'
  Findings: { Topic: string; Status: string; Message: string; Remedy: string }[]
}

/** `/v1/internal/ui/graph`. src/features/consumers/graph/answer.ts explains the fields. */
export interface Graph {
  Vertices: Vertex[]
  Edges: Edge[]
  Truncated: boolean
}

export type State =
  | 'passing'
  | 'starting'
  | 'degraded'
  | 'down'
  | 'gone'
  | 'flapping'
  | 'maintenance'
  | 'absent'

/** The kinds `more` and `group` exist only in the page, and stand for their `Members`. */
export interface Vertex {
  ID: string
  Kind: string
  Name?: string
  Datacenter?: string
  State?: State
  Instances?: Health
  Proxies?: Health
  Count?: number
  Hosts?: string[]
  Candidates?: string[]
  Members?: readonly string[]
  Group?: { key: string; label: string }
  /** Only for `more`: it represents all callers, so none is drawn beside it. */
  IsAll?: boolean
}

export interface Health {
  passing: number
  warning: number
  critical: number
  starting: number
  maintenance: number
  Reason?: string
}

export type Evidence =
  | 'upstream'
  | 'failover'
  | 'gateway'
  | 'xds'
  | 'token'
  | 'address'
  | 'host'
  | 'intention'

export interface Edge {
  From: string
  To: string
  Evidence: Evidence[]
  Through?: string[]
  Verdict?: 'allow' | 'deny' | 'by-request' | 'unknown'
  /** Only in the page: the worst of the calls that this line stands for. */
  For?: Edge
}
