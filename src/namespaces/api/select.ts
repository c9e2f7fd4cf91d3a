/**
 * Decides which namespace a request means. That follows from the request and the agent's configuration alone,
 * so it is the same during an outage. The first agent decides once, before any cache.
 */
import { RegistryError } from '../../base/failure.ts'
import { defaultNamespace, withNamespacePrefix } from '../../base/rules/namespace.ts'
import { replyOf, type ApiReply } from '../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../ports/route.ts'
import { choiceHeader, choicesOutsideBody, explicitChoice, mayChoose, withoutChoices } from './choice.ts'
import { affectsAll, fromNamespace, isServedInNamespaces, onlyInDefault, requireValidName } from './rules.ts'

export interface SelectionParts {
  /** The agent's `default_namespace`. */
  readonly home: string
  /** Handles a request outside `default`. */
  readonly handle: (name: string, request: ClassifiedRequest) => Promise<ApiReply>
  readonly mayExist: (name: string) => Promise<boolean>
}

export function selectNamespace(parts: SelectionParts, inDefault: ClassifiedHandler): ClassifiedHandler {
  return (request) => {
    if (parts.home === defaultNamespace && !mayChoose(request)) return inDefault(request)
    const isShared = request.route.namespaces !== undefined && request.route.namespaces !== 'each'
    return (isShared ? handleShared : handleSelected)(parts, inDefault, request)
  }
}

async function handleSelected(
  { home, handle }: SelectionParts,
  inDefault: ClassifiedHandler,
  request: ClassifiedRequest,
): Promise<ApiReply> {
  try {
    const { name: chosen, body } = explicitChoice(request, home)
    const name = chosen ?? home
    const rest = body === request.body ? request : { ...request, body }
    if (name === defaultNamespace) return keepingChoice(chosen, await inDefault(withoutChoices(rest)))
    requireValidName(name)
    const reply = isServedInNamespaces(request.route)
      ? await handle(name, withoutChoices(rest, name))
      : replyOf(onlyInDefault(request, name))
    return keepingChoice(chosen, fromNamespace(name, reply))
  } catch (error) {
    if (error instanceof RegistryError) return replyOf(error)
    throw error
  }
}

async function handleShared(
  { mayExist }: SelectionParts,
  inDefault: ClassifiedHandler,
  request: ClassifiedRequest,
): Promise<ApiReply> {
  const { namespaces, answeredBy } = request.route
  const rest = withoutChoices(request)
  const names = new Set(choicesOutsideBody(request).map(({ name }) => name))
  names.delete(defaultNamespace)
  const [name] = names
  if (namespaces === 'shared' || name === undefined) return inDefault(rest)
  if (namespaces === 'unless-named' || names.size > 1) return replyOf(affectsAll(request, name))
  // The server that handles it knows best, and may be in another datacenter. An older one ignores the header.
  if (answeredBy !== 'this-agent')
    return inDefault({ ...rest, headers: { ...rest.headers, [choiceHeader]: name } })
  return (await mayExist(name)) ? replyOf(affectsAll(request, name)) : inDefault(rest)
}

/** The handler has built its redirect from a request without the choice. */
function keepingChoice(chosen: string | undefined, reply: ApiReply): ApiReply {
  if (reply.status !== 307) return reply
  return {
    ...reply,
    headers: { ...reply.headers, Location: withNamespacePrefix(chosen, reply.headers['Location'] ?? '') },
  }
}
