/** Assembles an agent. This is the only file that knows every part. */
import type { RunningAgent, StartAgent } from './cli/world.ts'
import { openAuditFiles } from './log/audit-files.ts'
import {
  auditLog,
  createAgentApi,
  elsewhere,
  fromNode,
  joinApis,
  loadUiFiles,
  logged,
  measured,
  startListener,
  RouteTable,
  withOwnNode,
  withWanAddresses,
  type AccessControl,
  type Audit,
} from './api/index.ts'
import { clientCallers, observeTokens } from './features/acl/tokens/agent-callers.ts'
import { aclAgentHandlers } from './features/acl/agent-token.ts'
import { withoutAcl } from './features/acl/without-acl.ts'
import { features } from './features/features.ts'
import { OwnTokens } from './features/acl/tokens/own-tokens.ts'
import { withToken } from './features/acl/tokens/with-token.ts'
import { Forwarder } from './agent/client/forwarder.ts'
import { collectStartGarbage } from './agent/start-garbage.ts'
import type { AgentConfig } from './config/config.ts'
import type { Limits } from './config/limits.ts'
import { reloaded } from './config/reload.ts'
import { reportCoordinate } from './agent/membership/coordinate-reports.ts'
import { DatacenterDirectory } from './agent/membership/datacenter-directory.ts'
import { Departure } from './agent/departure.ts'
import { leaveFailedServers } from './agent/membership/failed-servers.ts'
import { isComplete, withExplanation } from './agent/membership/formation.ts'
import { keepJoining, rejoinServers } from './agent/membership/joiner.ts'
import type { Usage } from './access/usage.ts'
import { openCredentials, openKeyrings, type Keyrings } from './agent/link/credentials.ts'
import { AgentLink } from './agent/link/index.ts'
import { openLocalAgent, type LocalServices } from './agent/local/local-services.ts'
import {
  addTags,
  membershipsOf,
  openPools,
  announceAcceptedModes,
  type Pools,
} from './agent/membership/pools.ts'
import type { Callers } from './ports/access.ts'
import type { TokenPurpose } from './ports/agent-tokens.ts'
import type { EventFeed } from './ports/events.ts'
import type { ApiHandler } from './ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from './ports/route.ts'
import { executeOrder } from './agent/programs/remote-exec.ts'
import { describeSelf } from './agent/self.ts'
import { taggedAddressesOf } from './agent/membership/tagged-addresses.ts'
import { knownAgents } from './agent/membership/known-agents.ts'
import { ConfiguredKey } from './agent/membership/new-key.ts'
import { ServerDirectory } from './agent/membership/server-directory.ts'
import type { RunningServer } from './server/server.ts'
import { systemClock as clock } from './agent/system-clock.ts'
import { measureEvents, measureMembers } from './agent/telemetry/members.ts'
import { watchResources, type Resources } from './agent/telemetry/resources.ts'
import { startTelemetry } from './agent/telemetry/start.ts'
import type { Telemetry } from './agent/telemetry/telemetry.ts'
import { formatTag } from './agent/membership/tags.ts'
import { AutoEncrypt } from './agent/tls/auto-encrypt.ts'
import { Certificates } from './agent/tls/certificates.ts'
import { followEvents, onNewLeader } from './agent/membership/user-events.ts'
import { ClientConnections } from './base/net/client-connections.ts'
import { WatchRunner } from './agent/programs/watch-runner.ts'
import type { Credentials } from './rpc/credentials.ts'
import type { Clock } from './base/clock.ts'
import type { LogFeed, Logger } from './base/logger.ts'
import type { Metrics } from './base/metrics.ts'
import { seededRandom, type Random } from './base/random.ts'
import { startDns, type RunningDns } from './dns/index.ts'
import type { GossipPool } from './gossip/index.ts'

const routes = new RouteTable(features.flatMap((feature) => feature.routes ?? []))
const declaredNames = features.flatMap(({ dnsNames }) => dnsNames ?? [])
const { classified } = routes

/** How long a client agent uses one server, plus up to half as long again. */
const rebalanceMs = 120_000
/** Larger than any registration. Only larger values increase it. */
const usualBodyBytesMax = 4 * 1_048_576

/** Stops everything that was started, in reverse order, even if the start failed halfway. */
class Endings {
  readonly #steps: (() => void | Promise<void>)[] = []
  #running: Promise<void> | undefined

