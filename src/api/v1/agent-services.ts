import { createHash } from 'node:crypto'
import { isIP } from 'node:net'
import { plainHost } from '../../base/ip.ts'
import { withNamespace } from '../../consul-json/namespace.ts'
import { compareKeys } from '../../base/order.ts'
import type { LocalAgent, ServiceOwner } from '../../ports/local-services.ts'
import type { ApiReply } from '../../ports/request.ts'
import { failure, type RegistryError } from '../../base/failure.ts'
import { warningsHeaders } from '../../domain/warnings-header.ts'
import { listenerFault, proxyWarnings } from '../../consul-json/proxy-advice.ts'
import type { ServiceData } from '../../state/records.ts'
import type { AgentContext, OwnerContext } from '../agent-context.ts'
import type { Call } from '../call.ts'
import { agentServiceFields } from '../filter/fields.ts'
import { filterInSteps } from '../../base/steps.ts'
import { filterOf } from '../filter/filter.ts'
import { readServiceBody, serviceRegistration } from '../../consul-json/agent-service-body.ts'
import { decodeBody } from '../../records/decode.ts'
import { agentServiceJson } from '../../consul-json/service.ts'
import { parseFlag } from '../../formats/parse-flag.ts'
import type { QueryString } from '../query-string.ts'
import { waitOf } from '../reading/read-options.ts'
import { tokenOf, type Rights } from '../rights.ts'
import { emptyReply, jsonReply, textReply } from '../replies.ts'
import { requireOwnNames } from './catalog-rights.ts'
import { requireServiceChecks } from './check-rights.ts'
import { forgetExpired } from './expired-instances.ts'

export async function list(
  { self, local }: AgentContext,
  { query, request, rights }: Call,
): Promise<ApiReply> {
  const { keep } = filterOf(query, agentServiceFields)
  const { rows, headers } = rights.shown([...local.services()], ([, { name }]) => {
    return { resource: 'service', access: 'read', name }
  })
  const services = rows.toSorted(compareKeys)
  const denials = denialsOfServices(local)
  const shown = services.map(([id, service]) => {
    const json = withNamespace(agentServiceJson(service, self.datacenter), request.namespace)
    return [id, withSyncError(json, denials.get(id))] as const
  })
  return jsonReply(
    Object.fromEntries(await filterInSteps(shown, ([, service]) => keep(service))),
    200,
    headers,
  )
}

/** By service ID, for the services themselves and their checks. */
function denialsOfServices(local: LocalAgent): ReadonlyMap<string, string> {
  const denials = local.denials()
  const found = new Map<string, string>()
  if (denials.size === 0) return found
  const owned = [...local.checks().values()].map(({ id, serviceId }) => [serviceId, `check ${id}`] as const)
  const own = [...local.services().keys()].map((id) => [id, `service ${id}`] as const)
  for (const [id, name] of [...owned, ...own]) {
    const reason = denials.get(name)
    if (reason !== undefined) found.set(id, reason)
  }
  return found
}

/** Not in Consul: why the service is out of sync with the catalog. */
export function withSyncError(json: object, reason: string | undefined): object {
  return reason === undefined ? json : { ...json, SyncError: reason }
}

/** How long a read without `?hash` waits for the defaults of a proxy. */
const completionMsMax = 5_000

/** With `?hash`, waits until the service no longer has that hash. Proxies configure themselves from it. */
export async function read(
  { self, local, clock }: OwnerContext,
  { rest: id, query, request, rights }: Call,
): Promise<ApiReply> {
  const known = query.first('hash')
  const look = (): ServiceData => {
    const service = local.services().get(id)
    if (!service) throw failure('api.not-found', { reason: `unknown service ID: ${id}` })
    rights.require('service', 'read', service.name)
    return service
  }
  const isNews = (service: ServiceData): boolean =>
    !local.table?.incomplete.has(id) && (known === undefined || contentHash(service) !== known)
  const askedMs = waitOf(query)
  const waitMs = known ? askedMs : completionMsMax
  if (!isNews(look()) && !request.cancellation.cancelled) {
    await new Promise<void>((resolve) => {
      const end = (): void => {
        for (const forget of endings) forget()
        resolve()
      }
      const endings = [
        clock.after(waitMs, end),
        request.cancellation.onCancel(end),
        local.onServicesChanged(() => {
          const service = local.services().get(id)
          if (!service || isNews(service)) end()
        }),
      ]
    })
    await rights.renew()
  }
  const service = look()
  const reason = local.table?.incomplete.get(id)
  if (reason !== undefined)
    return textReply(503, `the proxy ${id} cannot be shown yet, because ${reason}; try again`)
  const hash = contentHash(service)
  return jsonReply(withNamespace(agentServiceJson(service, self.datacenter, hash), request.namespace), 200, {
    'X-Consul-Contenthash': hash,
  })
}

