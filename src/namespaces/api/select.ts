/**
 * Decides which namespace a request means.
 *
 * Only the request and its port count. If the token did, a program would change its
 * environment whenever no server could resolve that token. The first agent decides, and removes the names
 * from the request. Otherwise a server with another `default_namespace` would decide again, and a cache that
 * ignores headers would give prod's answer to dev. From here on, an undefined `namespace` is `default`.
 */
import { RegistryError } from '../../base/failure.ts'
import {
  defaultNamespace,
  listenerHeader,
  onlyNamespaceHeader,
  onlyNamespaceOf,
  openPort,
  type PortRule,
  withNamespacePrefix,
} from '../../base/rules/namespace.ts'
import { replyOf, type ApiReply } from '../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../ports/route.ts'
import { bodyAtFixedPort, errorForName, errorForSharedRoute } from './guard.ts'
import {
  consulNamespaceHeader,
  namesOutsideBody,
  namedNamespace,
  mayNameNamespace,
  withoutNames,
} from './named.ts'
import {
  affectsAllError,
  withNamespaceHeader,
  isServedInNamespaces,
  isSharedRoute,
  onlyInDefaultError,
  requireValidName,
} from './rules.ts'

export interface SelectionParts {
  /** That of the ordinary ports. */
  readonly rule: PortRule
  readonly onRefusal: (request: ClassifiedRequest, rule: PortRule) => void
  /** Handles a request outside `default`. */
  readonly handle: (name: string, request: ClassifiedRequest) => Promise<ApiReply>
  readonly mayExist: (name: string) => Promise<boolean>
}

export function selectNamespace(parts: SelectionParts, inDefault: ClassifiedHandler): ClassifiedHandler {
  // Watches and the Kubernetes sync come from the configuration, not through a port.
  const unguarded = openPort(parts.rule.namespace)
  return (request) => {
    const rule = request.listener ?? (request.isForProgram ? unguarded : parts.rule)
    if (rule.kind === 'open' && rule.namespace === defaultNamespace && !mayNameNamespace(request))
      return inDefault(request)
    const isShared = isSharedRoute(request.route)
    const answered = (isShared ? handleShared : handleSelected)(parts, rule, inDefault, request)
    const only = onlyNamespaceOf(rule)
    if (only === undefined) return answered
    return answered.then((reply) => {
      const headers: Record<string, string> = { ...reply.headers, [onlyNamespaceHeader]: only }
      if (isShared && request.listener) headers[listenerHeader] = 'true'
      return { ...reply, headers, body: bodyAtFixedPort(only, request, reply) }
    })
  }
}

function report({ onRefusal }: SelectionParts, rule: PortRule, request: ClassifiedRequest): void {
  // In a trial, an HTTP thread would answer the next caller from its cache, and the counter would stand still.
  request.lease?.end()
  onRefusal(request, rule)
}

async function handleSelected(
  parts: SelectionParts,
  rule: PortRule,
  inDefault: ClassifiedHandler,
  request: ClassifiedRequest,
): Promise<ApiReply> {
  try {
    const { name: chosen, isImplied, body } = namedNamespace(request, rule.namespace)
    const refusal = errorForName(rule, isImplied ? undefined : chosen)
    if (refusal) report(parts, rule, request)
    if (refusal && !rule.isTrial) return replyOf(refusal)
    const name = chosen ?? rule.namespace
    const rest = body === request.body ? request : { ...request, body }
    if (name === defaultNamespace) return withPrefixInRedirect(chosen, await inDefault(withoutNames(rest)))
    requireValidName(name)
    const reply = isServedInNamespaces(request.route)
      ? await parts.handle(name, withoutNames(rest, name))
      : replyOf(onlyInDefaultError(request, name))
    return withPrefixInRedirect(chosen, withNamespaceHeader(name, reply))
  } catch (error) {
    if (error instanceof RegistryError) return replyOf(error)
    throw error
  }
}

async function handleShared(
  parts: SelectionParts,
  rule: PortRule,
  inDefault: ClassifiedHandler,
  request: ClassifiedRequest,
): Promise<ApiReply> {
  const refusal = errorForSharedRoute(rule, request)
  if (refusal) report(parts, rule, request)
  if (refusal && !rule.isTrial) return replyOf(refusal)
  const { namespaces, answeredBy } = request.route
  const rest = withoutNames(request)
  const names = new Set(namesOutsideBody(request).map(({ name }) => name))
  names.delete(defaultNamespace)
  const [name] = names
  if (namespaces === 'shared' || name === undefined) return inDefault(rest)
  if (namespaces === 'unless-named' || names.size > 1) return replyOf(affectsAllError(request, name))
  // The server that handles it knows best, and may be in another datacenter. An older one ignores the header.
  if (answeredBy !== 'this-agent')
    return inDefault({ ...rest, headers: { ...rest.headers, [consulNamespaceHeader]: name } })
  return (await parts.mayExist(name)) ? replyOf(affectsAllError(request, name)) : inDefault(rest)
}

/** The handler never saw the name, so its redirect would lead the caller from dev to the agent's default. */
function withPrefixInRedirect(chosen: string | undefined, reply: ApiReply): ApiReply {
  if (reply.status !== 307) return reply
  return {
    ...reply,
    headers: { ...reply.headers, Location: withNamespacePrefix(chosen, reply.headers['Location'] ?? '') },
  }
}
