/** Assembles what an agent has for namespaces other than `default`. See src/namespaces/DESIGN.md. */
import type { DnsObserver } from './dns/responder.ts'
import type { HostParts } from './agent/host.ts'
import type { LocalServices } from './agent/local/local-services.ts'
import type { CurrentConfig } from './agent/reconfigure.ts'
import type { RouteTable } from './api/index.ts'
import type { Shutdown } from './base/shutdown.ts'
import type { NamespaceRole, Role, ViewParts } from './boot-client.ts'
import { ownLayers, type EntryPoints } from './boot-layers.ts'
import { settingsOf } from './config/feature-settings.ts'
import { clusterServicesSettings } from './features/cluster-services/settings.ts'
import type { RecordIn } from './features/consumers/on-agent.ts'
import type { AgentPorts, FeatureOnAgent } from './features/feature.ts'
import { Existence } from './namespaces/agent/existence.ts'
import { configIn, pathIn } from './namespaces/agent/folders.ts'
import { FormerDefault } from './namespaces/agent/former-default.ts'
import { localAgentIn } from './namespaces/agent/joining.ts'
import { Memberships } from './namespaces/agent/memberships.ts'
import { NamespaceRequests } from './namespaces/agent/requests.ts'
import { Views } from './namespaces/agent/views.ts'
import type { OpenScope } from './namespaces/scope.ts'
import type { ConditionSink } from './ports/conditions.ts'
import type { LocalAgent } from './ports/local-services.ts'
import { boundTo, type ApiHandler } from './ports/request.ts'
import type { ClassifiedHandler, Layer } from './ports/route.ts'

interface Parts extends Omit<HostParts, 'catalog'> {
  readonly current: CurrentConfig
  readonly conditions: ConditionSink
  readonly routes: RouteTable
  readonly role: Role
  readonly openScope: OpenScope
  readonly recordIn: RecordIn | undefined
}

/** What the request layers of one namespace are built from. */
export interface Interior {
  readonly role: NamespaceRole
  readonly local: LocalAgent
  readonly used: readonly FeatureOnAgent[]
  readonly dnsObserver?: DnsObserver | undefined
}

export interface ViewContent extends Interior {
  readonly handler: ClassifiedHandler
  readonly dns: ClassifiedHandler
}

export interface ServedNamespaces {
  readonly views: Views<ViewContent>
  readonly select: Layer
  readonly uncached: EntryPoints
}

export interface AgentNamespaces {
  readonly memberships: Memberships
  /** Whether the sync of any namespace gets no response. */
  isCutOff(): boolean
  /** The features of all open views. */
  used(): readonly FeatureOnAgent[]
  /** The second phase, once the agent can build request layers. */
  serve(layersOf: (interior: Interior) => EntryPoints): Promise<ServedNamespaces>
}

/** Starts the local services of all namespaces, `default` included. */
export async function startNamespaces(parts: Parts, shutdown: Shutdown): Promise<AgentNamespaces> {
  const { config, current, tools, conditions, routes, role, tokens } = parts
  const existence = new Existence(routes.classified(role.uncached))
  const own = (handler: ClassifiedHandler): ApiHandler => routes.classified(ownLayers(tokens, handler))
  let views: Views<ViewContent> | undefined
  // A cache must see the writes of the sync, so that its readers can wait for them.
  const catalogIn = (name: string): ApiHandler => {
    const uncached = existence.bind(name, role.uncached)
    return boundTo(
      name,
      own((request) => (views?.get(name)?.content?.role.handler ?? uncached)(request)),
    )
  }
  const memberships = await Memberships.start({ ...parts, catalog: own(role.handler), catalogIn }, shutdown)
  const formerDefault = new FormerDefault({
    memberships,
    file: pathIn(config, 'default.json'),
    log: tools.log,
  })
  conditions.add(() => [...(views?.conditions() ?? []), ...formerDefault.conditions()])
  return {
    memberships,
    isCutOff: () => memberships.host.local.catalogSync.isCutOff() || views?.isCutOff() === true,
    used: () => views?.contents().flatMap(({ used }) => used) ?? [],
    async serve(layersOf) {
      await formerDefault.load()
      const cacheShare = (): number => views?.cacheShare() ?? 1
      const opened = new Views<ViewContent>({
        ...parts,
        memberships,
        existence,
        served: role.namespaces,
        async open(scope, lifetime) {
          const view = {
            scope,
            lifetime,
            existence,
            cacheShare,
            config: configIn(current.config, scope.namespace),
          }
          const interior = await openInterior(parts, memberships, view)
          const { selected, dns } = layersOf(interior)
          return { ...interior, handler: selected, dns }
        },
      })
      views = opened
      shutdown.push(() => opened.stop())
      await opened.start()
      const uncached = layersOf({
        role: { ...role, handler: role.uncached },
        local: memberships.host.local,
        used: [],
      })
      const requests = new NamespaceRequests({
        ...parts,
        views,
        memberships,
        existence,
        formerDefault,
        clusterServicesIn:
          settingsOf(config, clusterServicesSettings).networks.length > 0 ? role.registry : undefined,
        uncached: uncached.selected,
      })
      return { views, select: requests.select, uncached }
    },
  }
}

async function openInterior(
  { role: root, pool, tokens, recordIn }: Parts,
  memberships: Memberships,
  view: ViewParts,
): Promise<Interior> {
  const { namespace, shutdown } = view.scope
  const role = await root.inNamespace(view)
  const startFeatures = (local: LocalServices | undefined): void => {
    if (!local) return
    const catalog = memberships.catalogIn(namespace)
    const ports: AgentPorts = { local, pool, catalog, tokens, callers: role.control?.callers, memberships }
    for (const feature of role.features) if (feature.start) shutdown.push(feature.start(ports))
  }
  startFeatures(memberships.get(namespace))
  shutdown.push(memberships.joins.add((name, local) => name === namespace && startFeatures(local)))
  const consumers = recordIn?.(view.scope) ?? {}
  const used = [consumers, ...role.features]
  return { role, local: localAgentIn(memberships, namespace), used, dnsObserver: consumers.dnsObserver }
}
