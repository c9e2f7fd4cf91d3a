/** Assembles the parts that only servers have. */
import type { OpenApi } from './namespaces/server/namespaces.ts'
import type { Namespaces } from './ports/namespaces.ts'
import { boundTo } from './ports/request.ts'
import { controlIn } from './namespaces/access/control-in.ts'
import { certificateIssuer } from './agent/tls/client-authority.ts'
import { createRegistryApi, elsewhere } from './api/index.ts'
import type { Shutdown } from './base/shutdown.ts'
import type { Role, RoleParts } from './boot-client.ts'
import { serverLayers } from './boot-layers.ts'
import { methodsOf } from './consul-rpc/index.ts'
import { StateDirectory } from './dns/index.ts'
import { openServerConsumers } from './features/consumers/server.ts'
import { loadServerFeatures, loadTables, openFeatures, type ServerFeature } from './features/feature.ts'
import { features } from './features/features.ts'
import { openNotifications, type Notifications } from './features/notifications/server.ts'
import { Replication } from './follow/replication.ts'
import type { Caller } from './ports/access.ts'
import type { Registry } from './ports/registry.ts'
import { openServer, type ServerApi } from './server/server.ts'

export { recoverNodeId } from './server/raft-group/origin.ts'
export { readRemains, writePeersFile } from './server/raft-group/recovery.ts'

type Api = ServerApi & Pick<Role, 'control' | 'features'> & { readonly notifications: Notifications }

interface ApiPlace {
  readonly registry: Registry
  readonly namespaces: Namespaces
  /** Undefined in `default`. */
  readonly inside: Parameters<OpenApi<Api>>[2]
}

export async function openServerRole(parts: RoleParts, shutdown: Shutdown): Promise<Role> {
  const { config, nodeId, limits, tools, network, resources, routes, openScope, onFatal } = parts
  const serverFeatures = await loadServerFeatures(features)
  const namespaced = await loadServerFeatures(features.filter(({ isNamespaced }) => isNamespaced))
  const tables = await loadTables(features)
  const { self, registry, api, namespaces, handler, joinCluster, stop } = await openServer<Api>({
    config,
    nodeId,
    limits,
    tools,
    network,
    resources,
    tables,
    readSnapshot: async (paths, read) =>
      (await import('./archive/snapshot-file.ts')).readSnapshotFile(paths, tables, read),
    methods: methodsOf(serverFeatures),
    classify: routes.classify,
    elsewhere: (request) => elsewhere(request, config.datacenter),
    stackLayers: serverLayers,
    openApi: (opened, all, inside) =>
      openApi({ registry: opened, namespaces: all, inside }, inside ? namespaced : serverFeatures, parts),
    openScope,
    onFatal,
  })
  shutdown.push(stop)
  return {
    handler,
    control: api.control,
    features: api.features,
    server: self,
    registry,
    joinCluster,
    namespaces,
    uncached: handler,
    async inNamespace({ scope: { namespace }, existence }) {
      const served = namespaces.get(namespace)
      return {
        handler: served ? boundTo(namespace, handler) : existence.bind(namespace, handler),
        control: api.control && controlIn(api.control, namespace),
        features: (await served?.opened)?.features ?? [],
        ...(served && { registry: served.registry }),
      }
    },
  }
}

async function openApi(
  { registry, namespaces, inside }: ApiPlace,
  serverFeatures: readonly ServerFeature[],
  parts: RoleParts,
): Promise<Api> {
  const { config, network, routes, access } = parts
  const { tools, conditions } = inside?.scope ?? {
    tools: parts.tools,
    conditions: parts.resources.conditions,
  }
  const { clock, random, log, metrics } = tools
  const tokens = access?.tokens
  const { datacenter, primaryDatacenter: primary } = config
  const replication = new Replication({ registry, tokens, tools }, primary)
  conditions.add(() => replication.conditions())
  const replicator = primary === datacenter ? undefined : replication
  const basics = { config, tools, conditions, registry, namespaces, tokens, replicator }
  const acl = inside
    ? undefined
    : tokens && (await import('./features/acl/on-server.ts')).openServerAccess(basics, tokens)
  const control = inside
    ? inside.root.control && controlIn(inside.root.control, inside.scope.namespace)
    : acl?.control
  const callerOf = async (secret: string): Promise<Caller | undefined> => control?.callers.of(secret)
  const ports = { ...basics, callerOf }
  const consumers = openServerConsumers(ports, control?.callers)
  const declared = await openFeatures(serverFeatures, ports)
  const notifications = inside?.root.notifications ?? openNotifications(ports)
  const alerts = inside ? notifications.inNamespace(ports) : notifications
  const used = [...(acl ? [acl] : []), consumers, ...declared, alerts]
  const handlers = used.flatMap((feature) => feature.handlers ?? [])
  const names = new StateDirectory(registry.state, clock)
  const addressOwnerAt = (address: string) => names.addressOwner(address).run().value
  return {
    notifications,
    control,
    features: [
      ...used.map(({ agentHandlers }) => ({ handlers: agentHandlers })),
      { reconfigure: inside ? undefined : notifications.reconfigure },
    ],
    tasks: [...used, replication],
    fromAgents: consumers.fromAgents,
    handler: createRegistryApi(
      {
        registry,
        namespaces,
        clock,
        random,
        log,
        metrics,
        addressOwnerAt,
        routes,
        access: control,
        features: handlers,
        defaultPolicy: config.acl.defaultPolicy,
      },
      config,
    ),
    certificates: ({ provesKey, issuerKeyId }) =>
      certificateIssuer({
        issuerKeyId,
        registry,
        callerOf,
        ring: provesKey ? network.keyrings.lan : undefined,
        datacenter: config.datacenter,
        domain: config.dns.domain,
        verifiesServerHostname: () => network.credentials.settings?.verifyServerHostname ?? false,
      }),
  }
}
