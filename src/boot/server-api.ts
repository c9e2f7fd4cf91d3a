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
        openApi: (registry, namespaces, inside) =>
          inside
            ? openNamespaceApi(parts, { registry, namespaces }, inside)
            : openDefaultApi(parts, { registry, namespaces }),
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
        }),
    }
  }
}

type Place = Pick<ServerPorts, 'registry' | 'namespaces'>

/** Access control and notifications are opened here, once for all namespaces. */
async function openDefaultApi({ basics, tokens, serverFeatures }: Parts, place: Place): Promise<ApiOfOne> {
  const { ports, replication } = portsOf(basics, { ...place, tokens, scope: basics }, () => control)
  const acl = tokens && (await import('../features/acl/on-server.ts')).openServerAccess(ports, tokens)
  const control: Role['control'] = acl?.control
  const consumers = openServerConsumers(ports, control?.callers)
  const declared = await openFeatures(serverFeatures.inDefault, ports)
  const notifications = openNotifications(ports)
  const enrolment = basics.secured?.openServer?.(ports, basics.network)
  const used = [acl, enrolment, consumers, ...declared, notifications].filter((each) => each !== undefined)
  const handler = registryApi(basics, ports, control, used)
  return {
    notifications,
    control,
    features: [...agentPartsOf(used), { reconfigure: notifications.reconfigure }],
    tasks: [...used, replication],
    fromAgents: consumers.fromAgents,
    handler: enrolment?.untilFounded(handler) ?? handler,
  }
}

async function openNamespaceApi(
  { basics, tokens, serverFeatures }: Parts,
  place: Place,
  { scope, root }: { readonly scope: Scope; readonly root: ApiOfOne },
): Promise<ApiOfOne> {
  const control = root.control && controlIn(root.control, scope.namespace)
  const { ports, replication } = portsOf(basics, { ...place, tokens, scope }, () => control)
  const consumers = openServerConsumers(ports, control?.callers)
  const declared = await openFeatures(serverFeatures.inOthers, ports)
  const used = [consumers, ...declared, root.notifications.inNamespace(ports)]
  return {
    notifications: root.notifications,
    control,
    features: agentPartsOf(used),
    tasks: [...used, replication],
    fromAgents: consumers.fromAgents,
    handler: registryApi(basics, ports, control, used),
  }
}

interface Surroundings extends Place, Pick<Parts, 'tokens'> {
  readonly scope: Pick<Scope, 'tools' | 'conditions'>
}

/** `controlOf` is called for each request, because access control is opened on these ports. */
function portsOf(
  { config }: Basics,
  { registry, namespaces, tokens, scope: { tools, conditions } }: Surroundings,
  controlOf: () => Role['control'],
): { readonly ports: ServerPorts; readonly replication: Replication } {
  const replication = new Replication({ registry, tokens, tools }, config.primaryDatacenter)
  conditions.add(() => replication.conditions())
  const replicator = config.primaryDatacenter === config.datacenter ? undefined : replication
  const callerOf: ServerPorts['callerOf'] = async (secret) => controlOf()?.callers.of(secret)
  return {
    ports: { config, tools, conditions, registry, namespaces, tokens, replicator, callerOf },
    replication,
  }
}

const agentPartsOf = (used: readonly FeatureOnServer[]): Role['features'] =>
  used.map(({ agentHandlers }) => ({ handlers: agentHandlers }))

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
