/** The rules of release 0.4.0. They hold for a service until the leader converts it, and must never change. */
import { isMaintenanceId } from '../../domain/check-ids.ts'
import type { CheckRecord, ServiceInstance } from '../../state/index.ts'
import { earliest, forget, recentOf, remove, setPhase, store, type Entry, type Recent } from './counts.ts'
import {
  isBelowThreshold,
  isProtecting,
  protections,
  recentInstances,
  type Policy,
  type Protection,
} from './records.ts'

const isPassing = ({ status }: CheckRecord): boolean => status === 'passing'

export function follow(
  protection: Protection,
  before: Recent | undefined,
  instance: ServiceInstance | undefined,
  entry: Entry,
): void {
  const after = nextRecent(before, instance, entry.index)
  if (before?.failedAt === after?.failedAt && before?.endpoint === after?.endpoint) return
  const counted = store(protection, { before, after }, entry)
  if (protection.phase === 'ready' && after?.failedAt && isBelowThreshold(counted)) {
    setPhase(counted, { phase: 'starting', sinceMs: 0 }, entry)
  } else if (!before && !isProtecting(counted)) {
    const failed = entry.state.rows(recentInstances).where('failed', protection.service)
    const replaced = earliest(failed, ({ failedAt }) => failedAt)
    if (replaced) forget(counted, [replaced], entry)
  }
}

/** Undefined if the instance does not count as recently passing. */
function nextRecent(
  before: Recent | undefined,
  instance: ServiceInstance | undefined,
  index: number,
): Recent | undefined {
  if (!instance || instance.checks.some(({ id }) => isMaintenanceId(id))) return undefined
  const now = recentOf(instance)
  const failing = instance.checks.filter((check) => !isPassing(check))
  if (failing.length === 0) return now
  if (before?.endpoint !== now.endpoint) return undefined
  if (before.failedAt > 0) return before
  return failing.every(({ createIndex }) => createIndex === index) ? undefined : { ...now, failedAt: index }
}

export function setPolicy(service: string, policy: Policy | undefined, entry: Entry): void {
  const { state, index } = entry
  const [rows, recent] = [state.rows(protections), state.rows(recentInstances)]
  const known = rows.get(service)
  if (known && policy) rows.put({ ...known, policy }, index)
  else if (known) remove(known, entry)
  else if (policy) {
    const passing = state.catalog.instances(service).filter(({ checks }) => checks.every(isPassing))
    for (const instance of passing) recent.put(recentOf(instance), index)
    rows.put({ service, policy, phase: 'ready', sinceMs: 0, passing: passing.length, failed: 0 }, index)
  }
}
