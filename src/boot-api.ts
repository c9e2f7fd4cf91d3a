/** Assembles the interfaces that local applications use: the HTTP API, watches and DNS. */
import type { SourceParts } from './dns/source.ts'
import { openSources } from './namespaces/dns/sources.ts'
import { defaultNamespace } from './base/rules/namespace.ts'
import type { AgentNamespaces, Interior, ServedNamespaces, ViewContent } from './boot-namespaces.ts'
import { membershipsOf, type Pools } from './agent/membership/pools.ts'
import type { Network } from './agent/network.ts'
import { WatchRunner } from './agent/programs/watch-runner.ts'
import type { Telemetry } from './agent/telemetry/telemetry.ts'
import type { AgentContext } from './api/agent-context.ts'
import { startListeners } from './api/http/listeners.ts'
import type { LeaseSource } from './api/http/threads/leases.ts'
import { auditLog, createAgentApi, type Audit, type RouteTable } from './api/index.ts'
import { Listeners } from './base/listeners.ts'
import type { LogFeed } from './base/logger.ts'
import type { Shutdown } from './base/shutdown.ts'
import { stopAll } from './base/stop.ts'
import type { Role } from './boot-client.ts'
import { agentLayers, type EntryPoints } from './boot-layers.ts'
import type { AgentConfig } from './config/config.ts'
import type { Limits } from './config/limits.ts'
import { startDns } from './dns/index.ts'
import type { DnsObserver } from './dns/responder.ts'
import type { FeatureOnAgent, XdsObserver } from './features/feature.ts'
import { features } from './features/features.ts'
import { openAuditFiles } from './log/audit-files.ts'
import type { AgentTokens } from './ports/agent-tokens.ts'
import type { ConditionSink } from './ports/conditions.ts'
import type { ClassifiedHandler, Layer } from './ports/route.ts'
import type { Tools } from './ports/tools.ts'

interface ApiParts {
  readonly config: AgentConfig
  readonly limits: () => Limits
  readonly conditions: ConditionSink
  readonly tools: Tools & { readonly log: LogFeed; readonly metrics: Telemetry }
  readonly network: Pick<Network, 'servers' | 'choice' | 'certificates' | 'autoEncrypt'>
  readonly routes: RouteTable
  readonly role: Role
  /** Undefined if ACLs are disabled. */
  readonly tokens: AgentTokens | undefined
  readonly self: AgentContext['self']
  readonly pools: Pools
  readonly namespaces: AgentNamespaces
  readonly used: readonly FeatureOnAgent[]
  readonly dnsObserver: DnsObserver | undefined
  readonly xdsObserver: XdsObserver | undefined
}

export interface RunningApis {
  reconfigure(config: AgentConfig): void
}

export async function startApis(parts: ApiParts, shutdown: Shutdown): Promise<RunningApis> {
  const { config, tools, routes, role, tokens } = parts
  const { views, select, uncached } = await parts.namespaces.serve((interior) =>
    entryPointsOf(parts, interior),
  )
  const { local } = parts.namespaces.memberships.host
  const entryPoints = entryPointsOf(parts, { role, local, used: parts.used }, select)
  const reloads = new Listeners()
  await serveHttp(entryPoints.http, { ...parts, leases: leaseSource(parts, reloads) }, shutdown)

  const apiAtHome = routes.classified(entryPoints.watches)
  const watches = new WatchRunner({ ...tools, api: apiAtHome })
  watches.set(config.watches)
  shutdown.push(() => watches.set([]))

  const dns = await serveDns(parts, { views, uncached }, entryPoints.dns)
  shutdown.push(() => dns.stop())
  parts.conditions.add(() => dns.conditions())

  const { autoEncrypt, certificates } = parts.network
  const grpcTls = autoEncrypt?.forHttps(certificates.grpc) ?? certificates.grpc
  const api = routes.classified(entryPoints.xds)
  const { xdsObserver } = parts
  const serving = { api, apiAtHome, tokens, callers: role.control?.callers, grpcTls, xdsObserver }
  for (const feature of parts.used) if (feature.serve) shutdown.push(await feature.serve(serving))
  return {
    reconfigure(next) {
      reloads.notify()
      for (const feature of views.contents().flatMap(({ used }) => used)) feature.reconfigure?.(next)
      dns.reconfigure(next.dns)
      watches.set(next.watches)
    },
  }
}

