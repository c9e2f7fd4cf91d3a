import type { ApiReply, ApiRequest } from '../ports/request.ts'
import type { ClassifiedHandler, RouteFacts } from '../ports/route.ts'
import { failure, RegistryError } from '../base/failure.ts'
import { InvariantViolation } from '../base/invariant.ts'
import type { Logger } from '../base/logger.ts'
import { callOf } from './call.ts'
import { routeTable } from './classify.ts'
import { refuseEnterprise } from './enterprise.ts'
import { loggableUrl } from './loggable-url.ts'
import { emptyReply, errorReply, movedReply, notAllowed } from './replies.ts'
import { rightsOf, type AccessControl } from './rights.ts'
import type { Route, Run } from './route-table.ts'
import { aclDisabled } from './v1/acl.ts'

/**
 * Handles requests with the handlers of these routes, if the caller has permission. Without `access`, everything is
 * allowed.
 */
export function dispatcher<Context>(
  routes: readonly Route<Context>[],
  context: Context,
  { log, access }: { readonly log: Logger; readonly access?: AccessControl | undefined },
): ClassifiedHandler {
  const runs = new Map(routes.map((route): [RouteFacts, Run<Context>] => [route, route.run]))
  return async (request) => {
    const run = runs.get(request.route)
    try {
      if (!run) return noRoute(request)
      if (request.route.needsAccessControl && !access) throw aclDisabled()
      const found = access && rightsOf(access, request)
      const call = callOf(request, found instanceof Promise ? await found : found)
      refuseEnterprise(request, call.query)
      const reply = await run(context, call)
      return reply.stream ? { ...reply, stream: withLog(reply.stream, log, request) } : reply
    } catch (error) {
      return failureReply(error, log, request)
    }
  }
}

function logFailure(log: Logger, request: ApiRequest, error: unknown): void {
  const [method, path] = [request.method, loggableUrl({ ...request, query: '' })]
  log.error('internal error while handling a request', { method, path, error })
}

/** Its reader only notices that the stream breaks. */
async function* withLog(
  stream: AsyncIterable<Buffer>,
  log: Logger,
  request: ApiRequest,
): AsyncGenerator<Buffer> {
  try {
    yield* stream
  } catch (error) {
    if (!(error instanceof RegistryError)) logFailure(log, request, error)
    throw error
  }
}

function noRoute({ method, path, query }: ApiRequest): ApiReply {
  const methods = routeTable.methodsOf(path)
  if (methods) {
    const allowed = ['OPTIONS', ...methods]
    if (method === 'OPTIONS') return { ...emptyReply, headers: { Allow: allowed.join(',') } }
    return notAllowed(method, allowed)
  }
  const below = `${path}/`
  if (routeTable.has(below)) return movedReply(below, query)
  const reason = 'Invalid URL path: not a recognized HTTP API endpoint\n'
  return errorReply(failure('api.not-found', { reason }))
}

/**
 * Expected failures become replies. So do internal errors of a single request, because otherwise clients could stop the
 * agent with it. A violated invariant of our data is rethrown.
 */
function failureReply(error: unknown, log: Logger, request: ApiRequest): ApiReply {
  if (error instanceof RegistryError) return errorReply(error)
  if (error instanceof InvariantViolation) throw error
  logFailure(log, request, error)
  return errorReply(failure('api.internal'))
}
