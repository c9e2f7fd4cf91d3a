/** Phase 3: what differs between a server and a client agent. `server-role.ts` and `client-role.ts` implement it. */
import type { Joiners } from '../agent/membership/join-cluster.ts'
import type { Pools } from '../agent/membership/pools.ts'
import type { AccessControl } from '../api/index.ts'
import type { Cancellation } from '../base/cancellation.ts'
import type { AgentConfig } from '../config/config.ts'
import type { DirectoryLayer } from '../dns/directory/directory.ts'
import type { FeatureOnAgent } from '../features/feature.ts'
import type { NamespaceProbe } from '../namespaces/agent/probe.ts'
import type { Scope } from '../namespaces/scope.ts'
import type { Namespaces } from '../ports/namespaces.ts'
import type { OwnServer } from '../ports/own-server.ts'
import type { RegistryReader } from '../ports/registry.ts'
import type { ClassifiedHandler } from '../ports/route.ts'
import type { Basics } from './basics.ts'
import type { AgentFeatures } from './features.ts'

export interface RoleParts {
  readonly basics: Basics
  readonly features: AgentFeatures
}

/** The role in one namespace. */
export interface NamespaceRole {
  /** Handles registry requests: a server from its state, a client agent from its cache or through a server. */
  readonly handler: ClassifiedHandler
  /** Undefined if ACLs are disabled. */
  readonly control: AccessControl | undefined
  /** What the features of this role add to the agent. */
  readonly features: readonly FeatureOnAgent[]
  /** Only on a server that has the namespace. */
  readonly registry?: RegistryReader
  /** Only on a client agent: its cache, for DNS. */
  readonly directoryLayer?: DirectoryLayer
}

/** The role in `default`, with what exists only once. The optional members belong to servers. */
export interface Role extends NamespaceRole {
  /** Handles registry requests for any namespace, without a cache. */
  readonly uncached: ClassifiedHandler
  inNamespace(view: ViewParts): Promise<NamespaceRole>
  readonly server?: OwnServer
  readonly namespaces?: Namespaces
  /** Starts the tasks that need gossip. */
  startTasks?(pools: Pools, joiners: Joiners): void
}

interface ViewParts {
  readonly scope: Scope
  /** The current configuration, with the namespace's folder as its data directory. */
  readonly config: AgentConfig
  /** Cancelled when the namespace is deleted. */
  readonly lifetime: Cancellation
  readonly probe: NamespaceProbe
  readonly cacheShare: () => number
}
