/** Prevents one service from using up the override capacity that others need. Pure. */
import type { OverlayTarget } from '../../state/catalog/overlay.ts'
import type { StateReader } from '../../state/reader.ts'
import { foldCase } from '../../state/topics.ts'
import { keyOf, parts, targetOf, type OverrideRecord } from './record.ts'
import { isPresent, overridesMax, overrideTable, type OverrideChange } from './table.ts'

/** A service with more overrides than this has used up its share. */
const shareMax = 1_000
/** Extra room to free, so that not every later write has to read the whole table. */
const spareCount = 200
const keptDrainsMax = 100

/** Whether the changes may use the reserve: they drain nodes, or are about services that have few overrides. */
export function isUrgent(state: StateReader, changes: readonly OverrideChange[]): boolean {
  const rows = state.table(overrideTable).rows()
  const countsBy = Map.groupBy(changes, ({ serviceName }) => foldCase(serviceName))
  return [...countsBy].every(([service, own]) =>
    service === ''
      ? own.every(({ set }) => set?.parts.maintenance !== undefined)
      : rows.where('service', service).length + own.length <= shareMax,
  )
}

/** Returns removals that make room for these targets: overrides of absent instances and nodes, from the services that have the most. */
export function evictionsFor(
  state: StateReader,
  targets: readonly OverlayTarget[],
): readonly OverrideChange[] {
  const rows = state.table(overrideTable).rows()
  const added = targets.filter((target) => !rows.get(keyOf(target))).length
  const excess = rows.size + added - overridesMax
  if (added === 0 || excess <= 0) return []
  const absent = rows
    .all()
    .filter((record) => record.withTag === undefined && !isPresent(state.catalog, record))
  const byService = [...Map.groupBy(absent, ({ serviceName }) => foldCase(serviceName)).values()]
  // Each service keeps its last drains, because those instances may only be restarting. Nodes count as one service.
  const spare = (own: readonly OverrideRecord[]): readonly OverrideRecord[] => {
    const oldestFirst = own.toSorted((a, b) => a.modifyIndex - b.modifyIndex)
    const drains = oldestFirst.filter(({ maintenance }) => maintenance !== undefined)
    return [
      ...oldestFirst.filter(({ maintenance }) => maintenance === undefined),
      ...drains.slice(0, -keptDrainsMax),
    ]
  }
  return byService
    .toSorted((a, b) => b.length - a.length)
    .flatMap(spare)
    .slice(0, excess + spareCount)
    .map((record) => ({ ...targetOf(record), remove: parts, cas: record.modifyIndex }))
}
