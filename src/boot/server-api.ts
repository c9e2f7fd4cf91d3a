/** Part of phase 3 on a server: opens the features and the handlers on the registry of each namespace. */
import { certificateIssuer } from '../agent/tls/client-authority.ts'
import { createRegistryApi } from '../api/index.ts'
import { StateDirectory } from '../dns/index.ts'
import { openServerConsumers } from '../features/consumers/server.ts'
import {
  openFeatures,
  type FeatureOnServer,
  type LoadedFeature,
  type ServerPorts,
} from '../features/feature.ts'
import { openNotifications, type Notifications } from '../features/notifications/server.ts'
import { Replication } from '../follow/replication.ts'
import { controlIn } from '../namespaces/access/control-in.ts'
import type { Scope } from '../namespaces/scope.ts'
import { ServerNamespaces, type NamespaceApi } from '../namespaces/server/namespaces.ts'
import { inItsNamespace } from '../namespaces/server/requests.ts'
import type { AgentTokens } from '../ports/agent-tokens.ts'
import type { ClassifiedHandler } from '../ports/route.ts'
import type { ServerApi, ServerParts } from '../server/server.ts'
import type { Basics } from './basics.ts'
import type { Role } from './role.ts'

interface Parts {
  readonly basics: Basics
  readonly tokens: AgentTokens | undefined
  readonly serverFeatures: Readonly<Record<'inDefault' | 'inOthers', readonly LoadedFeature[]>>
}

interface ApiOfOne extends NamespaceApi, Pick<Role, 'control' | 'features'> {
  readonly notifications: Notifications
}

interface ApiOfAll extends ServerApi {
  /** The API of `default`. */
  readonly root: ApiOfOne
  readonly namespaces: ServerNamespaces<ApiOfOne>
}

export function serverApiOpener(parts: Parts): ServerParts<ApiOfAll>['openApi'] {
  const { config, network, openScope, lifecycle } = parts.basics
  return async (rootRegistry, registryParts, shutdown) => {
    const all = new ServerNamespaces<ApiOfOne>(
      {
        registryParts,
        config,
        openApi: (registry, namespaces, inside) => openApi(parts, { registry, namespaces, inside }),
        openScope,
        onFatal: lifecycle.onFatal,
      },
      rootRegistry,
    )
    const root = await all.open(shutdown)
    return {
      root,
      namespaces: all,
      handler: inItsNamespace(all, root.handler),
      fromAgents: (next) => all.fromAgents(root, next),
      tasks: root.tasks,
      certificates: ({ provesKey, issuerKeyId }) =>
        certificateIssuer({
          issuerKeyId,
          registry: rootRegistry,
          callerOf: async (secret) => root.control?.callers.of(secret),
          ring: provesKey ? network.keyrings.lan : undefined,
          datacenter: config.datacenter,
          domain: config.dns.domain,
          verifiesServerHostname: () => network.credentials.settings?.verifyServerHostname ?? false,
        }),
    }
  }
}

interface Place extends Pick<ServerPorts, 'registry' | 'namespaces'> {
  /** Undefined in `default`. */
  readonly inside: { readonly scope: Scope; readonly root: ApiOfOne } | undefined
}

/** Access control and notifications are opened in `default`, and the other namespaces use those. */
async function openApi(
  { basics, tokens, serverFeatures }: Parts,
  { registry, namespaces, inside }: Place,
): Promise<ApiOfOne> {
  const { config } = basics
  const { tools, conditions } = inside?.scope ?? basics
  const replication = new Replication({ registry, tokens, tools }, config.primaryDatacenter)
  conditions.add(() => replication.conditions())
  const replicator = config.primaryDatacenter === config.datacenter ? undefined : replication
  const callerOf: ServerPorts['callerOf'] = async (secret) => control?.callers.of(secret)
  const ports: ServerPorts = { config, tools, conditions, registry, namespaces, tokens, replicator, callerOf }

  const acl =
    tokens && !inside
      ? (await import('../features/acl/on-server.ts')).openServerAccess(ports, tokens)
      : undefined
  const control = inside?.root.control ? controlIn(inside.root.control, inside.scope.namespace) : acl?.control
  const consumers = openServerConsumers(ports, control?.callers)
  const declared = await openFeatures(inside ? serverFeatures.inOthers : serverFeatures.inDefault, ports)
  const notifications = inside?.root.notifications ?? openNotifications(ports)
  const alerts = inside ? notifications.inNamespace(ports) : notifications
  const used = [...(acl ? [acl] : []), consumers, ...declared, alerts]
  return {
    notifications,
    control,
    features: [
      ...used.map(({ agentHandlers }) => ({ handlers: agentHandlers })),
      { reconfigure: inside ? undefined : notifications.reconfigure },
    ],
    tasks: [...used, replication],
    fromAgents: consumers.fromAgents,
    handler: registryApi(basics, ports, control, used),
  }
}

function registryApi(
  { config, routes }: Basics,
  { registry, namespaces, tools: { clock, random, log, metrics } }: ServerPorts,
  access: Role['control'],
  used: readonly FeatureOnServer[],
): ClassifiedHandler {
  const names = new StateDirectory(registry.state, clock)
  return createRegistryApi(
    {
      registry,
      namespaces,
      clock,
      random,
      log,
      metrics,
      addressOwnerAt: (address) => names.addressOwner(address).run().value,
      routes,
      access,
      features: used.flatMap((feature) => feature.handlers ?? []),
      defaultPolicy: config.acl.defaultPolicy,
    },
    config,
  )
}
