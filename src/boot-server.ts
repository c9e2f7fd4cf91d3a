/** Assembles what only servers have. Client agents never load this file, which saves them memory. */
import { createRegistryApi, type AccessControl, type RouteTable } from './api/index.ts'
import { aclSettings } from './features/acl/acl-settings.ts'
import { queryHandlers } from './features/queries/api.ts'
import { serverCallers } from './features/acl/tokens/agent-callers.ts'
import { startServer, type RunningServer, type ServerParts } from './server/server.ts'
import { certificateIssuer } from './agent/tls/client-authority.ts'
import type { Foundation } from './boot.ts'
import { methodsOf } from './consul-rpc/index.ts'
import { loadServerFeatures } from './features/feature.ts'
import { features } from './features/features.ts'
import { StateDirectory } from './dns/index.ts'
import type { Callers } from './ports/access.ts'

export { readRemains, writePeersFile } from './server/raft-group/recovery.ts'

interface Surroundings extends Pick<ServerParts, 'elsewhere'> {
  readonly routes: RouteTable
  readonly callersParts: Parameters<typeof serverCallers>[1]
  /** Undefined if access control is disabled. */
  readonly controlAccess: (callers: Callers) => AccessControl | undefined
}

export interface OpenServer {
  readonly server: RunningServer
  readonly access: AccessControl | undefined
}

export async function openServer(
  shared: Foundation,
  { routes, elsewhere, callersParts, controlAccess }: Surroundings,
): Promise<OpenServer> {
  const { config, nodeId, clock, fail } = shared
  const { holdMs, limits, queries, checksKeyNames, sessionTtlMinMs, coordinates } = config
  const settings = {
    ...limits,
    queries,
    checksKeyNames,
    sessionTtlMinMs,
    coordinates,
    defaultPolicy: config.acl.defaultPolicy,
  }
  const aclApi = config.acl.enabled ? await import('./features/acl/handlers.ts') : undefined
  let access: AccessControl | undefined
  const registryApi: ServerParts['registryApi'] = (registry, replicator) => {
    access = controlAccess(serverCallers(registry, callersParts))
    const names = new StateDirectory(registry.state, clock)
    const residentAt = (address: string) => names.addressOwner(address).run().value
    const acl = aclApi ? [aclApi.aclHandlers(aclSettings(config, { ...shared, replicator }))] : []
    return createRegistryApi(
      { ...shared, registry, residentAt, access, routes, features: [queryHandlers, ...acl] },
      settings,
    )
  }
  const certificateApi: ServerParts['certificateApi'] = (registry, { provesKey }) =>
    certificateIssuer({
      registry,
      callerOf: async (secret) => access?.callers.of(secret),
      ring: provesKey ? shared.keyrings.lan : undefined,
      datacenter: config.datacenter,
      domain: config.dns.domain,
      verifiesServerHostname: () => shared.credentials.settings?.verifyServerHostname ?? false,
    })
  const serverFeatures = await loadServerFeatures(features)
  const api = { methods: methodsOf(serverFeatures), classify: routes.classify, registryApi, certificateApi }
  const parts = { ...shared, ...api, elsewhere, onFatal: fail }
  const server = await startServer(parts, { config, nodeId, holdMs })
  return { server, access }
}
