/** What agents and servers both enforce for requests outside `default`. */
import type { ServiceData } from '../../state/records.ts'
import { badRequest, failure } from '../../base/failure.ts'
import { namespaceFault, namespaceHeader, meshFault } from '../../domain/namespace.ts'
import type { ApiReply } from '../../ports/request.ts'
import type { ClassifiedRequest, RouteFacts } from '../../ports/route.ts'

/** A path without a route keeps its namespace, because a newer server may know it. */
export const isServedInNamespaces = ({ namespaces, pattern }: RouteFacts): boolean =>
  namespaces === 'each' || pattern === ''

export const isSharedRoute = ({ namespaces = 'default-only' }: RouteFacts): boolean =>
  namespaces !== 'each' && namespaces !== 'default-only'

export function requireValidName(name: string): void {
  const fault = namespaceFault(name)
  if (fault !== undefined) throw badRequest(fault)
}

export function onlyInDefaultError({ route }: ClassifiedRequest, name: string): Error {
  const reason = `${route.pattern} exists only in the namespace default, but this request is for ${JSON.stringify(name)}; name default with ?ns=default or -namespace=default, or use a separate cluster`
  return failure('namespace.unsupported', { reason })
}

const drainRemedy = ", or drain a host in one with 'proconsul maint -node=NODE -namespace=NAME'"

export function affectsAllError({ method, route }: ClassifiedRequest, name: string): Error {
  const remedy = route.needsAccessControl
    ? 'leave the namespace out, and grant rights in it with a namespace block in a policy'
    : `leave the namespace out if you mean that${route.answeredBy === 'this-agent' ? drainRemedy : ''}`
  const reason = `${method} ${route.pattern} affects all namespaces, not only ${JSON.stringify(name.slice(0, 80))}; ${remedy}`
  return failure('namespace.unsupported', { reason })
}

export function withNamespaceHeader(name: string, reply: ApiReply): ApiReply {
  return reply.headers[namespaceHeader]
    ? reply
    : { ...reply, headers: { ...reply.headers, [namespaceHeader]: name } }
}

export function refuseMesh(service: ServiceData | undefined, namespace: string): void {
  const reason = service && meshFault(service, namespace)
  if (reason !== undefined) throw failure('namespace.unsupported', { reason })
}
