/** Assembles the parts that only client agents have, and defines the interface that both roles implement. */
import { mkdir } from 'node:fs/promises'
import type { ClientCache } from './features/cache/client.ts'
import type { Namespaces } from './ports/namespaces.ts'
import type { Existence } from './namespaces/agent/existence.ts'
import type { Cancellation } from './base/cancellation.ts'
import type { OpenScope, Scope } from './namespaces/scope.ts'
import { defaultNamespace } from './base/rules/namespace.ts'
import { controlIn } from './namespaces/access/control-in.ts'
import { Forwarder } from './agent/client/forwarder.ts'
import { shareReads } from './agent/client/sharing/share-reads.ts'
import type { Joiners } from './agent/membership/join-cluster.ts'
import type { Pools } from './agent/membership/pools.ts'
import type { Network } from './agent/network.ts'
import type { Resources } from './agent/telemetry/resources.ts'
import { elsewhere, type AccessControl, type RouteTable } from './api/index.ts'
import { invariant } from './base/invariant.ts'
import type { Shutdown } from './base/shutdown.ts'
import { clientLayers } from './boot-layers.ts'
import type { AgentConfig } from './config/config.ts'
import type { Limits } from './config/limits.ts'
import type { DirectoryLayer } from './dns/directory/directory.ts'
import type { AgentAccess } from './features/acl/on-agent.ts'
import type { FeatureOnAgent } from './features/feature.ts'
import type { OwnServer } from './ports/own-server.ts'
import type { RegistryReader } from './ports/registry.ts'
import type { ClassifiedHandler } from './ports/route.ts'
import type { Tools } from './ports/tools.ts'

export interface RoleParts {
  readonly config: AgentConfig
  readonly nodeId: string
  /** The current settings, some of which change when the configuration is reloaded. */
  readonly limits: () => Limits
  readonly tools: Tools
  readonly network: Network
  readonly resources: Resources
  readonly routes: RouteTable
  /** Undefined if ACLs are disabled. */
  readonly access: AgentAccess | undefined
  readonly openScope: OpenScope
  readonly onFatal: (error: Error) => void
}

/** What differs between a server and a client agent, in one namespace. Each optional member belongs to one of them. */
export interface NamespaceRole {
  /** Handles registry requests: a server from its state, a client agent by forwarding them to a server. */
  readonly handler: ClassifiedHandler
  /** Undefined if ACLs are disabled. */
  readonly control: AccessControl | undefined
  /** What the features of this role add to the agent. */
  readonly features: readonly FeatureOnAgent[]
  readonly registry?: RegistryReader
  readonly directoryLayer?: DirectoryLayer
}

export interface ViewParts {
  readonly scope: Scope
  /** The current configuration, with the namespace's folder as its data directory. */
  readonly config: AgentConfig
  readonly lifetime: Cancellation
  readonly existence: Existence
  readonly cacheShare: () => number
}

/** The role in `default`, with what exists only once. */
export interface Role extends NamespaceRole {
  readonly server?: OwnServer
  readonly namespaces?: Namespaces
  /** Handles registry requests for any namespace, without a cache. */
  readonly uncached: ClassifiedHandler
  inNamespace(view: ViewParts): Promise<NamespaceRole>
  /** Call when the gossip pools are open. */
  joinCluster?(pools: Pools, joiners: Joiners): void
}

/** How long a client agent uses one server, plus up to half as long again. */
const rebalanceMs = 120_000

export async function openClientRole(parts: RoleParts, shutdown: Shutdown): Promise<Role> {
  const { config, limits, routes, access } = parts
  const { clock, random, log, metrics } = parts.tools
  const { link, choice: servers, autoEncrypt } = parts.network
  invariant(servers, 'a client agent chooses its cluster')
  const rate = () => ({ perSecond: limits().rpcRate, burst: limits().rpcBurst })
  const { handle, health } = new Forwarder(
    { link, servers, clock, random, log, metrics, elsewhere: (each) => elsewhere(each, config.datacenter) },
    {
      holdMs: config.holdMs,
      rebalanceMs,
      rate,
      answerMs: config.limits.rpcClientMs,
      raftMultiplier: config.raftMultiplier,
      defaultWaitMs: config.queries.defaultWaitMs,
    },
  )
  parts.resources.conditions.add(() => [...health.conditions(), ...servers.conditions()])
  const sharing = (next: ClassifiedHandler) => shareReads(next, parts.tools, config.queries)
  if (autoEncrypt) parts.resources.conditions.add(() => autoEncrypt.conditions())
  const direct = routes.classified(handle)
  const ask = autoEncrypt?.beforeResolving(direct) ?? direct
  const resolver = await access?.onClient(ask)
  if (resolver) shutdown.push(resolver.stop)
  const { openCache } = await import('./features/cache/client.ts')
  const ports = { ask, tokens: access?.tokens, classify: routes.classify }
  const roleWith = (cache: ClientCache, forward: ClassifiedHandler, namespace: string): NamespaceRole => ({
    handler: clientLayers({ hasAccessControl: access !== undefined, cache: cache.layer, sharing }, forward),
    control: resolver && controlIn(resolver.control, namespace),
    features: [cache],
    directoryLayer: cache.directory,
  })
  const cache = await openCache({ config, tools: parts.tools, conditions: parts.resources.conditions }, ports)
  shutdown.push(() => cache.stop())
  return {
    ...roleWith(cache, handle, defaultNamespace),
    uncached: handle,
    async inNamespace({ scope, config: own, lifetime, existence, cacheShare: share }) {
      const { namespace } = scope
      // If this fails, the cache reports that it cannot be saved.
      if (own.dataDir) await mkdir(own.dataDir, { recursive: true, mode: 0o700 }).catch(() => {})
      const opened = await openCache(
        { ...scope, config: own },
        { ...ports, ask: existence.bind(namespace, ask), inside: { namespace, share, root: cache } },
      )
      scope.shutdown.push(() => opened.stop({ removesFile: lifetime.cancelled }))
      return roleWith(opened, existence.bind(namespace, handle), namespace)
    },
  }
}
