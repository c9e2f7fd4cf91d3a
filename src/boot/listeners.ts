/** Phase 7: what the host's programs use: HTTP, watches, DNS, and the ports of features. */
import { WatchRunner } from '../agent/programs/watch-runner.ts'
import { ClientLimit } from '../api/http/client-limit.ts'
import { startListeners } from '../api/http/listeners.ts'
import type { LeaseSource } from '../api/http/threads/leases.ts'
import { auditLog, type Audit } from '../api/index.ts'
import { descriptors } from '../system/files/descriptors.ts'
import { Listeners } from '../base/listeners.ts'
import type { Shutdown } from '../base/shutdown.ts'
import { stopAll } from '../base/stop.ts'
import type { AgentConfig } from '../config/config.ts'
import { listenersFor } from '../config/namespace-listeners.ts'
import { startDns } from '../dns/index.ts'
import type { DnsObserver } from '../dns/responder.ts'
import type { SourceParts } from '../dns/source.ts'
import type { ServingPorts } from '../features/feature.ts'
import { features as declared } from '../features/features.ts'
import { openAuditFiles } from '../log/audit-files.ts'
import { openSources } from '../namespaces/dns/sources.ts'
import type { Tools } from '../ports/tools.ts'
import type { Basics } from './basics.ts'
import type { AgentEntryPoints } from './entry-points.ts'
import type { AgentFeatures } from './features.ts'
import type { HostServices, ViewContent } from './local-services.ts'
import type { Role } from './role.ts'

interface Parts {
  readonly basics: Basics
  readonly features: AgentFeatures
  readonly role: Role
  readonly services: HostServices
  readonly entryPoints: AgentEntryPoints
}

export interface OpenListeners {
  readonly reconfigure: (config: AgentConfig) => void
}

export async function openListeners(parts: Parts, shutdown: Shutdown): Promise<OpenListeners> {
  const { basics, features, role, services, entryPoints } = parts
  const { config, tools, routes, conditions } = basics
  const reloads = new Listeners()
  await serveHttp(parts, leaseSource(parts, reloads), shutdown)

  const watches = new WatchRunner({ ...tools, api: routes.classified(entryPoints.watches) })
  watches.set(config.watches)
  shutdown.push(() => watches.set([]))

  const dns = await serveDns(parts)
  shutdown.push(() => dns.stop())
  conditions.add(() => dns.conditions())

  const { autoEncrypt, certificates } = basics.network
  const serving: ServingPorts = {
    api: routes.classified(entryPoints.xds),
    apiInAgentDefault: routes.classified(entryPoints.watches),
    tokens: features.tokens,
    callers: role.control?.callers,
    denials: role.control?.denials,
    grpcTls: autoEncrypt?.forHttps(certificates.grpc) ?? certificates.grpc,
    refusals: basics.refusals,
    xdsObserver: features.xdsObserver,
  }
  for (const feature of services.used) if (feature.serve) shutdown.push(await feature.serve(serving))
  return {
    reconfigure(next) {
      reloads.notify()
      for (const feature of services.views.contents().flatMap(({ used }) => used)) feature.reconfigure?.(next)
      dns.reconfigure(next.dns)
      watches.set(next.watches)
    },
  }
}

function serveHttp(parts: Parts, leases: LeaseSource | undefined, shutdown: Shutdown): Promise<void> {
  const { config, limits, routes, tools, network, conditions } = parts.basics
  const { certificates, autoEncrypt } = network
  const limit = new ClientLimit({
    clock: tools.clock,
    log: tools.log,
    limits,
    descriptorsMax: () => descriptors.limit,
  })
  conditions.add(() => limit.conditions())
  return startListeners(
    {
      clock: tools.clock,
      log: tools.log,
      metrics: tools.metrics,
      handler: parts.entryPoints.http,
      routes,
      tls: autoEncrypt?.forHttps(certificates.https) ?? certificates.https,
      audit: openAudit(parts),
      clients: limit.connections,
      leases,
    },
    config,
    shutdown,
  )
}

/** Lets HTTP threads cache responses. Undefined if this agent cannot detect when one changes. */
function leaseSource({ role, features: { tokens } }: Parts, reloads: Listeners): LeaseSource | undefined {
  const { registry, server, control } = role
  if (!registry || !server || (control && !control.followsState)) return undefined
  return {
    registry,
    leads: () => server.status().role === 'Leader',
    onChange: (run) => stopAll([server.onChange(run), reloads.add(run), tokens?.onChange(run)]),
  }
}

/** Undefined unless the configuration enables the audit log. */
function openAudit({ basics: { config, tools }, features, role }: Parts): Audit | undefined {
  if (config.audit.length === 0) return undefined
  return auditLog({
    write: openAuditFiles(config.audit, tools.log),
    newId: () => crypto.randomUUID(),
    defaultToken: () => features.tokens?.get('default') ?? '',
    callers: role.control?.callers,
    wallNowMs: Date.now,
  })
}

function serveDns({
  basics,
  features,
  role: root,
  services: { views },
  entryPoints,
}: Parts): ReturnType<typeof startDns> {
  const { config, tools, routes } = basics
  const partsOf = ({ role, dns }: Pick<ViewContent, 'role' | 'dns'>): Omit<SourceParts, keyof Tools> => ({
    registry: role.registry,
    layer: role.directoryLayer,
    handler: routes.classified(dns),
    access: role.control && {
      callers: role.control.callers,
      denials: role.control.denials,
      secret: () => features.tokens?.get('dns') ?? '',
    },
  })
  const { registry, layer, handler, access } = partsOf({ role: root, dns: entryPoints.dns })
  const uncached = routes.classified(entryPoints.uncachedDns)
  const observer: DnsObserver = (sought, sender, nowMs) => {
    const recorder = sought.namespace === undefined ? features : views.get(sought.namespace)?.content
    recorder?.dnsObserver?.(sought, sender, nowMs)
  }
  return startDns(
    {
      ...tools,
      registry,
      layer,
      handler,
      access,
      observer,
      onRefusal: (name, sender, rule) => basics.refusals.note(`DNS ${name}`, sender, rule),
      listeners: listenersFor(config.namespaceListeners, 'dns'),
      declaredNames: declared.flatMap(({ dnsNames }) => dnsNames ?? []),
      openSource: (...given) =>
        openSources<ViewContent>({ rule: config.portRule, views, partsOf, uncached }, ...given),
    },
    config.dns,
    config.datacenter,
  )
}