function serveDns(
  { config, tools, routes, role: root, tokens, dnsObserver }: ApiParts,
  { views, uncached }: Omit<ServedNamespaces, 'select'>,
  inDefault: ClassifiedHandler,
): ReturnType<typeof startDns> {
  const home = config.defaultNamespace
  const partsOf = ({ role, dns }: Pick<ViewContent, 'role' | 'dns'>): Omit<SourceParts, keyof Tools> => ({
    registry: role.registry,
    layer: role.directoryLayer,
    handler: routes.classified(dns),
    access: role.control && { callers: role.control.callers, secret: () => tokens?.get('dns') ?? '' },
  })
  const sources = { home, views, partsOf, uncached: routes.classified(uncached.dns) }
  const observer: DnsObserver = (sought, sender, nowMs) => {
    const name = sought.namespace ?? home
    const observe = name === defaultNamespace ? dnsObserver : views.get(name)?.content?.dnsObserver
    observe?.(sought, sender, nowMs)
  }
  return startDns(
    {
      ...tools,
      ...partsOf({ role: root, dns: inDefault }),
      observer,
      declaredNames: features.flatMap(({ dnsNames }) => dnsNames ?? []),
      openSource: (...given) => openSources<ViewContent>(sources, ...given),
    },
    config.dns,
    config.datacenter,
  )
}

function entryPointsOf(parts: ApiParts, interior: Interior, selectNamespace?: Layer): EntryPoints {
  const { config, tools, tokens } = parts
  const { servers } = parts.network
  const fromPrograms = interior.used.map((feature) => feature.fromPrograms)
  return agentLayers(
    { config, tools, servers, tokens, fromPrograms, selectNamespace, agentApi: agentApi(parts, interior) },
    interior.role.handler,
  )
}

function agentApi(
  { config, tools, routes, self, pools, namespaces, network }: ApiParts,
  { role, local, used }: Interior,
): ClassifiedHandler {
  const { clock, log, metrics } = tools
  const { membership, wan } = membershipsOf(pools, config.datacenter, network.choice)
  return createAgentApi({
    self,
    membership,
    wan,
    local,
    events: namespaces.memberships.host.events,
    routes,
    features: used.flatMap((feature) => feature.handlers ?? []),
    clock,
    telemetry: { report: () => metrics.report(), prometheus: config.telemetry.prometheus },
    logFeed: log,
    log,
    access: role.control,
  })
}

/** Undefined if this agent cannot detect when a response changes. */
function leaseSource({ role, tokens }: ApiParts, reloads: Listeners): LeaseSource | undefined {
  const { registry, server, control } = role
  if (!registry || !server || (control && !control.followsState)) return undefined
  return {
    registry,
    leads: () => server.status().role === 'Leader',
    onChange: (run) => stopAll([server.onChange(run), reloads.add(run), tokens?.onChange(run)]),
  }
}

function serveHttp(
  handler: ClassifiedHandler,
  parts: ApiParts & { readonly leases: LeaseSource | undefined },
  shutdown: Shutdown,
): Promise<void> {
  const { config, limits, routes, tools, leases } = parts
  const { certificates, autoEncrypt } = parts.network
  const tls = autoEncrypt?.forHttps(certificates.https) ?? certificates.https
  const connectionsPerClient = () => limits().httpConnectionsPerClient
  const listenerParts = {
    ...tools,
    handler,
    routes,
    audit: openAudit(parts),
    tls,
    connectionsPerClient,
    leases,
  }
  return startListeners(listenerParts, config, shutdown)
}

/** Returns undefined unless the configuration enables the audit log. */
function openAudit({ config, tools, role, tokens }: ApiParts): Audit | undefined {
  if (config.audit.length === 0) return undefined
  return auditLog({
    write: openAuditFiles(config.audit, tools.log),
    newId: () => crypto.randomUUID(),
    defaultToken: () => tokens?.get('default') ?? '',
    callers: role.control?.callers,
    wallNowMs: Date.now,
  })
}
