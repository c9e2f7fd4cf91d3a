/** Finds the changes that bring this node up to date in the catalog. Pure. */
import type { Ending } from '../../../../domain/ending.ts'
import type { CheckData, NodeData, ServiceData } from '../../../../state/records.ts'

/** A node with its services and checks, as the agent or as the catalog has it. */
export interface NodeContents {
  /** Undefined: the node is not in the catalog. */
  readonly node: NodeData | undefined
  readonly services: ReadonlyMap<string, ServiceData>
  readonly checks: ReadonlyMap<string, CheckData>
}

export type CatalogChange =
  | { readonly kind: 'register-node'; readonly node: NodeData }
  /** `service` undefined: only checks changed. All of them belong to one service, or to the node. */
  | {
      readonly kind: 'register'
      readonly service: ServiceData | undefined
      readonly checks: readonly CheckData[]
    }
  | { readonly kind: 'deregister-service'; readonly id: string; readonly ending?: Ending }
  | { readonly kind: 'deregister-check'; readonly id: string }

/** The leader maintains these entries, based on gossip. */
export const ofLeader = { service: 'consul', check: 'serfHealth' } as const

/**
 * The node comes first, because nothing can be registered without it. The other changes may be sent in any
 * order. `outputsToo`: a check counts as different even if only its output differs. That always applies to
 * the IDs in `urgent`. The services in `forced` always count as different.
 */
export function compare(
  local: NodeContents,
  known: NodeContents,
  outputsToo: boolean,
  urgent?: ReadonlySet<string>,
  forced?: Pick<ReadonlySet<string>, 'has'>,
): CatalogChange[] {
  const changes: CatalogChange[] = []
  if (local.node && !sameRecord(local.node, known.node))
    changes.push({ kind: 'register-node', node: local.node })
  const checksByService = new Map<string, CheckData[]>()
  for (const check of local.checks.values()) {
    if (sameCheck(check, known.checks.get(check.id), outputsToo || urgent?.has(check.id) === true)) continue
    checksByService.getOrInsert(check.serviceId, []).push(check)
  }
  for (const service of local.services.values()) {
    if (sameRecord(service, known.services.get(service.id)) && !forced?.has(service.id)) continue
    // A service and its checks share one write, because a service without its checks would count as healthy.
    changes.push({ kind: 'register', service, checks: checksByService.get(service.id) ?? [] })
    checksByService.delete(service.id)
  }
  for (const checks of checksByService.values())
    changes.push({ kind: 'register', service: undefined, checks })
  return changes.concat(leftovers(local, known))
}

/** Does not register these services. The checks of those that the catalog has are still updated. */
export function withoutServices(
  changes: readonly CatalogChange[],
  ids: Pick<ReadonlySet<string>, 'has'>,
  known: NodeContents,
): CatalogChange[] {
  return changes.flatMap((change) => {
    if (change.kind !== 'register' || !change.service || !ids.has(change.service.id)) return [change]
    // Checks can only be written for a service that the catalog has.
    const hasChecks = change.checks.length > 0 && known.services.has(change.service.id)
    return hasChecks ? [{ ...change, service: undefined }] : []
  })
}

/** Removes what only the catalog has, apart from the leader's entries. */
function leftovers(local: NodeContents, known: NodeContents): CatalogChange[] {
  const changes: CatalogChange[] = []
  for (const id of known.services.keys()) {
    if (!local.services.has(id) && id !== ofLeader.service) changes.push({ kind: 'deregister-service', id })
  }
  for (const { id, serviceId } of known.checks.values()) {
    // Deregistering a service also removes its checks.
    const goesAnyway = known.services.has(serviceId) && !local.services.has(serviceId)
    if (!local.checks.has(id) && id !== ofLeader.check && !goesAnyway)
      changes.push({ kind: 'deregister-check', id })
  }
  return changes
}

/**
 * Output can change with every run, and each change would be a write, so it waits for `outputsToo`. Only the
 * first output does not wait, because it explains the status.
 */
function sameCheck(a: CheckData, b: CheckData | undefined, outputsToo: boolean): boolean {
  const outputWaits = b !== undefined && a.output !== b.output && b.output !== '' && !outputsToo
  return outputWaits ? same(a, { ...b, output: a.output }) : sameRecord(a, b)
}

/** Records never change, so a pair that was equal remains equal. */
const equal = new WeakMap<object, object>()

function sameRecord(a: object, b: object | undefined): boolean {
  if (a === b) return true
  if (b === undefined) return false
  if (equal.get(a) === b) return true
  const isSame = same(a, b)
  if (isSame) equal.set(a, b)
  return isSame
}

type Members = Readonly<Record<string, unknown>>
const nothing: Members = {}

/** Compares all fields. The catalog does not distinguish between missing and empty ones. */
export function same(a: unknown, b: unknown): boolean {
  if (a === b) return true
  const left = (a ?? nothing) as Members
  const right = (b ?? nothing) as Members
  if (typeof left !== 'object' || typeof right !== 'object') return false
  for (const key of Object.keys(left)) if (!same(left[key], right[key])) return false
  for (const key of Object.keys(right))
    if (!Object.hasOwn(left, key) && !same(undefined, right[key])) return false
  return true
}