/** Each check has a timer and a file of its own. */
export const serviceChecksMax = 1_024

const hasTooManyChecks = (body?: { readonly Checks: readonly unknown[] }): boolean =>
  body !== undefined && body.Checks.length > serviceChecksMax

/** DNS answers with these. Stored registrations and files are not checked, so that they keep loading. */
function taggedAddressFault({ taggedAddresses = {} }: ServiceData): string | undefined {
  for (const [name, { address }] of Object.entries(taggedAddresses)) {
    const family = /^[lw]an_ipv([46])$/.exec(name)?.[1]
    if (family !== undefined && ![address, plainHost(address)].map(isIP).includes(Number(family)))
      return `Service tagged address "${name}" must be a valid ipv${family} address, got ${JSON.stringify(address)}`
  }
  return undefined
}

export async function register(context: OwnerContext, { request, query, rights }: Call): Promise<ApiReply> {
  const { local } = context
  const body = decodeBody(request.body, readServiceBody)
  const { length } = [body, body.Connect?.SidecarService].find(hasTooManyChecks)?.Checks ?? []
  if (length > 0) {
    const reason = `Checks has ${length} entries, but a service may have at most ${serviceChecksMax}`
    throw failure('api.bad-request', { reason })
  }
  const registration = serviceRegistration(body, local.services())
  const { service, checks, sidecar } = registration
  for (const each of sidecar ? [registration, sidecar] : [registration]) {
    requireOwnNames(rights, each.service)
    const fault = listenerFault(each.service) ?? taggedAddressFault(each.service)
    if (fault !== undefined) throw failure('api.bad-request', { reason: `Validation failed: ${fault}` })
    const before = local.services().get(each.service.id)
    if (before) rights.require('service', 'write', before.name)
    requireServiceChecks(context, rights, { serviceId: each.service.id, checks: each.checks })
  }
  const replace = query.first('replace-existing-checks')
  await local.registerService(
    service,
    checks,
    replace === '' || replace === 'true',
    tokenOf(request),
    sidecar,
  )
  const warnings = (sidecar ? [service, sidecar.service] : [service]).flatMap((each) =>
    proxyWarnings(each).map((warning) => `${each.id}: ${warning}`),
  )
  return { ...emptyReply, headers: { ...emptyReply.headers, ...warningsHeaders(warnings) } }
}

export async function deregister(context: OwnerContext, call: Call): Promise<ApiReply> {
  const [{ local }, { rest: id, rights }] = [context, call]
  if (!local.services().get(id)) {
    await forgetExpired(context, call, 'service')
    throw unknownService(id)
  }
  requireWrite(local, id, rights)
  if (await local.deregisterService(id)) return emptyReply
  throw unknownService(id)
}

/** Throws `access.denied`, or `api.not-found` if there is no such service. */
function requireWrite(local: ServiceOwner, id: string, rights: Rights): void {
  const service = local.services().get(id)
  if (!service) throw unknownService(id)
  rights.require('service', 'write', service.name)
}

function unknownService(id: string): RegistryError {
  const hint = 'Ensure that the service ID is passed, not the service name.'
  return failure('api.not-found', { reason: `Unknown service ID ${JSON.stringify(id)}. ${hint}` })
}

export function setNodeMaintenance({ local }: OwnerContext, { query, request }: Call): Promise<ApiReply> {
  return maintain(local, query, undefined, tokenOf(request))
}

export function setMaintenance(
  { local }: OwnerContext,
  { rest: id, query, rights }: Call,
): Promise<ApiReply> {
  if (id === '') throw failure('api.bad-request', { reason: 'Missing service ID' })
  if (rights.authorizer) requireWrite(local, id, rights)
  return maintain(local, query, id)
}

async function maintain(
  local: ServiceOwner,
  query: QueryString,
  serviceId: string | undefined,
  token?: string,
): Promise<ApiReply> {
  const enable = query.first('enable')
  if (enable === undefined) throw failure('api.bad-request', { reason: 'Missing value for enable' })
  const enabled = parseFlag(enable)
  if (enabled === undefined) {
    throw failure('api.bad-request', { reason: `Invalid value for enable: ${JSON.stringify(enable)}` })
  }
  const reason = enabled ? (query.first('reason') ?? '') : undefined
  if (await local.setMaintenance(serviceId, reason, token)) return emptyReply
  throw unknownService(serviceId ?? '')
}

/** Every waiting read looks at its service after each change of any service. */
const contentHashes = new WeakMap<ServiceData, string>()

function contentHash(service: ServiceData): string {
  return contentHashes.getOrInsertComputed(service, () =>
    createHash('sha256')
      .update(JSON.stringify(agentServiceJson(service, '')))
      .digest('hex')
      .slice(0, 16),
  )
}
