/** Handles an RPC call by sending a request to the HTTP API. */
import type { Cancellation } from '../base/cancellation.ts'
import { failure } from '../base/failure.ts'
import { InvariantViolation } from '../base/invariant.ts'
import { defaultNamespace } from '../domain/namespace.ts'
import { Malformed } from '../formats/msgpack/malformed.ts'
import type { Logger } from '../base/logger.ts'
import { textOf, type Scope } from '../formats/msgpack/value.ts'
import type { ApiHandler, ApiReply } from '../ports/request.ts'
import { foreignScopeIn, reportingUnread, scopeRefusal } from './arguments.ts'
import type { Answer, Call, Outcome } from './calls.ts'
import { jsonOf, queryOf, Unsupported, type Method, type Methods } from './methods/method.ts'

const nothing = Buffer.alloc(0)

export function answerWith(methods: Methods, handler: ApiHandler, log: Logger): Answer {
  const reportUnread = reportingUnread(log)
  return async (call, cancellation) => {
    const method = Object.hasOwn(methods, call.method) ? methods[call.method] : undefined
    if (!method) return { error: unknownMethod(call.method, methods) }
    const scope = foreignScopeIn(call.args)
    if (scope && !readsFromPeer(call, scope)) return { error: scopeRefusal(scope) }
    reportUnread(call)
    try {
      // This method gets the name of a datacenter as a peer name, and handles that itself.
      const peerName = call.method === 'Catalog.VirtualIPForService' ? undefined : scope?.name
      const reply = await request(method, call, { handler, cancellation, peerName })
      return isResult(method, reply)
        ? { result: method.result(jsonOf(reply), reply, call.args) }
        : errorOf(reply)
    } catch (error) {
      if (error instanceof InvariantViolation) throw error
      if (error instanceof Unsupported) return { error: `${call.method} is not supported: ${error.message}` }
      if (error instanceof Malformed)
        return { error: `invalid arguments for ${call.method}: ${error.message}` }
      log.error('internal error while answering a Consul agent', { method: call.method, error })
      return { error: failure('api.internal').message }
    }
  }
}

const catalogReads = /^(Health\.|Catalog\.(?!Register|Deregister)|Internal\.(NodeInfo|NodeDump|ServiceDump)$)/

/** These pass the name on as `?peer`, which their route answers or refuses. */
function readsFromPeer({ method }: Call, { field }: Scope): boolean {
  return field === 'PeerName' && catalogReads.test(method)
}

interface RequestParts {
  readonly handler: ApiHandler
  readonly cancellation: Cancellation
  readonly peerName: string | undefined
}

const noReply: ApiReply = { status: 200, headers: {}, body: nothing }

async function request(
  method: Method,
  { args, peer }: Call,
  { handler, cancellation, peerName }: RequestParts,
): Promise<ApiReply> {
  if (!method.request) return noReply
  const { query = '', body = nothing, headers, ...target } = method.request(args)
  const token = textOf(args['Token'])
  const caller = token === '' ? {} : { 'x-consul-token': token }
  return handler({
    ...target,
    namespace: defaultNamespace,
    query: peerName === undefined ? query : `${query}&${queryOf({ peer: peerName })}`,
    body,
    headers: { ...caller, ...headers },
    cancellation,
    ...(peer && { peer }),
  })
}

function isResult({ expects = [] }: Method, { status }: ApiReply): boolean {
  return status < 300 || expects.includes(status)
}

/** Agents look for parts of these texts. They are the same as in Consul. */
function errorOf({ status, body }: ApiReply): Outcome {
  return { error: body.toString() || `the server answered with status ${status}` }
}

function serviceOf(method: string): string {
  return method.slice(0, method.lastIndexOf('.'))
}

/** This error text makes agents fall back to an older method, if there is one. */
function unknownMethod(name: string, methods: Methods): string {
  const isKnownService = Object.keys(methods).some((known) => serviceOf(known) === serviceOf(name))
  return `rpc: can't find ${isKnownService ? 'method' : 'service'} ${name}`
}
