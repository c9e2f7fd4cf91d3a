/** Where a call through the mesh ends: docs/mesh.md and docs/mesh-traffic.md. */
import {
  instanceIds,
  instances,
  type Caller,
  type Destination,
  type InstanceId,
  type Mesh,
  type Method,
  type Reference,
} from './mesh.ts'
import { receivers, type Candidate } from './traffic.ts'

export interface Call {
  readonly caller: Caller
  readonly destination: Destination
  readonly method: Method
  /** Its path leads to the method through `..`. A gateway normalizes it first, so no ending depends on that. */
  readonly isDetour?: boolean
}

/** The instance that answers, or `failed`. */
export type Ending = InstanceId | 'failed'

/** Enough calls have each ending of `certain`, and none that is not `possible`. */
export function endingsOf(mesh: Mesh, call: Call): { certain: Ending[]; possible: Ending[] } {
  const isOffered = call.caller !== 'door' || mesh.exposed.includes(call.destination)
  const reached = isOffered
    ? targetsOf(mesh, call).flatMap((target) => resolve(mesh, call, target))
    : ['failed' as const]
  // A proxy without a token keeps rules that the model no longer knows.
  const isStale = (each: Ending): boolean => each !== 'failed' && mesh.revoked.includes(each)
  const certain = reached
    .filter((each) => !isStale(each))
    .map((each) => (each !== 'failed' && admits(mesh, call, each) ? each : 'failed'))
  const open = reached.filter(isStale).flatMap((each): Ending[] => [each, 'failed'])
  return { certain: [...new Set(certain)], possible: [...new Set([...certain, ...open])] }
}

/** Whether the proxy of an instance lets a call in. */
export function admits(
  { intentions, defaultAction }: Mesh,
  { caller, method }: Call,
  id: InstanceId,
): boolean {
  const { service, guard } = instances[id]
  const byPrecedence = [`${caller}>${service}`, `*>${service}`, `${caller}>*`, '*>*']
  const effect = byPrecedence.map((key) => intentions[key]).find(Boolean) ?? defaultAction
  if (typeof effect === 'string') return effect === 'allow'
  if (guard === 'built-in') return false
  return (effect.find((each) => (each.method ?? method) === method)?.action ?? defaultAction) === 'allow'
}

/** The built-in proxy calls with the protocol `tcp`, which skips routers and splitters. An API gateway skips routers. */
function targetsOf(mesh: Mesh, { caller, destination, method }: Call): Reference[] {
  if (caller === 'batch') return [{ service: destination }]
  if (caller === 'door' && mesh.gateway === 'api-gateway') return split(mesh, { service: destination })
  return split(mesh, (method === 'Admin' && mesh.routers[destination]) || { service: destination })
}

function split(mesh: Mesh, reference: Reference): Reference[] {
  const splits = !reference.subset && mesh.splitters[reference.service]
  if (!splits) return [reference]
  return splits
    .filter(({ weight }) => weight > 0)
    .flatMap((each) => (each.service === reference.service ? [each] : split(mesh, each)))
}

function resolve(mesh: Mesh, call: Call, reference: Reference): Ending[] {
  const target = redirected(mesh, reference)
  const { failover } = mesh.resolvers[target.service] ?? {}
  const candidates = [target, ...(failover ? [redirected(mesh, failover)] : [])]
  return candidates.map((each) => endpoints(mesh, call, each)).find(({ length }) => length > 0) ?? ['failed']
}

function redirected(mesh: Mesh, { service, subset }: Reference): Reference {
  const { redirect, defaultSubset } = mesh.resolvers[service] ?? {}
  return redirect ? redirected(mesh, redirect) : { service, subset: subset ?? defaultSubset }
}

/** Empty if the caller sees no healthy proxy. */
function endpoints(mesh: Mesh, call: Call, { service, subset }: Reference): Ending[] {
  const onlyPassing = subset !== undefined && mesh.resolvers[service]?.onlyPassing
  const selected = instanceIds
    .filter(
      (id) => instances[id].service === service && (subset ?? instances[id].subset) === instances[id].subset,
    )
    .flatMap((id) => candidate(mesh, id))
  const healthy = receivers(selected, onlyPassing).map(({ id }) => id)
  if (service === 'legacy') {
    if (!mesh.isLinked || call.caller === 'app') return []
    return healthy.length > 0 ? healthy : ['failed']
  }
  // A gRPC library passes over a proxy that closes its connections.
  return healthy.filter(
    (id) => call.caller !== 'app' || instances[id].guard !== 'built-in' || admits(mesh, call, id),
  )
}

function candidate({ health, overrides }: Mesh, id: InstanceId): (Candidate & { id: InstanceId })[] {
  const { maintenance, weight = 1 } = overrides[id] ?? {}
  const status = health[id]
  return status ? [{ id, status: maintenance ? 'critical' : status, weight, isKept: false }] : []
}

/** Whether an instance denies the call while the Envoy of a deregistered neighbour runs on with its last rules. */
function isDeniedBesideStray(mesh: Mesh, call: Call): boolean {
  const strays = instanceIds.filter((id) => instances[id].guard === 'envoy' && !(id in mesh.health))
  // Otherwise gRPC would pass over some of those that deny it.
  const open: Mesh = { ...mesh, intentions: {}, defaultAction: 'allow' }
  return endingsOf(open, call).possible.some(
    (id) =>
      id !== 'failed' &&
      !admits(mesh, call, id) &&
      strays.some((stray) => instances[stray].service === instances[id].service),
  )
}

/**
 * What `connect explain` may say of a call whose real endings are `seen`. It may be unsure only without servers, or if the call
 * meets a proxy that is cut off. `doubts` are the reasons that it gives for that.
 */
export function verdictsOf(
  mesh: Mesh,
  call: Call,
  seen: readonly Ending[],
  doubts: readonly string[],
): string[] {
  const failures = seen.filter((each) => each === 'failed').length
  const verdict = failures === 0 ? 'yes' : failures === seen.length ? 'no' : 'partly'
  const { certain, possible } = endingsOf(mesh, call)
  if (certain.length < possible.length) return [verdict, 'partly', 'unknown']
  const namesStray = doubts.some((each) => each.includes('still runs without its registration'))
  const mayDoubt = !mesh.hasServers || (namesStray && isDeniedBesideStray(mesh, call))
  return mayDoubt ? [verdict, 'unknown'] : [verdict]
}
