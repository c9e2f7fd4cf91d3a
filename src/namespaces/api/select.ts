/**
 * Decides which namespace a request means.
 *
 * Only the request and its port count. If the token did, a program would change its
 * environment whenever no server could resolve that token. The first agent decides, and removes the names
 * from the request. Otherwise a server with another `default_namespace` would decide again, and a cache that
 * ignores headers would give prod's answer to dev.
 */
import { RegistryError } from '../../base/failure.ts'
import {
  defaultNamespace,
  listenerHeader,
  namespaceHeader,
  onlyNamespaceHeader,
  onlyNamespaceOf,
  openPort,
  type PortRule,
  withNamespacePrefix,
} from '../../domain/namespace.ts'
import { replyOf, type ApiReply } from '../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../ports/route.ts'
import { bodyAtFixedPort, errorForName, errorForSharedRoute } from './guard.ts'
import {
  consulNamespaceHeader,
  namesOutsideBody,
  namespaceNamedIn,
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
    const choose = isSharedRoute(request.route) ? handleShared : handleSelected
    return choose(parts, rule, inDefault, request).then((answer) => finish(answer, rule, request))
  }
}

/** A reply, with the namespace outside `default` that it is about. */
interface Answer {
  readonly reply: ApiReply
  readonly namespace?: string
}

/** Says which namespace has answered, and which the port serves. Every reply of a listener passes here, so it is copied once. */
function finish({ reply, namespace }: Answer, rule: PortRule, request: ClassifiedRequest): ApiReply {
  const only = onlyNamespaceOf(rule)
  if (only === undefined) return namespace === undefined ? reply : withNamespaceHeader(namespace, reply)
  const headers: Record<string, string> = { ...reply.headers, [onlyNamespaceHeader]: only }
  if (namespace !== undefined) headers[namespaceHeader] ||= namespace
  if (request.listener && isSharedRoute(request.route)) headers[listenerHeader] = 'true'
  return { ...reply, headers, body: bodyAtFixedPort(only, request, reply) }
}

/** Reports the guard's error, if there is one. Returns the reply for it, except in a trial. */
function refuse(
  { onRefusal }: SelectionParts,
  rule: PortRule,
  request: ClassifiedRequest,
  error: Error | undefined,
): ApiReply | undefined {
  if (!error) return undefined
  // In a trial, an HTTP thread would answer the next caller from its cache, and the counter would stand still.
  request.lease?.end()
  onRefusal(request, rule)
  return rule.isTrial ? undefined : replyOf(error)
}

async function handleSelected(
  parts: SelectionParts,
  rule: PortRule,
  inDefault: ClassifiedHandler,
  request: ClassifiedRequest,
): Promise<Answer> {
  try {
    const { name: chosen, isImplied, body } = namespaceNamedIn(request, rule.namespace)
    const refusal = refuse(parts, rule, request, errorForName(rule, isImplied ? undefined : chosen))
    if (refusal) return { reply: refusal }
    const name = chosen ?? rule.namespace
    const rest = body === request.body ? request : { ...request, body }
    if (name === defaultNamespace)
      return { reply: withPrefixInRedirect(chosen, await inDefault(withoutNames(rest))) }
    requireValidName(name)
    const reply = isServedInNamespaces(request.route)
      ? await parts.handle(name, withoutNames(rest, name))
      : replyOf(onlyInDefaultError(request, name))
    return { reply: withPrefixInRedirect(chosen, reply), namespace: name }
  } catch (error) {
    if (error instanceof RegistryError) return { reply: replyOf(error) }
    throw error
  }
}

async function handleShared(
  parts: SelectionParts,
  rule: PortRule,
  inDefault: ClassifiedHandler,
  request: ClassifiedRequest,
): Promise<Answer> {
  const refusal = refuse(parts, rule, request, errorForSharedRoute(rule, request))
  return { reply: refusal ?? (await answerShared(parts, inDefault, request)) }
}

async function answerShared(
  parts: SelectionParts,
  inDefault: ClassifiedHandler,
  request: ClassifiedRequest,
): Promise<ApiReply> {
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
