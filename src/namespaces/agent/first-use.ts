/** An agent becomes a node in a namespace with the first registration or session that a caller is allowed to make there. */
import type { LocalServices } from '../../agent/local/local-services.ts'
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import { pause } from '../../base/pause.ts'
import { ReplyError } from '../../base/reply-error.ts'
import { readSession } from '../../consul-json/session-body.ts'
import type { LocalAgent } from '../../ports/local-services.ts'
import { replyOf, type ApiReply } from '../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../ports/route.ts'
import { foldCase } from '../../state/topics.ts'
import { refuseMesh } from '../api/rules.ts'
import type { LocalNamespaces } from './local-namespaces.ts'

/** Empty until the first registration. Handlers check permissions before they register, so a refused caller opens nothing. */
export function localAgentIn(locals: Pick<LocalNamespaces, 'get' | 'open'>, name: string): LocalAgent {
  const local = (): LocalServices | undefined => locals.get(name)
  return {
    async registerService(service, checks, replaceChecks, token, sidecar) {
      refuseMesh(sidecar?.service ?? service, name)
      await (local() ?? (await locals.open(name))).registerService(service, checks, replaceChecks, token)
    },
    registerCheck: async (...given) => (local() ?? (await locals.open(name))).registerCheck(...given),
    services: () => local()?.services() ?? new Map(),
    checks: () => local()?.checks() ?? new Map(),
    denials: () => local()?.denials() ?? new Map(),
    onServicesChanged: (run) => local()?.onServicesChanged(run) ?? (() => {}),
    offerToken: (...given) => local()?.offerToken(...given),
    isTokenOf: (...given) => local()?.isTokenOf(...given) ?? false,
    restorable: (...given) => local()?.restorable(...given) ?? [],
    checksForUpdate: (id) => local()?.checksForUpdate(id) ?? [],
    updateCheck: (...given) => local()?.updateCheck(...given) ?? 'unknown',
    deregisterService: async (...given) => local()?.deregisterService(...given) ?? false,
    deregisterCheck: async (id) => local()?.deregisterCheck(id) ?? false,
    setMaintenance: async (...given) => local()?.setMaintenance(...given) ?? false,
    runCheck: async (id) => local()?.runCheck(id),
    settled: async () => local()?.settled(),
    listed: async (id) => local()?.listed(id),
  }
}

interface SessionParts {
  readonly open: () => Promise<LocalServices>
  /** Whether this agent already syncs its node in the namespace. */
  readonly hasJoined: () => boolean
  readonly nodeName: string
  readonly clock: Clock
}

/** The leader adds `serfHealth` one commit after the agent has added its node. */
const retryDelaysMs = [10, 50, 250, 1_000]

/**
 * Tries the request before it adds the node, or a caller without any right could add this host to prod. If the
 * server only misses the node, it has accepted the token and created nothing, so the request can be repeated.
 */
export async function createSession(
  { open, hasJoined, nodeName, clock }: SessionParts,
  next: ClassifiedHandler,
  request: ClassifiedRequest,
): Promise<ApiReply> {
  let reply = await next(request)
  if (!lacksNode(reply) || foldCase(readSession(request.body).node ?? nodeName) !== foldCase(nodeName))
    return reply
  // The node exists, but this agent never wrote it. If a lock on the dev host `mysql` made it join prod, its
  // sync would take over prod's external node of that name, and remove the database's services.
  if (refusalOf(reply) === 'session.no-agent' && !hasJoined()) return replyOf(externalNodeError(nodeName))
  await (await open()).syncAll()
  for (const delayMs of retryDelaysMs) {
    await pause(clock, delayMs, request.cancellation)
    if (!request.cancellation.cancelled) reply = await next(request)
    if (!lacksNode(reply)) break
  }
  return reply
}

const refusalOf = (reply: ApiReply): string | undefined =>
  reply.status === 500 ? new ReplyError(reply).code : undefined

const lacksNode = (reply: ApiReply): boolean =>
  refusalOf(reply) === 'session.no-node' || refusalOf(reply) === 'session.no-agent'

function externalNodeError(nodeName: string): Error {
  const reason = `Missing check 'serfHealth' registration: in this namespace, ${JSON.stringify(nodeName)} is an external node, not this agent; rename one of them, or deregister that node`
  return failure('api.bad-request', { reason })
}
