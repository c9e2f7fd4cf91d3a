/** The server part of an agent: its Raft node and the registry that it serves. */
import { X509Certificate } from 'node:crypto'
import { Server as GrpcServer } from '@grpc/grpc-js'
import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import type { Metrics } from '../base/metrics.ts'
import type { Random } from '../base/random.ts'
import type { Methods } from '../consul-rpc/index.ts'
import type { RaftServer } from '../raft/index.ts'
import { streamOptions } from '../rpc/outgoing-stream.ts'
import { metadataTopic, StateStore } from '../state/index.ts'
import type { AgentConfig } from '../config/config.ts'
import type { DatacenterDirectory } from '../agent/membership/datacenter-directory.ts'
import type { Limits } from '../config/limits.ts'
import { replicatorOf, type Replicator } from '../features/acl/replication.ts'
import { AgentLink, LinkService } from '../agent/link/index.ts'
import type { AgentTokens } from '../ports/agent-tokens.ts'
import type { Registry } from '../ports/registry.ts'
import type { ApiHandler, ApiRequest } from '../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../ports/route.ts'
import type { Pools } from '../agent/membership/pools.ts'
import type { ServerDirectory } from '../agent/membership/server-directory.ts'
import { clusterTag, foundedTag } from '../agent/membership/tags.ts'
import type { Credentials } from '../rpc/credentials.ts'
import { openAgentPort, type AgentPortParts } from '../rpc/agent-port.ts'
import { ConsulAgents } from './consul-agents.ts'
import { exactly, serveSubscriptions } from './consul-requests.ts'
import { Autopilot } from './raft-group/autopilot.ts'
import { bootstrapWhenComplete } from './raft-group/bootstrap.ts'
import { DatacenterRouter } from './datacenter-router.ts'
import { refuseLoss, refuseWeakening, removedFrom, resign, warnOfRemoval } from './raft-group/departure.ts'
import { warnOfForeign } from './raft-group/foreign-servers.ts'
import { FormatLevels } from './raft-group/format-levels.ts'
import { joinRaft } from './raft-group/join-raft.ts'
import { serverHandler } from './handler.ts'
import { keepAccess } from '../features/acl/access-keeper.ts'
import { LeaderDuties, type LeaderParts } from './leader/leader.ts'
import { gatherNeighbours } from './neighbours.ts'
import { measureGroup, measureRaft } from './raft-group/raft-metrics.ts'
import type { StateQuota } from './quota/state-quota.ts'
import { Reachability } from './reachability.ts'
import { warnOfLeaderLoss } from './raft-group/leader-loss.ts'
import { ServerRegistry } from './registry.ts'
import { withinRates } from './request-rates.ts'
import { catchUpConditions, untilCaughtUp } from './until-caught-up.ts'
import { SessionKeeper } from './leader/session-keeper.ts'
import { Timeline } from './raft-group/timeline.ts'
import type { Conditions } from '../agent/telemetry/conditions.ts'
import type { DiskWatch } from '../agent/telemetry/disk-watch.ts'
import { countedRequests, measureState } from '../agent/telemetry/registry.ts'

/** How long a stopping server may take to answer pending writes of other agents. */
const drainMsMax = 2_000

export interface ServerParts {
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly metrics: Metrics
  readonly link: AgentLink
  readonly credentials: Credentials
  readonly servers: ServerDirectory
  readonly datacenters: DatacenterDirectory
  /** The current settings. */
  readonly limits: () => Limits
  /** Undefined without a data directory. */
  readonly disk: DiskWatch | undefined
  readonly conditions: Conditions
  readonly onFatal: (error: Error) => void
  readonly registryApi: (registry: Registry, replicator: Replicator | undefined) => ClassifiedHandler
  readonly tokens: AgentTokens
  readonly methods: Methods
  /** Answers clients that have no certificate yet. `provesKey`: they must prove that they have the gossip key. */
  readonly certificateApi: (registry: Registry, rules: { readonly provesKey: boolean }) => ApiHandler
  readonly classify: (request: ApiRequest) => ClassifiedRequest
  /** The other datacenter that a request is for; undefined for our own. */
  readonly elsewhere: (request: ClassifiedRequest) => string | undefined
}

export interface ServerSettings {
  readonly config: AgentConfig
  readonly nodeId: string
  readonly holdMs: number
}

