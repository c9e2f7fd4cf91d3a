/** The server part of an agent: its Raft node and the registry that it serves. See DESIGN.md for its two phases. */
import { Server as GrpcServer } from '@grpc/grpc-js'
import { Stores } from '../state/namespaces/stores.ts'
import { Shutdown } from '../base/shutdown.ts'
import type { Stop } from '../base/stop.ts'
import type { Logger } from '../base/logger.ts'
import type { Joiners } from '../agent/membership/join-cluster.ts'
import type { Pools } from '../agent/membership/pools.ts'
import type { Network } from '../agent/network.ts'
import { countedRequests, measureState } from '../agent/telemetry/registry.ts'
import type { Resources } from '../agent/telemetry/resources.ts'
import type { AgentConfig } from '../config/config.ts'
import type { Limits } from '../config/limits.ts'
import type { Methods } from '../consul-rpc/index.ts'
import type { OwnServer, SnapshotFileReader } from '../ports/own-server.ts'
import type { Registry } from '../ports/registry.ts'
import type { ApiRequest } from '../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest, Layer } from '../ports/route.ts'
import type { Tools } from '../ports/tools.ts'
import { agentMessages, serverOptions } from '../rpc/incoming/server-options.ts'
import { StateStore, type Table } from '../state/index.ts'
import { BootstrapSnapshot } from './bootstrap-snapshot/bootstrap-snapshot.ts'
import type { CertificateApi } from './consul-certificates.ts'
import { ownServer } from './own-server.ts'
import { openServerPort } from './port.ts'
import { RefusedResults } from './refused-results.ts'
import { openGroup, type RaftGroup } from './group.ts'
import { ServerRegistry, type RegistryParts } from './registry.ts'
import { createLayers, openRouter, type ServerLayers } from './requests.ts'
import { startTasks, type ServerTasks, type SharedTaskParts } from './tasks.ts'
import { catchUpConditions } from './until-caught-up.ts'
import { Receipts } from './receipts/receipts.ts'

export interface ServerParts<Api extends ServerApi> {
  readonly config: AgentConfig
  readonly nodeId: string
  /** The current settings. */
  readonly limits: () => Limits
  readonly tools: Tools
  readonly network: Network
  readonly resources: Resources
  readonly methods: Methods
  /** The tables of all features. */
  readonly tables: readonly Table[]
  readonly readSnapshot: SnapshotFileReader
  readonly classify: (request: ApiRequest) => ClassifiedRequest
  /** The other datacenter that a request is for; undefined for our own. */
  readonly elsewhere: (request: ClassifiedRequest) => string | undefined
  /** Stacks a server's request layers, in order, around its API. */
  readonly stackLayers: (layers: ServerLayers, api: ClassifiedHandler) => ClassifiedHandler
  /** Called before the first request arrives. `registryParts` can build the registries of other namespaces. */
  readonly openApi: (root: ServerRegistry, registryParts: RegistryParts, shutdown: Shutdown) => Promise<Api>
  readonly onFatal: (error: Error) => void
}

/** What is built on the registry. */
export interface ServerApi {
  /** Serves requests from this server's own state. */
  readonly handler: ClassifiedHandler
  readonly certificates: CertificateApi
  readonly tasks: readonly ServerTasks[]
  /** The layer that requests from other agents pass through first. */
  readonly fromAgents: Layer
  /** Starts the tasks of the namespaces other than `default`. */
  readonly namespaces: { start(shared: SharedTaskParts): Stop }
}

export interface OpenServer<Api extends ServerApi> {
  readonly self: OwnServer
  readonly registry: Registry
  readonly api: Api
  /** Handles any request for the registry: here, at the leader, or in another datacenter. */
  readonly handler: ClassifiedHandler
  /** The second phase: starts everything that needs gossip. */
  joinCluster(pools: Pools, joiners: Joiners): void
  stop(): Promise<void>
}

/** The first phase. It needs no other agent, and ends when the state is as current as the local log. */
export async function openServer<Api extends ServerApi>(parts: ServerParts<Api>): Promise<OpenServer<Api>> {
  const shutdown = new Shutdown()
  try {
    return await open(parts, shutdown)
  } catch (error) {
    await shutdown.run()
    throw error
  }
}

