/** Runs on the leader: handles the cluster service requests that servers forward. */
import type { OwnerContext } from '../../api/agent-context.ts'
import type { Call } from '../../api/call.ts'
import { callerOf, normalIp } from '../../api/caller-address.ts'
import { countMaxFor } from '../../api/count-limit.ts'
import { emptyReply, errorReply } from '../../api/replies.ts'
import type { BoundRoute, Run } from '../../api/routing/route.ts'
import * as checks from '../../api/v1/agent-checks.ts'
import * as services from '../../api/v1/agent-services.ts'
import type { Clock } from '../../base/clock.ts'
import { failure, RegistryError } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { AddressGuard } from '../../ports/local-services.ts'
import type { Registry } from '../../ports/registry.ts'
import type { ApiReply } from '../../ports/request.ts'
import { callersClaims, claimsOn, reach, refusalOf } from './claims.ts'
import { restorableAs } from './expired-instances.ts'
import { checkOf, viewOf } from './instances.ts'
import { ClusterOwner, OwnerChangedError, type Leading } from './owner.ts'
import { ownerRoutes } from './routes.ts'
import { checksMax, type Rules } from './registration.ts'
import { checkTable, expiredAs } from './tables.ts'
import { targetOf } from './targets.ts'
import type { Receipt } from '../../ports/stamp.ts'

const ownerApi = { services, checks, replayChange }
export type OwnerApi = typeof ownerApi

/** Only agents can set this header. In a registration it holds the address of the instance's host, and otherwise `-`. */
export const hostHeader = 'x-proconsul-host'
/** Marks a response from the cluster services handler. Without it, a 404 means that the leader does not accept cluster services. */
export const ownerHeader = 'X-Proconsul-Owner'

const attemptsMax = 4
/** A service with no more checks than this may use the reserve. */
const checksShareMax = 1_000

export interface LeaderParts extends Pick<Rules, 'isStarting'> {
  readonly registry: Registry
  readonly clock: Clock
  readonly log: Logger
  readonly nodeName: string
  readonly guard: AddressGuard
  readonly leading: () => Leading
}

export function leaderHandlers(parts: LeaderParts): readonly BoundRoute[] {
  return ownerRoutes.map((route) => {
    const run = route.handler(ownerApi)
    return [route, (call) => answer(parts, run, call), route.replay && replayChange.bind(undefined, parts)]
  })
}

/** After a conflict, the handler tries again without a receipt. */
function replayChange(_context: unknown, _call: Call, { result }: Receipt): ApiReply {
  if ('refused' in result || !result.done) throw failure('raft.outcome-unknown')
  return emptyReply
}

async function answer(parts: LeaderParts, run: Run<OwnerContext>, call: Call): Promise<ApiReply> {
  const host = call.request.headers[hostHeader]
  if (host === undefined)
    throw failure('api.not-found', { reason: 'only servers use this path; send the request to /v1/agent/' })
  if (host !== '-' && (normalIp(host) !== host || !parts.guard(host))) {
    const reason = `${host} is outside cluster_services.allowed_cidrs of the leader; give all servers the same list`
    throw failure('api.failed', { reason })
  }
  const reply = await runAsOwner(parts, run, call, host).catch((error: unknown) => {
    if (error instanceof RegistryError) return errorReply(error)
    throw error
  })
  return { ...reply, headers: { ...reply.headers, [ownerHeader]: 'cluster' } }
}

async function runAsOwner(
  parts: LeaderParts,
  run: Run<OwnerContext>,
  call: Call,
  host: string,
): Promise<ApiReply> {
  const { registry, clock, log, guard, leading, isStarting } = parts
  const { rights } = call
  const requireWrite = (name: string): void => rights.require('service', 'write', name)
  const checksMaxFor = (name: string, added: number): number => {
    const ownCount = (): number =>
      registry.state
        .instances(name)
        .run()
        .value.reduce((sum, { checks }) => sum + checks.length, added)
    const count = registry.state.table(checkTable).rows().size + added
    return countMaxFor(checksMax, rights, { count, isUrgent: () => ownCount() <= checksShareMax })
  }
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    // Only a confirmed leader may accept a heartbeat or report an ID as unknown.
    await registry.readBarrier('consistent')
    if (rights.areOutdated) await rights.renew()
    leading()
    const { rest, ...place } = aim(parts, call) ?? { host, rest: call.rest }
    const caller = callerOf(call.request)
    const local = new ClusterOwner({
      registry,
      log,
      guard,
      leading,
      requireWrite,
      isStarting,
      checksMaxFor,
      caller,
      stamping: call.request,
      ...place,
    })
    const nodeName = checkOf(viewOf(registry.state), rest)?.node ?? parts.nodeName
    try {
      const reply = await run(
        { self: { nodeName, datacenter: registry.datacenter }, local, clock },
        { ...call, rest },
      )
      if (reply.status === 200) await local.leaveReceipt()
      return local.appliedIndex === undefined ? reply : { ...reply, appliedIndex: local.appliedIndex }
    } catch (error) {
      if (!(error instanceof OwnerChangedError)) throw error
    }
  }
  throw failure('api.busy', { reason: 'other requests keep registering and deregistering the same ID' })
}

/** Returns the host that the request refers to, and the check's ID on that host. Undefined for a service registration. */
function aim(
  { registry, leading }: LeaderParts,
  call: Call,
): { host: string | undefined; rest: string } | undefined {
  const target = targetOf(call)
  if (!target) return undefined
  const mayUse = (name: string): boolean => call.rights.allows('service', 'write', name)
  const [view, caller] = [viewOf(registry.state), callerOf(call.request)]
  if (target.use === 'heartbeat' && expiredAs(view, target).length > 0) {
    const expired = restorableAs(view, target, caller, registry.nowMs()).find(({ service }) =>
      mayUse(service),
    )
    if (expired) return { host: expired.host, rest: call.rest }
    // If it were forgotten, a former owner would restore its successor.
    for (const { host } of callersClaims(claimsOn(view, target), caller))
      leading().formerOwners.noteRequest(target, host)
  }
  const outcome = reach(view, target, caller, mayUse)
  if (outcome.is === 'found')
    return { host: outcome.host, rest: target.kind === 'check' ? outcome.id : call.rest }
  if (outcome.is === 'lost')
    for (const { host } of outcome.found) leading().formerOwners.noteRequest(target, host)
  throw refusalOf(target, outcome)
}