export interface RunningServer {
  readonly raft: RaftServer
  readonly registry: Registry
  readonly quota: Pick<StateQuota, 'report'>
  readonly handler: ClassifiedHandler
  /** ID of the cluster whose data this server stores; undefined for a new one. */
  clusterId(): string | undefined
  /** Starts what needs the other servers: bootstrapping and the leader's duties. */
  meet(pools: Pools): void
  /** Throws `agent.cannot-leave` if the cluster could not continue without this server. */
  refuseLoss(): void
  /** Throws `agent.needed` if the other servers would not tolerate a failure without this one. */
  refuseWeakening(): void
  /** Call before this agent leaves the pool: transfers leadership to another server, if there is one. */
  resign(): Promise<void>
  /** Call after it left: resolves when the group no longer includes this server, or after `limitMs`. */
  removed(limitMs: number): Promise<void>
  stop(): Promise<void>
}

export async function startServer(parts: ServerParts, settings: ServerSettings): Promise<RunningServer> {
  const { clock, metrics, link, credentials, servers } = parts
  const { config, nodeId, holdMs } = settings
  const { datacenter, nodeName } = config
  const log = parts.log.child({ area: 'server' })
  const grpc = new GrpcServer(streamOptions)
  const state = new StateStore()
  const timeline = new Timeline(clock)
  const raft = await joinRaft(parts, settings, { grpc, state, timeline })
  const group = { raft, state, servers, clock, log }
  const levels = new FormatLevels(group)
  const autopilot = new Autopilot({ ...group, levels }, config.autopilot)
  const probes = new AgentLink({ log: log.child({ area: 'link' }), datacenter, credentials })
  const router = new DatacenterRouter({ ...parts, reachability: new Reachability({ link, probes, clock }) })
  const sessions = new SessionKeeper(group)
  const registry = new ServerRegistry(
    { ...parts, ...group, nodeId, levels, router, operator: autopilot, timeline, sessions },
    { holdMs, nodeName },
  )
  observe(parts, { raft, registry, autopilot, sessions })
  const replicator = replicatorOf({ ...parts, log, registry }, config)
  const api = parts.registryApi(registry, replicator)
  const handler = router.around(limitedHandler({ ...parts, log, raft, api }, holdMs))
  const answer = countedRequests((request) => handler(parts.classify(request)), metrics)
  const forwarded = new LinkService(answer, config.datacenter)
  forwarded.addTo(grpc)
  const consul = new ConsulAgents(exactly(answer), { ...parts, config, registry, log })
  const dutyParts = { ...parts, ...group, log, registry, autopilot, sessions, replicator, consul }
  const ending: (() => void)[] = [() => registry.stop(), measureRaft(raft, parts), timeline.follow(raft)]
  ending.push(serveSubscriptions(consul.port, answer, log))
  const stop = async (): Promise<void> => {
    // Saves writers from waiting for an election.
    await resign(raft, log)
    for (const end of ending.toReversed()) end()
    await Promise.all([forwarded.drain(drainMsMax), consul.port.drain(drainMsMax)])
    grpc.forceShutdown()
    probes.close()
    await raft.stop()
  }
  try {
    const newcomers = welcomeNewcomers(parts, registry, config)
    if (newcomers) ending.push(() => newcomers.forceShutdown())
    ending.push(await openPort({ grpc, newcomers, consul: consul.entrance, credentials, log }, group, config))
    // Applies all committed entries before the first request, and before the cluster ID is needed. They are all in
    // the local log, so this needs no other server and takes time in proportion to the log.
    await raft.waitApplied(raft.status().commit, Number.POSITIVE_INFINITY)
  } catch (error) {
    await stop()
    throw error
  }

  return {
    raft,
    registry,
    quota: registry.quota,
    handler,
    stop,
    clusterId: () => state.metadata('cluster-id'),
    refuseLoss: () => refuseLoss(raft, servers),
    refuseWeakening: () => refuseWeakening(raft, servers),
    resign: () => resign(raft, log),
    removed: (limitMs) => removedFrom(raft, clock, limitMs),
    meet(pools) {
      ending.push(publishCluster(state, pools), levels.follow(), ...takeUpDuties(dutyParts, pools, config))
    },
  }
}