  push(...steps: readonly (() => void | Promise<void>)[]): void {
    this.#steps.push(...steps)
  }

  /** Later calls wait for the same shutdown. */
  run(): Promise<void> {
    return (this.#running ??= this.#run())
  }

  async #run(): Promise<void> {
    for (let next = this.#steps.pop(); next; next = this.#steps.pop()) await next()
  }
}

export const startAgent: StartAgent = async (config, log, reload) => {
  const endings = new Endings()
  try {
    return await start({ config, log, reload }, endings)
  } catch (error) {
    await endings.run()
    throw error
  }
}

/** What the parts of an agent have in common. */
export interface Foundation extends Resources {
  readonly config: AgentConfig
  readonly nodeId: string
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly metrics: Metrics
  readonly certificates: Certificates
  readonly link: AgentLink
  readonly keyrings: Keyrings
  readonly credentials: Credentials
  /** Undefined unless this agent receives its certificate from the servers. */
  readonly autoEncrypt: AutoEncrypt | undefined
  readonly servers: ServerDirectory
  readonly datacenters: DatacenterDirectory
  /** The current settings, some of which change when the configuration is reloaded. */
  readonly limits: () => Limits
  /** The tokens that this agent uses itself. */
  readonly tokens: OwnTokens
  /** Observations of trial mode; undefined if it is disabled. */
  readonly usage: Usage | undefined
  /** Stops the agent after a fatal error. */
  readonly fail: (error: Error) => void
}

interface Start {
  readonly config: AgentConfig
  readonly log: Logger & LogFeed
  readonly reload: () => Promise<void>
}

async function start({ config, log, reload }: Start, endings: Endings): Promise<RunningAgent> {
  const random = seededRandom(crypto.getRandomValues(new Uint32Array(1))[0] as number)
  const nodeId = config.nodeId ?? crypto.randomUUID()
  const { ended, fail } = followEnd(log)
  const { telemetry, stop: stopTelemetry } = startTelemetry(clock, config.telemetry)
  endings.push(stopTelemetry)
  const resources = watchResources(config, { clock, log, metrics: telemetry }, endings)
  const certificates = openCertificates({ config, log, metrics: telemetry }, endings)
  const secured = await openLink({ config, nodeId, certificates, log }, endings)
  const { datacenter } = config
  const directories = { servers: new ServerDirectory(), datacenters: new DatacenterDirectory(datacenter) }
  /** Changes when the configuration is reloaded. */
  const current = { config }
  const limits = (): Limits => current.config.limits
  const tokens = await OwnTokens.open(config, log.child({ area: 'acl' }))
  const usage = observeTokens(config, log.child({ area: 'acl' }))
  const reached = { ...secured, ...directories, ...resources, certificates, limits, tokens, usage, fail }
  const shared = { config, nodeId, clock, random, log, metrics: telemetry, ...reached }
  const { server, registry, access } = await openRegistry(shared, endings)
  const pools = await openGossip(shared, server, endings)
  const { lan: pool } = pools

  const as = withTokensOf(shared)
  const catalog = classified(as('agent', registry))
  const local = await startLocal(shared, pool, catalog, endings)
  followCluster(local, pool, server)
  if (config.coordinates) endings.push(reportCoordinate({ ...shared, pool, catalog }))

  const events = receiveEvents(shared, { pool, local, api: catalog })
  const departure = new Departure({ server, pools, local }, config)
  const self = describeSelf({ ...shared, current, pools, local, server })
  const leaveAndEnd = async (force: boolean): Promise<void> => {
    await departure.leave(force)
    // The response is sent first, because the listener waits for it.
    clock.soon(() => void endings.run().then(ended.resolve, ended.reject))
  }
  const agent = createAgentApi({
    self: Object.assign(self, { leave: leaveAndEnd, reload }),
    ...membershipsOf(pools, config.datacenter),
    local,
    events,
    routes,
    features: [aclAgentHandlers(tokens)],
    clock,
    telemetry: { report: () => telemetry.report(), prometheus: config.telemetry.prometheus },
    logFeed: log,
    log,
    access,
  })
  const cluster = fromNode(config.nodeName, withOwnNode(registry, config.nodeName))
  const api = as('default', joinApis({ agent, registry: cluster }))
  const measuredApi = measured(withExplanation(api, shared.servers), { clock, metrics: telemetry })
  await listen(logged(measuredApi, shared), { ...shared, audit: openAudit(shared, access) }, endings)
  const watches = runWatches(classified(api), shared, endings)
  const names = { ...shared, registry: server?.registry, handler: classified(as('dns', cluster)) }
  const viewer = access && { callers: access.callers, secret: () => tokens.get('dns') }
  const dns = await startDns({ ...names, declaredNames, access: viewer }, config.dns, config.datacenter)
  endings.push(() => dns.stop())
  endings.push(...joinOthers(pools, shared, server))
  const key = new ConfiguredKey(config.gossip.encryptKey, { ...shared, pools })
  endings.push(() => key.stop())
  return {
    ended: ended.promise,
    reconfigure: (next) =>
      reconfigure(next, { ...shared, current, pools, key, local, dns, telemetry, watches }),
    stop: (how) => (how?.isRestart ? departure.announceRestart().then(() => endings.run()) : endings.run()),
    leave: () => departure.leaveOnSignal().then(() => endings.run()),
    isLeaving: () => departure.hasBegun,
  }
}

/** Creates handlers for this agent's own requests, and for callers without a token. */
function withTokensOf({ config, tokens }: Foundation) {
  return (purpose: TokenPurpose, handler: ClassifiedHandler): ClassifiedHandler =>
    config.acl.enabled ? withToken(handler, () => tokens.get(purpose)) : handler
}

/** The connections to other agents, with their credentials. */
async function openLink(
  { config, nodeId, certificates, log }: Pick<Foundation, 'config' | 'nodeId' | 'certificates' | 'log'>,
  endings: Endings,
): Promise<Pick<Foundation, 'keyrings' | 'credentials' | 'link' | 'autoEncrypt'>> {
  const { datacenter } = config
  const keyrings = await openKeyrings(config, log)
  const autoEncrypt = config.tls.autoEncrypt.tls ? new AutoEncrypt(certificates.internalRpc) : undefined
  const tls = autoEncrypt ?? certificates.internalRpc
  const credentials = await openCredentials({ config, nodeId, keyrings, tls, log })
  const link = new AgentLink({ log: log.child({ area: 'link' }), datacenter, credentials })
  endings.push(() => link.close())
  tls.onChange(() => link.renew())
  return { keyrings, credentials, link, autoEncrypt }
}

/** The returned function stops this. */
function getCertificate(shared: Foundation): () => void {
  const { autoEncrypt, credentials, config, keyrings, tokens, log } = shared
  if (!autoEncrypt) return () => {}
  const { datacenter, nodeName: node } = config
  const link = new AgentLink({ log, datacenter, credentials: credentials.asNewcomer })
  const token = (): string => tokens.get('agent')
  const stop = autoEncrypt.start({
    ...shared,
    link,
    ring: keyrings.lan,
    node,
    token,
    wanted: config.tls.autoEncrypt,
  })
  return () => {
    stop()
    link.close()
  }
}

/** Undefined unless the configuration enables the audit log. */
function openAudit(
  { config, log, tokens }: Foundation,
  access: AccessControl | undefined,
): Audit | undefined {
  if (config.audit.length === 0) return undefined
  const write = openAuditFiles(config.audit, log)
  const [newId, defaultToken] = [(): string => crypto.randomUUID(), (): string => tokens.get('default')]
  return auditLog({ write, newId, defaultToken, callers: access?.callers, wallNowMs: Date.now })
}

/** `ended` settles when the agent has stopped; `fail` stops it after a fatal error. */
function followEnd(log: Logger): {
  readonly ended: PromiseWithResolvers<void>
  readonly fail: (error: Error) => void
} {
  const ended = Promise.withResolvers<void>()
  // The caller may stop the agent without ever waiting for `ended`.
  ended.promise.catch(() => {})
  const fail = (error: Error): void => {
    log.error('the agent cannot go on', { error })
    ended.reject(error)
  }
  return { ended, fail }
}

/**
 * Receives events from other agents. Commands only run if the configuration allows it. Listeners that are added in the
 * same turn of the event loop receive everything since the pool was opened: here and in `followCluster`.
 */
function receiveEvents(
  { config, clock, log, metrics }: Foundation,
  {
    pool,
    local,
    api,
  }: { readonly pool: GossipPool; readonly local: LocalServices; readonly api: ApiHandler },
): EventFeed {
  measureEvents(metrics, pool)
  const execution = { api, nodeName: config.nodeName, clock, log: log.child({ area: 'exec' }) }
  const execute = (order: Buffer): void => void executeOrder(order, execution)
  return followEvents({ pool, local, log, execute: config.remoteExec ? execute : undefined })
}

function runWatches(api: ApiHandler, { config, clock, log }: Foundation, endings: Endings): WatchRunner {
  const watches = new WatchRunner({ api, clock, log })
  watches.set(config.watches)
  endings.push(() => watches.set([]))
  return watches
}

interface Reconfigurable extends Pick<Foundation, 'certificates'> {
  readonly current: { config: AgentConfig }
  readonly tokens: OwnTokens
  readonly pools: Pools
  readonly key: ConfiguredKey
  readonly local: LocalServices
  readonly dns: RunningDns
  readonly telemetry: Telemetry
  readonly watches: WatchRunner
}

/** Steps that may fail come first, so that a failure changes nothing. */
async function reconfigure(
  next: AgentConfig,
  { current, certificates, tokens, pools, key, local, dns, telemetry, watches }: Reconfigurable,
): Promise<void> {
  const config = reloaded(current.config, next)
  const useCertificates = certificates.read(config.tls)
  await local.reconfigure(config)
  await key.change(config.gossip.encryptKey)
  useCertificates()
  dns.reconfigure(config.dns)
  tokens.reconfigure(config.acl)
  telemetry.setFilter(config.telemetry.filter)
  watches.set(config.watches)
  addTags(pools, { [formatTag]: String(config.formatLevel) })
  current.config = config
}

function openCertificates(
  { config, log, metrics }: Pick<Foundation, 'config' | 'log' | 'metrics'>,
  endings: Endings,
): Certificates {
  const parts = { clock, wallNowMs: Date.now, log: log.child({ area: 'tls' }), metrics }
  const certificates = new Certificates(config.tls, parts)
  endings.push(() => certificates.stop())
  return certificates
}

/** Undefined if it is disabled. */
function accessControl({ acl, nodeName }: AgentConfig, callers: Callers): AccessControl | undefined {
  return acl.enabled ? { callers, nodeName, isListingRestricted: acl.enableKeyListPolicy } : undefined
}

interface OpenRegistry {
  readonly server: RunningServer | undefined
  readonly registry: ClassifiedHandler
  readonly access: AccessControl | undefined
}

/** The registry itself on a server, and the connection to one on a client. */
async function openRegistry(shared: Foundation, endings: Endings): Promise<OpenRegistry> {
  const { config } = shared
  const callersParts = { ...shared, log: shared.log.child({ area: 'acl' }) }
  const meantFor = (request: ClassifiedRequest): string | undefined => elsewhere(request, config.datacenter)
  if (!config.server) {
    const rate = () => ({ perSecond: shared.limits().rpcRate, burst: shared.limits().rpcBurst })
    const settings = { holdMs: config.holdMs, rebalanceMs, rate, answerMs: config.limits.rpcClientMs }
    const forwarder = new Forwarder({ ...shared, elsewhere: meantFor }, settings)
    endings.push(collectStartGarbage(clock))
    const ask =
      shared.autoEncrypt?.beforeResolving(classified(forwarder.handle)) ?? classified(forwarder.handle)
    return {
      server: undefined,
      registry: config.acl.enabled ? forwarder.handle : withoutAcl(forwarder.handle),
      access: accessControl(config, clientCallers({ ask, endings }, callersParts)),
    }
  }
  const { openServer } = await import('./boot-server.ts')
  const controlAccess = (callers: Callers) => accessControl(config, callers)
  const { server, access } = await openServer(shared, {
    routes,
    elsewhere: meantFor,
    callersParts,
    controlAccess,
  })
  endings.push(() => server.stop())
  return { server, registry: server.handler, access }
}

/** Opens the gossip pools and connects the parts that depend on them. */
async function openGossip(
  shared: Foundation,
  server: RunningServer | undefined,
  endings: Endings,
): Promise<Pools> {
  const { config, random, log, metrics, link, credentials, servers, datacenters, fail } = shared
  const { accepts } = credentials
  const owner = { ...shared, clusterId: () => server?.clusterId(), nameTaken: fail, accepts }
  const pools = await openPools({ clock, random, log }, owner)
  const { lan, wan } = pools
  endings.push(() => lan.stop())
  if (wan) endings.push(() => wan.stop())
  measureMembers(metrics, lan)
  servers.follow(lan)
  leaveFailedServers({ pool: lan, link, datacenter: config.datacenter })
  if (wan) datacenters.follow({ pool: wan, clock, log: log.child({ area: 'wan' }) })
  credentials.follow(knownAgents({ servers, datacenters }))
  credentials.onChange(() => announceAcceptedModes(pools, credentials.accepts))
  endings.push(getCertificate(shared))
  server?.meet(pools)
  return pools
}

type Listening = Foundation & { readonly audit: Audit | undefined }

async function listen(api: ClassifiedHandler, shared: Listening, endings: Endings): Promise<void> {
  const { config, audit } = shared
  const handler = config.translateWanAddrs ? withWanAddresses(api, config.datacenter) : api
  const { clientHosts, httpsHosts, ports, http, limits } = config
  const ui = config.ui && { ui: await loadUiFiles({ path: http.uiPath, folder: http.uiFolder }) }
  const bodyBytesMax = Math.max(limits.kvValueBytesMax, usualBodyBytesMax)
  const clients = new ClientConnections(() => shared.limits().httpConnectionsPerClient)
  const tls = {
    source: shared.autoEncrypt?.forHttps(shared.certificates.https) ?? shared.certificates.https,
    handshakeMs: limits.httpsHandshakeMs,
    log: shared.log.child({ area: 'tls' }),
  }
  const rules = { ...http, defaultPolicy: config.acl.defaultPolicy }
  const places = [
    ...clientHosts.map((host) => ({ host, port: ports.http })),
    ...httpsHosts.map((host) => ({ host, port: ports.https, tls })),
    ...http.sockets.map((file) => ({ file, rights: http.socketRights })),
  ]
  for (const place of places) {
    const settings = { ...place, bodyBytesMax, rules, clients }
    const listener = await startListener({ handler, routes, audit, ...ui }, settings)
    endings.push(() => listener.stop())
  }
}

async function startLocal(
  { config, nodeId, random, log, tokens, certificates }: Foundation,
  pool: GossipPool,
  catalog: ApiHandler,
  endings: Endings,
): Promise<LocalServices> {
  const { nodeName, datacenter, advertiseHost } = config
  const taggedAddresses = taggedAddressesOf(config)
  const clusterSize = (): number => pool.members().length
  const fileToken = (): string => (config.acl.enabled ? tokens.get('config_file_service_registration') : '')
  const ownTls = certificates.forChecks
  const local = await openLocalAgent(
    { clock, random, log, wallNowMs: Date.now, catalog, clusterSize, ownTls, fileToken },
    { ...config, nodeName, nodeId, datacenter, address: advertiseHost, taggedAddresses },
  )
  local.start()
  endings.push(() => local.stop())
  tokens.onChange(() => local.syncSoon())
  return local
}

function joinOthers(
  { lan, wan }: Pools,
  shared: Foundation,
  server: RunningServer | undefined,
): (() => void)[] {
  const { config, servers, log, fail: giveUp } = shared
  // If servers share an address, each attempt may reach another server, or a client.
  const hasCluster = (): boolean =>
    server?.raft.hasState() ? server.raft.status().leader !== undefined : isComplete(servers)
  const isJoined = (): boolean => lan.members().length > 1 && hasCluster()
  const isClient = !config.server
  const endings = [keepJoining({ pool: lan, isJoined, isClient, clock, log, giveUp }, config)]
  if (isClient) endings.push(rejoinServers({ pool: lan, servers, clock, log }, config))
  if (!wan || !config.wan) return endings
  // Servers of our own datacenter may be among the addresses, but the others are needed.
  const areOthersThere = (): boolean => wan.members().some(({ tags }) => tags['dc'] !== config.datacenter)
  const wanLog = log.child({ area: 'wan' })
  return [
    ...endings,
    keepJoining({ pool: wan, isJoined: areOthersThere, clock, log: wanLog, giveUp }, config.wan),
  ]
}

/** Compares the catalog entries of this node again when there is a new leader or server. */
function followCluster(local: LocalServices, pool: GossipPool, server: RunningServer | undefined): void {
  let leader: string | undefined
  server?.raft.onStatus((status) => {
    if (status.leader !== leader && status.leader !== undefined) local.syncSoon()
    leader = status.leader
  })
  onNewLeader(pool, () => local.syncSoon())
  pool.onEvent(({ kind, member }) => {
    if (!server && kind === 'join' && member.tags['role'] === 'consul') local.syncSoon()
  })
}
