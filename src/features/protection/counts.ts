/** Keeps the instance records, their service's counts and what readers see consistent. Pure. */
import type { ServiceInstance, Unstamped } from '../../state/index.ts'
import type { StateWriter } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'
import {
  isAging,
  isProtecting,
  keepsWarnings,
  keyOf,
  protections,
  recentInstances,
  type Protection,
  type RecentInstance,
} from './records.ts'

/** The log entry that is being applied. */
export interface Entry {
  readonly state: StateWriter
  readonly index: number
}

export type Recent = Unstamped<RecentInstance>

interface Change {
  readonly before: Recent | undefined
  readonly after: Recent | undefined
}

/** The record of an instance that has not failed. */
export function recentOf({ node, service }: ServiceInstance): Recent {
  return {
    service: foldCase(service.name),
    node: foldCase(node.name),
    id: service.id,
    endpoint: `${service.address || node.address}:${service.port}`,
    failedAt: 0,
  }
}

/** Stores the change of one instance, and returns the protection with its new counts. */
export function store(protection: Protection, { before, after }: Change, entry: Entry): Protection {
  const { state, index } = entry
  const rows = state.rows(recentInstances)
  if (after) rows.put(after, index)
  else if (before) rows.delete(keyOf(before), index)
  const changed = after ?? before
  const counted = update(protection, count(count(protection, before, -1), after, 1), entry)
  const mayBeKept = isProtecting(protection) || before?.course?.isWarning || after?.course?.isWarning
  if (changed && mayBeKept) refresh(changed, protection, entry)
  return counted
}

function count(protection: Protection, instance: Recent | undefined, step: 1 | -1): Protection {
  if (!instance) return protection
  const { passing, failed, tally } = protection
  const counts = instance.failedAt > 0 ? { failed: failed + step } : { passing: passing + step }
  if (!tally || !instance.course) return { ...protection, ...counts }
  const warning = tally.warning + step * Number(instance.course.isWarning)
  const failedWhileNew = tally.failedWhileNew + step * Number(instance.course.hasFailedWhileNew)
  const aging = tally.aging + step * Number(isAging(instance.course))
  return { ...protection, ...counts, tally: { ...tally, warning, failedWhileNew, aging } }
}

/** Stores a service's record, and notifies readers of the instances that become or stop being protected. */
export function update(before: Protection, after: Protection, entry: Entry): Protection {
  const { state, index } = entry
  state.rows(protections).put(after, index)
  const refreshAll = (group: 'failed' | 'warning'): void => {
    for (const each of state.rows(recentInstances).where(group, after.service)) refresh(each, after, entry)
  }
  const hasTurned = isProtecting(before) !== isProtecting(after)
  if (hasTurned) refreshAll('failed')
  if (hasTurned || keepsWarnings(before) !== keepsWarnings(after)) refreshAll('warning')
  return after
}

function refresh(instance: Recent, { tally }: Protection, { state, index }: Entry): void {
  state.catalog.refreshInstance(instance, index)
  if (tally) state.catalog.mesh.destinationChanged(instance)
}

export function setPhase(
  protection: Protection,
  phase: Pick<Protection, 'phase' | 'sinceMs'>,
  entry: Entry,
): Protection {
  return update(protection, { ...protection, ...phase }, entry)
}

/** Removes these instances from the counts. */
export function forget(protection: Protection, instances: readonly Recent[], entry: Entry): Protection {
  return instances.reduce(
    (counted, before) => store(counted, { before, after: undefined }, entry),
    protection,
  )
}

/** Returns the first item with the lowest log index. */
export function earliest<Item>(items: readonly Item[], indexOf: (item: Item) => number): Item | undefined {
  return items.length === 0 ? undefined : items.reduce((a, b) => (indexOf(b) < indexOf(a) ? b : a))
}

/** The service loses its protection and all records. */
export function remove(protection: Protection, entry: Entry): void {
  const { state, index } = entry
  forget(protection, state.rows(recentInstances).where('service', protection.service), entry)
  state.rows(protections).delete(protection.service, index)
}
