/** An agent joins a namespace with the first registration or session that a caller is allowed to make there. */
import type { LocalServices } from '../../agent/local/local-services.ts'
import type { Clock } from '../../base/clock.ts'
import { pause } from '../../base/pause.ts'
import { ReplyError } from '../../base/reply-error.ts'
import { readSession } from '../../consul-json/session-body.ts'
import type { LocalAgent } from '../../ports/local-services.ts'
import type { ApiReply } from '../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../ports/route.ts'
import { foldCase } from '../../state/topics.ts'
import { refuseMesh } from '../api/rules.ts'
import type { Memberships } from './memberships.ts'

/** Empty until the agent has joined. Handlers check permissions before they register, so a refused caller joins nothing. */
export function localAgentIn(memberships: Pick<Memberships, 'get' | 'join'>, name: string): LocalAgent {
  const local = (): LocalServices | undefined => memberships.get(name)
  return {
    async registerService(service, checks, replaceChecks, token, sidecar) {
      refuseMesh(sidecar?.service ?? service, name)
      await (local() ?? (await memberships.join(name))).registerService(service, checks, replaceChecks, token)
    },
    registerCheck: async (...given) => (local() ?? (await memberships.join(name))).registerCheck(...given),
    services: () => local()?.services() ?? new Map(),
    checks: () => local()?.checks() ?? new Map(),
    denials: () => local()?.denials() ?? new Map(),
    onServicesChanged: (run) => local()?.onServicesChanged(run) ?? (() => {}),
    offerToken: (...given) => local()?.offerToken(...given),
    restorable: (...given) => local()?.restorable(...given) ?? [],
    checksForUpdate: (id) => local()?.checksForUpdate(id) ?? [],
    updateCheck: (...given) => local()?.updateCheck(...given) ?? 'unknown',
    deregisterService: async (...given) => local()?.deregisterService(...given) ?? false,
    deregisterCheck: async (id) => local()?.deregisterCheck(id) ?? false,
    setMaintenance: async (...given) => local()?.setMaintenance(...given) ?? false,
    runCheck: async (id) => local()?.runCheck(id),
    settled: async () => local()?.settled(),
  }
}

interface SessionParts {
  readonly join: () => Promise<LocalServices>
  readonly nodeName: string
  readonly clock: Clock
}

/** The leader adds `serfHealth` one commit after the agent has added its node. */
const retryDelaysMs = [10, 50, 250, 1_000]

/** A server that misses the node has already checked the caller's permission, and has created nothing. */
export async function createSession(
  { join, nodeName, clock }: SessionParts,
  next: ClassifiedHandler,
  request: ClassifiedRequest,
): Promise<ApiReply> {
  let reply = await next(request)
  if (!lacksNode(reply) || foldCase(readSession(request.body).node ?? nodeName) !== foldCase(nodeName))
    return reply
  await (await join()).syncAll()
  for (const delayMs of retryDelaysMs) {
    await pause(clock, delayMs, request.cancellation)
    if (!request.cancellation.cancelled) reply = await next(request)
    if (!lacksNode(reply)) break
  }
  return reply
}

const lacksNode = (reply: ApiReply): boolean =>
  reply.status === 500 && new ReplyError(reply).code === 'session.no-node'
