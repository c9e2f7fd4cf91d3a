/** Assembles what only client agents have, and says what both roles provide. */
import { Forwarder } from './agent/client/forwarder.ts'
import type { Pools } from './agent/membership/pools.ts'
import type { Network } from './agent/network.ts'
import { collectStartGarbage } from './agent/start-garbage.ts'
import type { Resources } from './agent/telemetry/resources.ts'
import { elsewhere, type AccessControl, type RouteTable } from './api/index.ts'
import type { Shutdown } from './base/shutdown.ts'
import { clientLayers } from './boot-layers.ts'
import type { AgentConfig } from './config/config.ts'
import type { Limits } from './config/limits.ts'
import type { AgentAccess } from './features/feature.ts'
import type { OwnServer } from './ports/own-server.ts'
import type { RegistryReader } from './ports/registry.ts'
import type { ClassifiedHandler, Layer } from './ports/route.ts'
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
  /** Undefined if access control is disabled. */
  readonly access: AgentAccess | undefined
  /** The layers of features, which only client agents use. */
  readonly beforeForwarder: readonly Layer[]
  readonly onFatal: (error: Error) => void
}

/** What differs between a server and a client agent. Only servers have the optional members. */
export interface Role {
  /** Answers requests for the registry: a server from its state, a client agent by asking a server. */
  readonly handler: ClassifiedHandler
  /** Undefined if access control is disabled. */
  readonly control: AccessControl | undefined
  readonly server?: OwnServer
  readonly registry?: RegistryReader
  /** Call when the gossip pools are open. */
  joinCluster?(pools: Pools): void
}

/** How long a client agent uses one server, plus up to half as long again. */
const rebalanceMs = 120_000

export async function openClientRole(parts: RoleParts, shutdown: Shutdown): Promise<Role> {
  const { config, limits, routes, access, beforeForwarder } = parts
  const { clock, random, log, metrics } = parts.tools
  const { link, servers, autoEncrypt } = parts.network
  const rate = () => ({ perSecond: limits().rpcRate, burst: limits().rpcBurst })
  const { handle } = new Forwarder(
    { link, servers, clock, random, log, metrics, elsewhere: (each) => elsewhere(each, config.datacenter) },
    { holdMs: config.holdMs, rebalanceMs, rate, answerMs: config.limits.rpcClientMs },
  )
  shutdown.push(collectStartGarbage(clock))
  const handler = clientLayers({ hasAccessControl: access !== undefined, beforeForwarder }, handle)
  if (!access) return { handler, control: undefined }
  const ask = routes.classified(handle)
  const { control, stop } = await access.onClient(autoEncrypt?.beforeResolving(ask) ?? ask)
  shutdown.push(stop)
  return { handler, control }
}
