/** The listener of a gRPC server that is a native service: mutual TLS, and its intentions as access rules. */
import { isIP } from 'node:net'
import { parseAddress, type Address } from '../../../base/net/address.ts'
import type { IntentionPermission } from '../entries/kinds/service-intentions.ts'
import { extension, resource, socketAddress } from '../envoy/json.ts'
import { requestRules } from '../envoy/rbac.ts'
import { anyHost, everyPath } from '../envoy/routes.ts'
import type { Intentions } from '../watch/proxy-state.ts'
import type { Resource } from '../xds/resource.ts'
import { serverListenerPrefix } from './bootstrap.ts'
import { isHiddenByGrpc } from '../intentions/hidden-headers.ts'
import { connectionManager, portable, tlsFromFiles } from './json.ts'

export const denyAll: Intentions = { list: [], defaultAllow: false }

/** Undefined unless the name ends in an IP address and a port. */
export function listeningAddress(name: string): Address | undefined {
  const address = parseAddress(name.slice(serverListenerPrefix.length), -1)
  return address && address.port >= 0 && isIP(address.host) !== 0 ? address : undefined
}

interface Guard {
  readonly intentions: Intentions
  readonly trustDomain: string
}

export function serverListener(name: string, { host, port }: Address, guard: Guard): Resource {
  const list = guard.intentions.list.map((each) => ({
    ...each,
    permissions: each.permissions.map(enforceable),
  }))
  const rules = portable(requestRules({ ...guard.intentions, list }, guard.trustDomain))
  const routes = { name, virtual_hosts: [anyHost(name, [{ match: everyPath, non_forwarding_action: {} }])] }
  const manager = connectionManager({ route_config: routes }, [
    extension('intentions', 'filters.http.rbac.v3.RBAC', { rules }),
  ])
  return resource('listener', name, {
    address: socketAddress(host, port),
    traffic_direction: 'INBOUND',
    filter_chains: [{ name: 'mesh', filters: [manager], transport_socket: tlsFromFiles('Downstream') }],
  })
}

/** A permission that cannot be checked denies all the calls that it might be about. */
function enforceable(permission: IntentionPermission): IntentionPermission {
  const { http } = permission
  if (!http?.header.some(({ name }) => isHiddenByGrpc(name))) return permission
  return {
    ...permission,
    action: 'deny',
    http: { ...http, header: http.header.filter(({ name }) => !isHiddenByGrpc(name)) },
  }
}