async function open<Api extends ServerApi>(
  parts: ServerParts<Api>,
  shutdown: Shutdown,
): Promise<OpenServer<Api>> {
  const { config, network, resources, classify, elsewhere } = parts
  const { clock, random, metrics } = parts.tools
  const log = parts.tools.log.child({ area: 'server' })
  const tools = { clock, random, log, metrics }
  const grpc = new GrpcServer(serverOptions(agentMessages))
  const state = new StateStore(parts.tables)
  const stores = new Stores(state)
  const receipts = new Receipts(config.receiptsMax)
  const group = await openGroup({ ...parts, grpc, state, stores, receipts }, shutdown)
  const { raft } = group
  const snapshot = bootstrapSnapshot(parts, { state, log })
  /** Whether this server may answer from its own state. */
  const isCaughtUp = (): boolean => raft.isCaughtUp() && !snapshot.isAwaited()
  const router = openRouter({ config, resources, tools, network, elsewhere, state, isCaughtUp }, shutdown)
  const gossip = Promise.withResolvers<Pools>()
  const pools = gossip.promise
  const registryParts = { ...parts, tools, group, state, stores, router, pools, isCaughtUp }
  const registry = new ServerRegistry(registryParts, config)
  const { quota, sessions } = registry
  shutdown.push(() => registry.stop())
  measureState(metrics, state, sessions)
  addConditions(resources.conditions, group, registry)

  const api = await parts.openApi(registry, registryParts, shutdown)
  const layers = createLayers({ ...parts, ...group, tools, router, snapshot, state, receipts, isCaughtUp })
  const handler = parts.stackLayers(layers, api.handler)
  const fromAgents = api.fromAgents(handler)
  const answer = countedRequests((request) => fromAgents(classify(request)), metrics)
  const refused = new RefusedResults(registry, tools.clock)
  const answerConsul = refused.noting(answer, (request) => classify(request).route.takesResults === true)
  const portParts = { ...parts, tools, grpc, raft, registry, answer, answerConsul, pools }
  await openServerPort({ ...portParts, certificates: api.certificates }, shutdown)
  // Applies all committed entries before the first request, and before the cluster ID is needed. They are all in
  // the local log, so this needs no other server and takes time in proportion to the log.
  await raft.waitApplied(raft.status().commit, Number.POSITIVE_INFINITY).catch((error: unknown) => {
    // The agent forwards reads until it starts again.
    if (!raft.conditions().some(({ code }) => code === 'diverged')) throw error
  })

  const self = ownServer({ ...network, ...group, state, quota, clock, log })
  return {
    self,
    registry,
    api,
    handler,
    joinCluster(opened, joiners) {
      gossip.resolve(opened)
      const ask = (request: ApiRequest) => handler(classify(request))
      const taskParts = { config, tools, network, group, registry, snapshot, pools: opened, ask, refused }
      const { conditions } = resources
      shutdown.push(startTasks({ ...taskParts, joiners, conditions, namespaces: api.namespaces }, api.tasks))
    },
    async stop() {
      // Saves writers from waiting for an election.
      await self.resign()
      await shutdown.run()
    },
  }
}

function addConditions(
  sink: Resources['conditions'],
  { raft, agreement, clocks, autopilot }: RaftGroup,
  { quota, age }: ServerRegistry,
): void {
  const catchingUp = () => (agreement.yields ? [] : catchUpConditions(raft))
  sink.add(() => [...raft.conditions(), ...catchingUp(), ...quota.conditions()], { logsItself: true })
  sink.add(() => [...agreement.conditions(), ...clocks.conditions(), ...autopilot.conditions()])
  sink.add(() => (raft.isCaughtUp() ? age.conditions() : []))
}

function bootstrapSnapshot(
  { config, network, resources, tools, readSnapshot: read }: Omit<ServerParts<ServerApi>, 'openApi'>,
  own: { readonly state: StateStore; readonly log: Logger },
): BootstrapSnapshot {
  const { bootstrapSnapshot: paths, acl, isSecured } = config
  const settings = { paths, hasAccessControl: acl.enabled, isSecured }
  const snapshot = new BootstrapSnapshot({
    ...own,
    ...settings,
    read,
    servers: network.servers,
    clock: tools.clock,
  })
  resources.conditions.add(() => snapshot.conditions(), { logsItself: true })
  return snapshot
}
