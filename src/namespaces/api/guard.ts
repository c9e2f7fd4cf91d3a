/**
 * What a namespace listener or a strict port refuses. Pure.
 *
 * Many clients accept an address with `/ns/dev`, and silently drop the path. Their requests name nothing, and
 * land in `default`: dev's Patroni has become production's primary that way. Others send back the namespace of a
 * record that they have read, so an import for dev overwrites prod. Only the port can notice either.
 */
import { failure } from '../../base/failure.ts'
import { defaultNamespace, portServes, type PortRule } from '../../domain/namespace.ts'
import type { ApiReply } from '../../ports/request.ts'
import { observerHeader, type ClassifiedRequest } from '../../ports/route.ts'
import { namesOutsideBody } from './named.ts'

/** For a route that is not shared. `named` is undefined unless the caller has named a namespace. */
export function errorForName(rule: PortRule, named: string | undefined): Error | undefined {
  if (portServes(rule, named)) return undefined
  if (named === undefined) {
    const reason =
      'This port needs a namespace, because of strict_namespaces; name one with ?ns, -namespace or CONSUL_NAMESPACE, or use its port in namespace_listeners'
    return failure('namespace.required', { reason })
  }
  const reason = `This port serves only the namespace "${rule.namespace}", but the request names ${JSON.stringify(named.slice(0, 80))}; remove that name from the request or the imported file, or use another port`
  return failure('namespace.not-served', { reason })
}

/** Shared reads always pass, because probes, metrics and backups name no namespace. */
export function errorForSharedRoute({ kind }: PortRule, request: ClassifiedRequest): Error | undefined {
  const { method, route, listener } = request
  if (kind === 'open' || !route.isWrite || route.isForPrograms) return undefined
  if (listener) {
    const reason = `${method} ${route.pattern} reaches beyond the namespace "${listener.namespace}" of this port; use the agent's ordinary port`
    return failure('namespace.not-served', { reason })
  }
  if (!route.needsDefaultAt?.includes(kind)) return undefined
  if (namesOutsideBody(request).some(({ name }) => name === defaultNamespace)) return undefined
  const reason = `${method} ${route.pattern} can affect any namespace, and this agent has strict_namespaces; confirm it with -namespace=default or ?ns=default`
  return failure('namespace.required', { reason })
}

/**
 * A program such as consul-esm asks each listed namespace, and gives up its whole pass at the first refusal. So a
 * fixed port lists only what it serves. The web UI and our commands get all: with a shortened list, a restore would
 * report on one namespace as if there were no others.
 */
export function bodyAtFixedPort(
  only: string,
  { route, headers }: ClassifiedRequest,
  reply: ApiReply,
): Buffer {
  if (!route.listsNamespaces || reply.status !== 200 || observerHeader in headers) return reply.body
  const all = JSON.parse(reply.body.toString()) as readonly { readonly Name: string }[]
  return Buffer.from(JSON.stringify(all.filter(({ Name }) => Name === only)))
}
