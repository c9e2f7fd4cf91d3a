/** On every server: passes writes to the agent's routes on to the leader, unless they are about this server's own services. */
import type { AgentContext } from '../../api/agent-context.ts'
import type { Call } from '../../api/call.ts'
import { tokenHeaders } from '../../api/rights.ts'
import { agentRoutes } from '../../api/routing/agent-routes.ts'
import type { BoundRoute } from '../../api/routing/route.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import { parseAddress } from '../../base/net/address.ts'
import { readServiceBody, serviceRegistration } from '../../consul-json/agent-service-body.ts'
import { readCheckBody } from '../../consul-json/check-body.ts'
import type { AddressGuard } from '../../ports/local-services.ts'
import type { ApiHandler, ApiReply } from '../../ports/request.ts'
import { decodeBody } from '../../records/decode.ts'
import { hostHeader, ownerHeader } from './leader-handlers.ts'
import { chooseHost, normalIp, resolveHost } from './placement.ts'
import { agentFolder, ownerFolder, ownerRoutes } from './routes.ts'
import { instanceOf, instanceTable, type View } from './tables.ts'

export interface WriteParts {
  readonly view: View
  readonly guard: AddressGuard
  readonly isOwn: AddressGuard
  readonly ask: ApiHandler
  readonly log: Logger
}

/** The value for `hostHeader`, or undefined if the request is about this server's own service. */
type Destination = string | undefined

export function agentWrites(parts: WriteParts, core: AgentContext): readonly BoundRoute[] {
  const passedOn = new Set(ownerRoutes.map(({ pattern }) => pattern.replace(ownerFolder, agentFolder)))
  return agentRoutes
    .filter(({ isWrite, pattern }) => isWrite && passedOn.has(pattern))
    .map((route) => [
      route,
      async (call) => {
        const host = await destinationOf(parts, core, call)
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
  const { local } = core
  const { request, rest: id } = call
  const [subject, verb] = request.route.pattern.slice(agentFolder.length).split('/')
  if (subject === 'service' && verb === 'register') return hostOf(parts, core, call)
  if (subject === 'check' && verb !== 'register')
    return id === '' || local.checksForUpdate(id).length > 0 ? undefined : '-'
  const serviceId = subject === 'check' ? decodeBody(request.body, readCheckBody).ServiceID : id
  return serviceId === '' || local.services().has(serviceId) ? undefined : '-'
}

async function hostOf(
  parts: WriteParts,
  { local, clock }: AgentContext,
  { request, rights }: Call,
): Promise<Destination> {
  const { view, log } = parts
  const { service } = serviceRegistration(decodeBody(request.body, readServiceBody))
  if (local.services().has(service.id) || service.socketPath) return undefined
  // Callers without permission must not make this server resolve names.
  rights.require('service', 'write', service.name)
  if (service.address === '') {
    const first = request.headers['x-forwarded-for']?.split(',')[0]?.trim() ?? ''
    // Some load balancers add the port.
    const caller = normalIp(first) ?? normalIp(parseAddress(first, 0)?.host ?? '')
    return caller && chooseHost([caller], parts)
  }
  const addresses = await resolveHost(service.address, clock)
  if (addresses.length > 0) return chooseHost(addresses, parts)
  const known = instanceOf(view, service.id)
  if (known?.address === service.address) return view.catalog.nodeRecord(known.node)?.address
  log.warn('the address of a service cannot be resolved, so the service belongs to this server alone', {
    service: service.id,
    address: service.address,
  })
  return undefined
}

/** Resolves with undefined if the cluster has no cluster services yet, so that the agent answers as it did before. */
async function askLeader(
  { ask, view, log }: WriteParts,
  { request }: Call,
  host: string,
): Promise<ApiReply | undefined> {
  const { method, query, body, cancellation } = request
  const path = ownerFolder + request.path.slice(agentFolder.length)
  const headers = { ...tokenHeaders(request), [hostHeader]: host }
  const reply = await ask({ method, path, query, headers, body, cancellation })
  const { [ownerHeader]: owner, ...others } = reply.headers
  if (reply.status !== 404 || owner) return { ...reply, headers: others }
  const reason =
    'the leader takes no cluster services; upgrade all servers, and set cluster_services.enabled on them'
  if (view.rows(instanceTable).size > 0) throw failure('api.failed', { reason })
  if (host !== '-')
    log.warn(`a service of another host belongs to this server alone, because ${reason}`, { host })
  return undefined
}
