/** Phase 5: the services and checks of this host in all namespaces, their syncs, and the features that use them. */
import { Departure } from '../agent/departure.ts'
import { announceUnwritten } from '../agent/membership/announce-unwritten.ts'
import { announceOutdatedHealth } from '../agent/membership/outdated-health.ts'
import { ConditionReporter } from '../agent/telemetry/condition-reporter.ts'
import { defaultNamespace } from '../domain/namespace.ts'
import type { Shutdown } from '../base/shutdown.ts'
import type { DnsObserver } from '../dns/responder.ts'
import type { AgentPorts, FeatureOnAgent } from '../features/feature.ts'
import { pathIn } from '../namespaces/agent/folders.ts'
import { FormerDefault } from '../namespaces/agent/former-default.ts'
import { LocalNamespaces } from '../namespaces/agent/local-namespaces.ts'
import { NamespaceProbe } from '../namespaces/agent/probe.ts'
import { Views } from '../namespaces/agent/views.ts'
import { boundTo, type ApiHandler } from '../ports/request.ts'
import type { ClassifiedHandler } from '../ports/route.ts'
import type { Basics } from './basics.ts'
import type { AgentFeatures } from './features.ts'
import type { Gossip } from './gossip.ts'
import { ownLayers } from './layers.ts'
import type { NamespaceRole, Role } from './role.ts'

interface Parts {
  readonly basics: Basics
  readonly features: AgentFeatures
  readonly role: Role
  readonly gossip: Gossip
}

/** What answers requests in a namespace other than `default`. */
export interface ViewContent {
  readonly role: NamespaceRole
  readonly used: readonly FeatureOnAgent[]
  /** Its entry points for the API and for DNS. */
  readonly handler: ClassifiedHandler
  readonly dns: ClassifiedHandler
  readonly dnsObserver: DnsObserver | undefined
}

export interface HostServices {
  readonly locals: LocalNamespaces
  readonly probe: NamespaceProbe
  /** Empty until the next phase opens them. */
  readonly views: Views<ViewContent>
  readonly formerDefault: FormerDefault
  /** The features that run in `default`: those of every agent, and those of its role. */
  readonly used: readonly FeatureOnAgent[]
  readonly departure: Departure
}

export async function startLocalServices(parts: Parts, shutdown: Shutdown): Promise<HostServices> {
  const { basics, features, role, gossip } = parts
  const { config, tools, conditions, network } = basics
  const { clock, log } = tools
  const pool = gossip.pools.lan
  const { locals, probe, views } = await loadNamespaces(parts, shutdown)

  // Nothing below may wait: features correct the saved registrations before the first sync publishes them.
  locals.start(shutdown)
  const { local } = locals.host
  const formerDefault = new FormerDefault({ locals, file: pathIn(config, 'default.json'), log })
  conditions.add(() => [...views.conditions(), ...formerDefault.conditions()])
  conditions.add(() => local.catalogSync.conditions())
  const sync = { isCutOff: (): boolean => local.catalogSync.isCutOff() || views.isCutOff() }
  if (!role.server) shutdown.push(announceOutdatedHealth({ pool, sync, clock, log }))
  reportConditions(parts, shutdown)
  network.autoEncrypt?.onChange(() => local.syncSoon())

  const used = [...features.used, ...role.features]
  const catalog = locals.catalogIn(defaultNamespace)
  startFeatures(
    used,
    { local, locals, pool, catalog, tokens: features.tokens, callers: role.control?.callers },
    shutdown,
  )
  shutdown.push(announceUnwritten({ pool, clock, outInstances: () => locals.unwritten() }))
  const departure = new Departure({ server: role.server, pools: gossip.pools, local: locals }, config)
  return { locals, probe, views, formerDefault, used, departure }
}

export function startFeatures(used: readonly FeatureOnAgent[], ports: AgentPorts, shutdown: Shutdown): void {
  for (const feature of used) if (feature.start) shutdown.push(feature.start(ports))
}

async function loadNamespaces(
  { basics, features: { tokens }, role, gossip }: Parts,
  shutdown: Shutdown,
): Promise<Pick<HostServices, 'locals' | 'probe' | 'views'>> {
  const { config, nodeId, tools, network, routes, openScope } = basics
  const probe = new NamespaceProbe(routes.classified(role.uncached))
  const withAgentToken = (handler: ClassifiedHandler): ApiHandler =>
    routes.classified(ownLayers(tokens, handler, basics.secured?.tokens))
  // A sync writes through the cache of its view, if that is open. Otherwise a program could register a
  // service, and then not find it in DNS.
  const catalogIn = (name: string): ApiHandler => {
    const direct = probe.bind(name, role.uncached)
    return boundTo(
      name,
      withAgentToken((request) => (views.get(name)?.content?.role.handler ?? direct)(request)),
    )
  }
  const locals = await LocalNamespaces.load(
    {
      config,
      nodeId,
      tools,
      processSecret: network.processSecret,
      certificates: network.certificates,
      pool: gossip.pools.lan,
      moves: network.belonging.moves,
      server: role.server,
      tokens,
      catalog: withAgentToken(role.handler),
      catalogIn,
      openScope,
    },
    shutdown,
  )
  const views = new Views<ViewContent>({ config, tools, locals, probe, served: role.namespaces, openScope })
  return { locals, probe, views }
}

/** Sends this agent's conditions to the leader. */
function reportConditions({ basics, role }: Parts, shutdown: Shutdown): void {
  const { config, nodeId, tools, routes, conditions } = basics
  const reporter = new ConditionReporter({
    self: { id: nodeId, node: config.nodeName },
    ask: routes.classified(role.handler),
    clock: tools.clock,
  })
  shutdown.push(conditions.onPoll((found) => reporter.update(found)))
}
