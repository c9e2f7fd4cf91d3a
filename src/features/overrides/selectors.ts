/**
 * A selector keeps the weights that were set by tag. Without it, a rolled-back canary that returns under a new ID would
 * have its registered weight again. Each matching instance gets an ordinary override, so readers know nothing of
 * selectors. Runs inside log entries. Pure.
 */
import type { InstanceMark } from '../../state/changes.ts'
import type { ServiceRecord } from '../../state/records.ts'
import type { Rows } from '../../state/schema/rows.ts'
import type { StateWriter } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'
import { nodeIdOf } from './following.ts'
import { keyOf, partNames, type Origin, type OverrideData, type OverrideRecord } from './record.ts'

type OverrideRows = Rows<OverrideRecord, never, 'node' | 'service' | 'nodeId' | 'selector'>

export const hasTag = ({ tags }: Pick<ServiceRecord, 'tags'>, tag: string): boolean =>
  tags.some((each) => foldCase(each) === tag)

const originOf = (record: OverrideData | undefined): Origin | undefined => record?.origins[partNames.weights]

/** Gives a registered instance the weights of its selector, and takes them from one that has left or lost the tag. */
export function followSelectors(
  rows: OverrideRows,
  { service: serviceName, node, id: serviceId, index }: InstanceMark,
  state: StateWriter,
  countMax: number,
): void {
  const selectors = rows.size > 0 ? rows.where('selector', foldCase(serviceName)) : []
  if (selectors.length === 0) return
  const service = state.catalog.instance({ service: serviceName, node, id: serviceId })?.service
  // A change of health must not bring back weights that an operator has removed from this instance.
  if (service && service.modifyIndex !== index) return
  const target = { node, serviceId, serviceName }
  const before = rows.get(keyOf(target))
  const own = originOf(before)
  const isStillRight = own && (own.withTag === undefined || (service && hasTag(service, own.withTag)))
  if (isStillRight) return
  const selector = service && newest(selectors.filter(({ withTag = '' }) => hasTag(service, withTag)))
  if (!selector && !own) return
  const others = withoutWeights(before ?? { ...target, origins: {} })
  if (selector && (before || rows.size < countMax))
    rows.put(withWeightsOf(selector, others, nodeIdOf(state, node)), index)
  else if (Object.keys(others.origins).length > 0) rows.put(others, index)
  else if (before) rows.delete(keyOf(target), index)
}

function withoutWeights(record: OverrideData): OverrideData {
  const { weights: _, origins, ...others } = record
  const { [partNames.weights]: _origin, ...kept } = origins
  return { ...others, origins: kept }
}

/** The origin keeps its index, so the history shows no new change, and the weights expire with the selector's. */
function withWeightsOf(
  selector: OverrideRecord,
  record: OverrideData,
  nodeId: string | undefined,
): OverrideData {
  const { weights, withTag } = selector as Required<OverrideRecord>
  const origins = { ...record.origins, [partNames.weights]: { ...(originOf(selector) as Origin), withTag } }
  return { ...record, weights, origins, ...(nodeId && { nodeId }) }
}

/** Of those that one request has set, the lowest weight wins, so that a rollback holds. */
function newest(selectors: readonly OverrideRecord[]): OverrideRecord | undefined {
  const indexOf = (record: OverrideRecord): number => originOf(record)?.index ?? 0
  const weightOf = ({ weights }: OverrideRecord): number => weights?.passing ?? 0
  return selectors.toSorted((a, b) => indexOf(b) - indexOf(a) || weightOf(a) - weightOf(b))[0]
}
