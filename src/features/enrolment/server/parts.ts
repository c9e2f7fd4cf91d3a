import type { Network } from '../../../agent/network.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { AgentConfig } from '../../../config/config.ts'
import type { GossipPool } from '../../../gossip/index.ts'
import type { OtherNamespaces } from '../../../ports/namespaces.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { Ledger } from './ledger.ts'
import type { ServerKeys } from './server-keys.ts'

/** What the files of this directory share, once gossip is open. */
export interface Parts {
  readonly config: AgentConfig
  readonly nodeId: string
  readonly registry: Registry
  readonly namespaces: OtherNamespaces
  readonly ledger: Ledger
  readonly keys: ServerKeys
  readonly network: Pick<Network, 'servers' | 'datacenters'>
  readonly pool: GossipPool
  readonly clock: Clock
  readonly log: Logger
}