/** Reports the metrics and conditions of a server. */
function observe(
  { metrics, conditions }: ServerParts,
  {
    raft,
    registry,
    autopilot,
    sessions,
  }: Pick<DutyParts, 'raft' | 'autopilot' | 'sessions'> & { readonly registry: ServerRegistry },
): void {
  measureGroup(autopilot, { raft, metrics })
  measureState(metrics, registry.state, sessions)
  conditions.add(() => [...raft.conditions(), ...catchUpConditions(raft), ...registry.quota.conditions()])
}

function openPort(
  parts: Omit<AgentPortParts, 'limits'>,
  { raft, servers }: Pick<DutyParts, 'raft' | 'servers'>,
  { bindHost: host, ports, limits }: AgentConfig,
): Promise<() => void> {
  // Raft knows the servers before gossip does, and gossip knows those that have moved.
  const known = () => [...raft.status().configuration.servers, ...servers.all()]
  return openAgentPort({ ...parts, limits, servers: known }, { host, port: ports.server })
}

interface DutyParts extends ServerParts, Pick<LeaderParts, 'raft' | 'registry' | 'autopilot' | 'sessions'> {
  readonly replicator: Replicator | undefined
  readonly consul: ConsulAgents
}

/** Starts what needs the other servers. Returns functions that stop it. */
function takeUpDuties(parts: DutyParts, pools: Pools, config: AgentConfig): (() => void)[] {
  const { raft, registry, clock, log } = parts
  const { datacenter, bootstrapExpect } = config
  const { lan: pool, wan } = pools
  registry.meet(pools)
  parts.consul.meet(pool)
  const lookAfterAccess = (): (() => void) => {
    const ends = [keepAccess(parts, config), parts.replicator?.start()]
    return () => ends.forEach((end) => end?.())
  }
  const { allowTls: issuesCertificates } = config.tls.autoEncrypt
  const { versions: versionLimits } = config.limits
  const duties = new LeaderDuties({
    ...parts,
    issuesCertificates,
    versionLimits,
    pool,
    wan,
    keepAccess: lookAfterAccess,
  })
  duties.start()
  const ending = [() => duties.stop(), warnOfRemoval(raft, pool, log), warnOfForeign({ ...parts, pool })]
  ending.push(warnOfLeaderLoss({ ...parts, raftMultiplier: config.raftMultiplier }))
  if (wan) ending.push(gatherNeighbours({ lan: pool, wan, datacenter, clock, log }))
  if (bootstrapExpect > 0) ending.push(bootstrapWhenComplete({ ...parts, pool }, bootstrapExpect))
  return ending
}

/** For clients that want a certificate. Undefined unless servers issue them. */
function welcomeNewcomers(
  { certificateApi, credentials }: ServerParts,
  registry: Registry,
  { datacenter, tls }: AgentConfig,
): GrpcServer | undefined {
  if (!tls.autoEncrypt.allowTls) return undefined
  const trust = (): void => {
    const authority = registry.state.metadata('client-authority')
    if (authority === undefined) registry.state.watch([metadataTopic], trust)
    else credentials.trustClients(authority.slice(0, authority.indexOf('-----BEGIN PRIVATE')))
  }
  trust()
  const grpc = new GrpcServer(streamOptions)
  new LinkService(certificateApi(registry, { provesKey: true }), datacenter).addTo(grpc)
  return grpc
}

/** Applies the rate limits to requests for this datacenter. */
function limitedHandler(
  parts: ServerParts & { readonly raft: RaftServer; readonly api: ClassifiedHandler },
  holdMs: number,
): ClassifiedHandler {
  const { raft, limits } = parts
  return withinRates(untilCaughtUp(serverHandler(parts, { holdMs }), parts, holdMs), {
    ...parts,
    requests: () => limits().requests,
    leads: () => raft.status().role === 'leader',
  })
}

/** Publishes the ID of our cluster in the gossip pools as soon as it is known. */
function publishCluster(state: StateStore, { lan, wan }: Pools): () => void {
  let forget = (): void => {}
  const tell = (): void => {
    const id = state.metadata('cluster-id')
    const root = state.metadata('mesh-root')
    if (id === undefined || root === undefined) {
      forget = state.watch([metadataTopic], tell)
      return
    }
    lan.setTags({ ...lan.self().tags, [clusterTag]: id })
    // The root certificate was created when the cluster was formed.
    const founded = String(new X509Certificate(root).validFromDate.getTime() / 1_000)
    wan?.setTags({ ...wan.self().tags, [clusterTag]: id, [foundedTag]: founded })
  }
  tell()
  return () => forget()
}
