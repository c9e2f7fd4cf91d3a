/** Runs on every server: forwards writes on the agent's routes to the leader, unless they concern this server's own services. */
import type { AgentContext } from '../../api/agent-context.ts'
import type { Call } from '../../api/call.ts'
import { callerOf } from '../../api/caller-address.ts'
import { tokenHeaders } from '../../api/rights.ts'
import { agentRoutes } from '../../api/routing/agent-routes.ts'
import type { BoundRoute } from '../../api/routing/route.ts'
import { register as registerCheck } from '../../api/v1/agent-checks.ts'
import { setNodeMaintenance } from '../../api/v1/agent-services.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { parseFlag } from '../../formats/parse-flag.ts'
import { readServiceBody, serviceRegistration } from '../../consul-json/agent-service-body.ts'
import type { AddressGuard } from '../../ports/local-services.ts'
import { statesOf, type Namespaces } from '../../ports/namespaces.ts'
import type { ApiHandler, ApiReply, ApiRequest } from '../../ports/request.ts'
import { decodeBody } from '../../records/decode.ts'
import { claimsOn } from './claims.ts'
import { hostHeader, ownerHeader } from './leader-handlers.ts'
import { chooseHost, resolveHost } from './placement.ts'
import { agentPrefix, ownerPrefix, ownerRoutes } from './routes.ts'
import { instanceOf, instanceTable, isClusterNode, nodeNamesOf, type View } from './tables.ts'
import { isClustersCaller, targetOf } from './targets.ts'

export interface WriteParts {
  readonly view: View
  readonly namespaces: Namespaces
  readonly guard: AddressGuard
  readonly isOwn: AddressGuard
  readonly ask: ApiHandler
  readonly log: Logger
}

/** The value for `hostHeader`, or undefined if the request is about this server's own service. */
type Destination = string | undefined

const checkRegistration = agentRoutes.find(({ handler }) => handler === registerCheck)

export function agentWrites(parts: WriteParts, core: AgentContext): readonly BoundRoute[] {
  const passedOn = new Set(ownerRoutes.map(({ pattern }) => pattern.replace(ownerPrefix, agentPrefix)))
  return agentRoutes
    .filter(
      ({ isWrite, pattern, handler }) => handler === setNodeMaintenance || (isWrite && passedOn.has(pattern)),
    )
    .map((route) => [
      route,
      async (call) => {
        const isForNode = route.handler === setNodeMaintenance
        if (isForNode) refuseHostsMaintenance(parts, core, call)
        const host = isForNode ? undefined : await destinationOf(parts, core, call)
        const reply = host === undefined ? undefined : await askLeader(parts, call, host)
        return reply ?? route.handler(core, call)
      },
    ])
}

function destinationOf(
  parts: WriteParts,
  core: AgentContext,
  call: Call,
): Destination | Promise<Destination> {
  const target = targetOf(call)
  if (!target) return hostOf(parts, core, call)
  const { kind, id } = target
  const node =
    id === '' &&
    call.request.route === checkRegistration &&
    callersNode(parts.view, parts.isOwn, call.request)
  if (node)
    parts.log.warn(
      "a check without a ServiceID belongs to this server, and does not affect the caller's services",
      { caller: node },
    )
  const hasIt = kind === 'check' ? core.local.checksForUpdate(id).length > 0 : core.local.services().has(id)
  // The cluster may have a successor of this server's expired instance.
  if (core.local.restorable?.(kind, id).length && claimsOn(parts.view, target).length === 0) return undefined
  return id === '' || (hasIt && !isClustersCaller(parts, target, call.request)) ? undefined : '-'
}

async function hostOf(parts: WriteParts, { local, clock }: AgentContext, call: Call): Promise<Destination> {
  const { view, log, isOwn } = parts
  const { service } = serviceRegistration(decodeBody(call.request.body, readServiceBody))
  const { id, address } = service
  const own = local.services().get(id)
  if (service.socketPath || (own?.address && own.address === address)) return undefined
  // Callers without permission must not make this server resolve names.
  call.rights.require('service', 'write', service.name)
  // A service that is already registered locally on behalf of another host stays local, or it would exist twice.
  if (own?.address && !(await resolveHost(own.address, clock)).some((each) => isOwn(each))) return undefined
  const caller = callerOf(call.request)
  if (address === '' && caller === '') return undefined
  const addresses = address === '' ? [caller] : await resolveHost(address, clock)
  const host = chooseHost(addresses, parts)
  if (host !== undefined || addresses.some((each) => isOwn(each))) return host
  const known = instanceOf(view, id)
  if (addresses.length === 0 && known?.address === address)
    return view.catalog.nodeRecord(known.node)?.address
  if (known && !own) {
    const reason =
      `the service ID ${JSON.stringify(id)} belongs to the cluster, on ${known.node}, and ${address || caller} is not in ` +
      'cluster_services.allowed_cidrs; deregister the ID first, or add that network'
    throw failure('service.id-taken', { reason })
  }
  if (addresses.length === 0) {
    const fields = { service: id, address }
    log.warn("a service's address cannot be resolved, so the service belongs to this server alone", fields)
  }
  return undefined
}

/** A caller without an agent means its own host. Putting this server into maintenance would leave that host's instances serving. */
function refuseHostsMaintenance(
  { namespaces, isOwn }: WriteParts,
  { self }: AgentContext,
  { request, query, rights }: Call,
): void {
  const states = statesOf(namespaces.root.state, namespaces)
  const places = [...states].flatMap(([namespace, state]) => {
    const node = callersNode(state, isOwn, request)
    return node === undefined ? [] : { node, flag: states.size > 1 ? ` -namespace=${namespace}` : '' }
  })
  if (!places[0] || !parseFlag(query.first('enable') ?? '')) return
  rights.require('node', 'write', self.nodeName)
  const commands = places.map(({ node, flag }) => `'proconsul maint -enable -node=${node}${flag}'`)
  const reason =
    `this would put the server ${self.nodeName} into maintenance, not the services on ${places[0].node}, where the request came from; ` +
    `for those, run ${commands.join(' and ')}, and for the server, use -node=${self.nodeName}`
  throw failure('service.id-ambiguous', { reason })
}

/** Returns the node that holds the cluster services of the requesting host. */
function callersNode(
  { catalog }: Pick<View, 'catalog'>,
  isOwn: AddressGuard,
  request: ApiRequest,
): string | undefined {
  const caller = callerOf(request)
  if (caller === '' || isOwn(caller)) return undefined
  return nodeNamesOf(caller).find((name) => isClusterNode(catalog.nodeRecord(name)))
}

/** Resolves with undefined if the cluster has no cluster services yet, so that the agent handles the request itself. */
async function askLeader(
  { ask, view, log }: WriteParts,
  { request }: Call,
  host: string,
): Promise<ApiReply | undefined> {
  const { method, query, body, cancellation, hangUp } = request
  const path = ownerPrefix + request.path.slice(agentPrefix.length)
  const headers = { ...tokenHeaders(request), [hostHeader]: host, 'x-forwarded-for': callerOf(request) }
  const reply = await ask({
    method,
    namespace: defaultNamespace,
    path,
    query,
    headers,
    body,
    cancellation,
    hangUp,
  })
  const { [ownerHeader]: owner, ...others } = reply.headers
  if (reply.status !== 404 || owner) return { ...reply, headers: others }
  const reason = 'the leader does not accept cluster services; set cluster_services.enabled on all servers'
  if (view.rows(instanceTable).size > 0) throw failure('api.failed', { reason })
  if (host !== '-')
    log.warn(`a service on another host belongs to this server alone, because ${reason}`, { host })
  return undefined
}
