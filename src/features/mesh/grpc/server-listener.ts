/** The listener of a gRPC server that is a native service: mutual TLS, and its intentions as access rules. */
import { isIP } from 'node:net'
import { parseAddress, type Address } from '../../../base/address.ts'
import type { IntentionPermission } from '../entries/kinds/service-intentions.ts'
import { extension, regex, resource, socketAddress } from '../envoy/json.ts'
import { requestRules, urlPath, type Matchers } from '../envoy/rbac.ts'
import { anyHost, everyPath } from '../envoy/routes.ts'
import { denyAll, type Intentions } from '../watch/proxy-state.ts'
import type { Resource } from '../envoy/resource.ts'
import { serverListenerPrefix } from './bootstrap.ts'
import { isHiddenByGrpc } from '../entries/hidden-headers.ts'
import { connectionManager, portable, tlsFromFiles } from './json.ts'

/** Undefined unless the name ends in an IP address and a port. */
export function listeningAddress(name: string): Address | undefined {
  const address = parseAddress(name.slice(serverListenerPrefix.length), -1)
  return address && address.port >= 0 && isIP(address.host) !== 0 ? address : undefined
}

/**
 * These matchers add no patterns beyond the user's own, because the Node.js library compiles each pattern on every update and
 * never frees it. A library looks up a method by its exact path, so a deny needs no alternative spellings.
 */
const matchers: Matchers = {
  anyService: (trustDomain) => ({ prefix: `spiffe://${trustDomain}/ns/default/dc/` }),
  path({ pathExact: exact, pathPrefix: prefix, pathRegex }) {
    if (exact !== '') return urlPath({ exact })
    if (prefix !== '') return urlPath({ prefix })
    return pathRegex === '' ? undefined : urlPath(regex(pathRegex))
  },
  // Some grpc-go releases also accept a method path without the leading slash.
  evasive: { not_rule: urlPath({ prefix: '/' }) },
}

interface Guard {
  readonly service: string
  readonly intentions: Intentions
  readonly trustDomain: string
}

export function serverListener(name: string, address: Address, guard: Guard): Resource {
  const denial = listenerWith(name, address, { ...guard, intentions: denyAll })
  const fallback = { kind: 'deny', service: guard.service, denial, secrets: [] } as const
  return { ...listenerWith(name, address, guard), fallback }
}

function listenerWith(name: string, { host, port }: Address, guard: Guard): Resource {
  const list = guard.intentions.list.map((each) => ({
    ...each,
    permissions: each.permissions.map(enforceable).map(withoutMethods),
  }))
  const rules = portable(requestRules({ ...guard.intentions, list }, guard.trustDomain, matchers))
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

/** Every call is a POST. A permission for other methods gets a path that never matches, so that it still counts as a permission. */
function withoutMethods(permission: IntentionPermission): IntentionPermission {
  const { http } = permission
  if (!http || http.methods.length === 0) return permission
  const never = http.methods.includes('POST') ? {} : { pathExact: 'not-a-call' }
  return { ...permission, http: { ...http, ...never, methods: [] } }
}

/** A permission that cannot be evaluated denies all calls that it might apply to. */
function enforceable(permission: IntentionPermission): IntentionPermission {
  const { http } = permission
  if (!http?.header.some(({ name }) => isHiddenByGrpc(name))) return permission
  return {
    ...permission,
    action: 'deny',
    http: { ...http, header: http.header.filter(({ name }) => !isHiddenByGrpc(name)) },
  }
}
