/**
 * Applications start several instances with the same `CheckID`. The catalog would treat that as one check, which belongs to the
 * last instance only, so that all others would always count as healthy. So each instance gets its own check: `api-health`, then
 * `api-health@shop-2`.
 */
import type { CheckData } from '../../../state/records.ts'
import { hasSameAction, type HeldCheck } from './held-check.ts'

/** The checks of one registration. `held`: the existing checks, which keep their IDs. */
export function withOwnIds(
  checks: readonly HeldCheck[],
  held: Pick<ReadonlyMap<string, Pick<CheckData, 'serviceId'>>, 'get' | 'has'>,
): HeldCheck[] {
  const given = new Map<string, HeldCheck>()
  for (const check of checks) {
    const { id, serviceId } = check.data
    const first = given.get(id)
    // Some libraries send the same check twice, as `Check` and in `Checks`.
    if (first && hasSameAction(first, check)) continue
    const holder = held.get(id)?.serviceId
    const ownId = `${id}@${serviceId}`
    const isTaken = first || (holder ? serviceId && holder !== serviceId : held.has(ownId))
    let free = isTaken ? ownId : id
    const isForeign = (other: string): boolean =>
      other !== id && (held.get(other)?.serviceId ?? serviceId) !== serviceId
    for (let count = 2; given.has(free) || isForeign(free); count++) free = `${ownId}:${count}`
    given.set(free, free === id ? check : { ...check, data: { ...check.data, id: free } })
  }
  return [...given.values()]
}

/** A report to `api-health` may come from any instance that shares the ID, so it applies to all of them. */
export class SharedIds {
  readonly #sharers = new Map<string, Set<string>>()

  add({ id, serviceId }: CheckData): void {
    const asked = askedId(id, serviceId)
    this.#sharers.getOrInsertComputed(asked, () => new Set()).add(id)
  }

  remove({ id, serviceId }: CheckData): void {
    const asked = askedId(id, serviceId)
    const sharers = this.#sharers.get(asked)
    sharers?.delete(id)
    if (sharers?.size === 0) this.#sharers.delete(asked)
  }

  /** The checks that were registered as `id`, and the check that has this ID. */
  of(id: string): ReadonlySet<string> {
    const sharers = this.#sharers.get(id)
    return sharers?.has(id) ? sharers : new Set([id, ...(sharers ?? [])])
  }
}

/** The ID that a check was registered with. */
export function askedId(id: string, serviceId: string): string {
  const end = serviceId === '' ? -1 : id.lastIndexOf(`@${serviceId}`)
  return end > 0 && /^(:\d+)?$/.test(id.slice(end + 1 + serviceId.length)) ? id.slice(0, end) : id
}
