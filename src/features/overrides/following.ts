/** Moves overrides along with their node or instance when the node name changes. Runs inside log entries. Pure. */
import { ruleLevels } from '../../state/rule-levels.ts'
import type { Rows } from '../../state/schema/rows.ts'
import type { RecordChange, StateWriter } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'
import { keyOf, type OverrideRecord } from './record.ts'

type OverrideRows = Rows<OverrideRecord, never, 'node' | 'service' | 'nodeId'>

/** Undefined if the node has no ID, or is not in the catalog. */
export function nodeIdOf(
  {
    catalog,
    formatLevel,
  }: Pick<StateWriter, 'formatLevel'> & { readonly catalog: Pick<StateWriter['catalog'], 'nodeRecord'> },
  node: string,
): string | undefined {
  return (
    (formatLevel >= ruleLevels.overrideNodeIds && catalog.nodeRecord(node)?.id.toLowerCase()) || undefined
  )
}

/** An agent that leaves and returns under a new name has only its ID in common with the old node. */
export function followNode(rows: OverrideRows, node: string, state: StateWriter, index: number): void {
  const nodeId = rows.size > 0 ? nodeIdOf(state, node) : undefined
  if (nodeId === undefined) return
  for (const record of rows.where('node', foldCase(node)))
    if (record.nodeId !== nodeId) rows.put({ ...record, nodeId }, index)
  for (const record of rows.where('nodeId', nodeId)) {
    if (foldCase(record.node) === foldCase(node)) continue
    rows.delete(keyOf(record), index)
    copy(rows, { ...record, node: state.catalog.nodeRecord(node)?.name ?? node }, index)
  }
}

/** A cluster service moves to `NAME-services` when an agent takes the name of its node. */
export function followInstance(
  rows: OverrideRows,
  { before, after, index }: RecordChange<{ readonly id: string; readonly node: string }>,
  { formatLevel }: StateWriter,
): void {
  if (
    formatLevel < ruleLevels.overrideNodeIds ||
    !before ||
    after?.node !== `${foldCase(before.node)}-services`
  )
    return
  for (const { nodeId: _, ...record } of rows.where('node', foldCase(before.node))) {
    if (record.serviceId === before.id) rows.delete(keyOf(record), index)
    if (record.serviceId === before.id || record.serviceId === '')
      copy(rows, { ...record, node: after.node }, index)
  }
}

/** Parts that already exist under the new name are preserved. */
function copy(rows: OverrideRows, moved: OverrideRecord, index: number): void {
  const { absentSince: _, ...record } = moved
  const there = rows.get(keyOf(record))
  const origins = { ...record.origins, ...there?.origins }
  if (Object.keys(origins).length > Object.keys(there?.origins ?? {}).length)
    rows.put({ ...record, ...there, origins }, index)
}
