/** Describes a change to a config entry or override. The result is replicated, so rewording needs a new format level. Pure. */
import { compareKeys } from '../../../base/order.ts'
import type { RecordChange } from '../../../state/schema/table.ts'
import { sameContent } from '../../../state/tables/same-content.ts'
import { entryJson, type ConfigEntry } from '../../mesh/entries/entry.ts'
import type { IntentionSource } from '../../mesh/entries/kinds/service-intentions.ts'
import { partNames, parts, type OverrideRecord, type Part } from '../../overrides/record.ts'
import { cut } from '../records.ts'
import type { Description } from './record.ts'

/** A write that changes more intentions than this for one destination is recorded as a single config entry change. */
export const intentionsMax = 32

const actionOf = (before: unknown, after: unknown): Description['action'] =>
  before === undefined ? 'created' : after === undefined ? 'deleted' : 'changed'

/** Config entries may contain secrets, so values are only recorded for intentions and splitters. */
export function describeEntry({ before, after }: RecordChange<ConfigEntry>): readonly Description[] {
  const { kind: entryKind, name } = (after ?? before) as ConfigEntry
  if (entryKind === 'service-intentions') {
    const each = describeIntentions(name, sourcesOf(before), sourcesOf(after))
    if (each.length <= intentionsMax) return each
  }
  const fields = before && after ? differingFields(entryJson(before), entryJson(after)) : []
  const shares = { from: sharesOf(before), to: sharesOf(after) }
  return [{ kind: 'entry', action: actionOf(before, after), entryKind, name, fields, ...shares }]
}

type Json = Readonly<Record<string, unknown>>

function differingFields(before: Json, after: Json): readonly string[] {
  return [...new Set([...Object.keys(before), ...Object.keys(after)])]
    .filter((name) => name !== 'ModifyIndex' && !sameContent(before[name], after[name]))
    .sort()
}

function sharesOf(entry: ConfigEntry | undefined): string {
  if (entry?.kind !== 'service-splitter') return ''
  const shares = entry.splits.map(({ service, serviceSubset, weight }) => {
    const target = [service === entry.name ? '' : service, serviceSubset].filter(Boolean).join('/')
    return `${target || entry.name} ${weight}%`
  })
  return cut(shares.join(', '))
}

type Sources = ReadonlyMap<string, IntentionSource>

/** A source with a peer matches no caller. */
function sourcesOf(entry: ConfigEntry | undefined): Sources {
  const all = entry?.kind === 'service-intentions' ? entry.sources : []
  return new Map(all.filter(({ peer }) => !peer).map((source) => [source.name, source]))
}

const verdictOf = (source: IntentionSource | undefined): string =>
  source ? source.action || 'by-request' : ''

/** A change to an intention's description does not affect traffic. */
function describeIntentions(name: string, before: Sources, after: Sources): readonly Description[] {
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((source): Description | [] => {
    const [old, now] = [before.get(source), after.get(source)]
    const [from, to] = [verdictOf(old), verdictOf(now)]
    if (from === to && sameContent(old?.permissions, now?.permissions)) return []
    const reason = cut(now?.description ?? '')
    return { kind: 'intention', action: actionOf(old, now), name, source, from, to, reason }
  })
}

/** Returns one description for each part whose value changed. `time` is the log entry's time. */
export function describeOverride(
  { before, after, index }: RecordChange<OverrideRecord>,
  time: number,
): readonly Description[] {
  const { node, serviceId, serviceName: name } = (after ?? before) as OverrideRecord
  return parts.flatMap((part): Description | [] => {
    const [old, now] = [before, after].map((record) => record?.origins[partNames[part]])
    // An override that moves with its renamed node keeps its original index.
    if ((now && now.index !== index) || sameContent(before?.[part], after?.[part])) return []
    const action = !now && (old?.expiresAt ?? Infinity) < (time + 1) * 1_000 ? 'expired' : actionOf(old, now)
    const [from, to] = [cut(valueOf(before, part)), cut(valueOf(after, part))]
    const reason = cut(now?.reason ?? '')
    return { kind: 'override', action, name, node, serviceId, fields: [partNames[part]], from, to, reason }
  })
}

function valueOf(record: OverrideRecord | undefined, part: Part): string {
  const { maintenance = '', weights, tags = [], meta = {} } = record ?? {}
  if (part === 'maintenance') return maintenance
  if (part === 'weights') return weights ? `${weights.passing}/${weights.warning}` : ''
  if (part === 'tags') return tags.join(', ')
  const pairs = Object.entries(meta).sort(compareKeys)
  return pairs.map(([key, value]) => `${key}=${value}`).join(', ')
}
