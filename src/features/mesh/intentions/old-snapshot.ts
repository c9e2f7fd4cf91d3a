/** Before 1.9, Consul stored each intention as a record of its own. */
import { plain, type Fields } from '../../../formats/msgpack/value.ts'
import type { ConversionTools } from '../../../state/schema/table.ts'
import { foldCase } from '../../../state/topics.ts'
import type { ConfigEntry } from '../entries/entry.ts'
import {
  intentionSource,
  serviceIntentions,
  type IntentionSource,
  type ServiceIntentions,
} from '../entries/kinds/service-intentions.ts'
import { normalizeEntry } from '../entries/normalize.ts'
import { intention, type Intention } from './intention.ts'
import { intentionsOf } from './sources.ts'

/** One entry for each destination. The namespace `*` becomes the default one, as when Consul upgrades them. */
export function entriesOfOldIntentions(
  all: readonly Fields[],
  { omit }: ConversionTools,
): readonly ServiceIntentions[] {
  const kept = new Map<string, Intention>()
  const read = all.map((fields) => ({ fields, old: intention.read(fields) }))
  for (const { fields, old } of read.toSorted((a, b) => b.old.precedence - a.old.precedence)) {
    const pair = JSON.stringify([old.sourceName, foldCase(old.destinationName)])
    const isLocal = [old.sourceNs, old.destinationNs].every((name) => ['', 'default', '*'].includes(name))
    if (isLocal && !kept.has(pair)) kept.set(pair, old)
    else {
      const name = `${old.sourceName} to ${old.destinationName}`
      omit({ type: 'intention of another namespace', name, data: plain(fields) })
    }
  }
  return [...Map.groupBy(kept.values(), ({ destinationName }) => foldCase(destinationName)).values()].map(
    entryOf,
  )
}

/** Undefined unless the entry was written only through the legacy API. Later Consul releases convert the result back to an entry. */
export function oldIntentionsOf(entry: ConfigEntry): readonly Fields[] | undefined {
  if (entry.kind !== 'service-intentions' || Object.keys(entry.meta).length > 0) return undefined
  if (entry.sources.some(({ legacyId }) => legacyId === '')) return undefined
  return intentionsOf([entry]).map(intention.write)
}

function entryOf(group: readonly Intention[]): ServiceIntentions {
  return normalizeEntry({
    ...serviceIntentions.fromJson(undefined),
    name: group[0]?.destinationName ?? '',
    sources: group.map(sourceOf),
    createIndex: group.reduce((least, { createIndex }) => Math.min(least, createIndex), Infinity),
    modifyIndex: group.reduce((most, { modifyIndex }) => Math.max(most, modifyIndex), 0),
  })
}

function sourceOf({
  id,
  sourceName,
  action,
  description,
  meta,
  createdAt,
  updatedAt,
}: Intention): IntentionSource {
  return {
    ...intentionSource.fromJson(undefined),
    name: sourceName,
    action,
    description,
    legacyId: id,
    legacyMeta: meta,
    ...(createdAt !== undefined && { legacyCreateTime: createdAt }),
    ...(updatedAt !== undefined && { legacyUpdateTime: updatedAt }),
  }
}
