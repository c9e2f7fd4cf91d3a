/** How an override combines with what is registered. Pure. */
import { maintenanceCheckId, maintenanceCheckName } from '../../domain/check-ids.ts'
import type { ShownWeights } from '../../domain/traffic.ts'
import type { Overlay } from '../../state/catalog/overlay.ts'
import type { Labels } from '../../state/records.ts'
import { foldCase } from '../../state/topics.ts'
import { partNames, targetOf, type OverrideRecord } from './record.ts'

export function overlayOf(record: OverrideRecord): Overlay {
  return {
    ...targetOf(record),
    fields: ({ tags, meta, weights }) => ({
      tags: record.tags ? combinedTags(tags, record.tags) : tags,
      meta: record.meta ? combinedMeta(meta, record.meta) : meta,
      weights: record.weights ? overriddenWeights(weights, record.weights) : weights,
    }),
    check: maintenanceCheckOf(record),
  }
}

/** An override with the registered values changes nothing, and so wakes no reader. */
function overriddenWeights(registered: ShownWeights, { passing, warning }: ShownWeights): ShownWeights {
  const isSame = passing === registered.passing && warning === registered.warning
  return isSame ? registered : { passing, warning, isOverridden: true }
}

/** Ignores case, as lookups by tag do. */
function combinedTags(registered: readonly string[], changes: readonly string[]): readonly string[] {
  const named = new Set(changes.map(foldCase))
  const kept = registered.filter((tag) => !named.has(`!${foldCase(tag)}`))
  const present = new Set(kept.map(foldCase))
  return [...kept, ...changes.filter((tag) => !tag.startsWith('!') && !present.has(foldCase(tag)))]
}

function combinedMeta(registered: Labels | undefined, changes: Labels): Labels {
  const all = Object.entries({ ...registered, ...changes })
  return Object.fromEntries(all.filter(([key]) => changes[key] !== ''))
}

/** The check that an agent would register. */
function maintenanceCheckOf(record: OverrideRecord): Overlay['check'] {
  const { serviceId, hostMaintenance, maintenance = hostMaintenance, origins } = record
  if (maintenance === undefined) return undefined
  const index = origins[partNames.maintenance]?.index ?? record.hostIndex ?? 0
  return {
    id: maintenanceCheckId(serviceId || undefined),
    name: maintenanceCheckName(serviceId || undefined),
    status: 'critical',
    notes: maintenance,
    output: '',
    serviceId,
    type: 'maintenance',
    interval: '',
    timeout: '',
    definition: {},
    createIndex: index,
    modifyIndex: index,
  }
}
