/** The records of the registry. `src/records` declares those that Consul has too. */
import type { Coordinate } from '../domain/coordinate.ts'
import type { CheckRecord, CheckStatus } from '../records/check.ts'
import type { NodeRecord } from '../records/node.ts'
import type { ServiceRecord } from '../records/service.ts'

export type { AutopilotData, AutopilotRecord } from '../records/autopilot.ts'
export type { CheckData, CheckRecord, CheckStatus } from '../records/check.ts'
export type { KvRecord } from '../records/key.ts'
export type { NodeData, NodeRecord } from '../records/node.ts'
export type { Stamped } from '../records/record.ts'
export type { ServiceAddress, ServiceData, ServiceRecord } from '../records/service.ts'
export type { SessionData, SessionRecord } from '../records/session.ts'

export type Labels = Readonly<Record<string, string>>

/** An instance of a service with everything that determines its health. */
export interface ServiceInstance {
  readonly node: NodeRecord
  readonly service: ServiceRecord
  /** The checks of the node, then those of the service. */
  readonly checks: readonly CheckRecord[]
  /** Set while the instance stays in use although it is failing: the worst status that its checks show, unless the reader overrides it. */
  readonly protectedAs?: CheckStatus
  /** Set if the instance is imported. The catalog never has such instances. */
  readonly peer?: PeerOrigin
}

/** A row of the lists of checks. */
export interface ListedCheck extends CheckRecord {
  /** Set if the check is imported. */
  readonly peer?: PeerOrigin
}

/** Where an imported record comes from. */
export interface PeerOrigin {
  /** Our name for the peer. */
  readonly name: string
  /** The exporter's. */
  readonly datacenter: string
}

/** Network coordinate of a node. */
export interface NodeCoordinate {
  readonly node: string
  readonly coordinate: Coordinate
}

/** A key that cannot be locked yet, because the session that held it has ended. */
export interface LockDelay {
  readonly key: string
  readonly delayMs: number
  /** Log index at which the session ended. Together with the key, it identifies this delay. */
  readonly since: number
}
