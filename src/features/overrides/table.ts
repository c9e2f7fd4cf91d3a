/** The table of overrides and its log command. Pure. */
import type { OverlayTarget } from '../../state/catalog/overlay.ts'
import type { CatalogLookup } from '../../state/reader.ts'
import { table, type CommandDeclaration, type StateView, type Table } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'
import { followInstance, followNode, nodeIdOf } from './following.ts'
import { copyHostDrain } from './host-drains.ts'
import { followSelectors } from './selectors.ts'
import { overlayOf } from './overlay.ts'
import { keyOf, override, partNames, parts, targetOf } from './record.ts'
import type { Origin, OverrideData, OverrideRecord, Part, Parts, Target } from './record.ts'

/** Parts that the change does not name are left unchanged. */
export interface OverrideChange extends Target {
  /** `withTag`: the weights are those of that tag's selector. */
  readonly set?: { readonly parts: Parts; readonly origin: Omit<Origin, 'index'>; readonly withTag?: string }
  readonly remove?: readonly Part[]
  /** 0 if the instance or node is back. */
  readonly absentSince?: number
  /** The change is skipped unless the record has this ModifyIndex. */
  readonly cas?: number
}

export interface ChangeOverridesCommand {
  readonly type: 'change-overrides'
  /** At most one for each target. */
  readonly changes: readonly OverrideChange[]
  /** The command is rejected if it adds overrides beyond this number. */
  readonly countMax: number
}

declare module '../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly overrides: ChangeOverridesCommand
  }
}

export const overridesMax = 20_000
/** The number of changes that a server can apply within a few heartbeats. */
export const changesMax = 1_000

export function changeOverrides(
  changes: readonly OverrideChange[],
  countMax = overridesMax,
): ChangeOverridesCommand {
  return { type: 'change-overrides', changes, countMax }
}

/** Splits the changes into as many commands as needed. */
export function inPortions(changes: readonly OverrideChange[]): readonly ChangeOverridesCommand[] {
  return Array.from({ length: Math.ceil(changes.length / changesMax) }, (_, at) =>
    changeOverrides(changes.slice(at * changesMax, (at + 1) * changesMax)),
  )
}

const command: CommandDeclaration<ChangeOverridesCommand> = {
  type: 'change-overrides',
  number: 73,
  meter: 'override.apply',
  apply({ changes, countMax }, state, index) {
    const rows = state.rows(overrideTable)
    const steps = stepsOf(changes, state, index)
    const added = steps.filter(({ key, after }) => after && !rows.get(key)).length
    if (added > 0 && rows.size + added > countMax) {
      return { refused: `a datacenter can have ${countMax} overrides, and has ${rows.size}; remove some` }
    }
    for (const { key, after } of steps) {
      if (after) rows.put(after, index)
      else rows.delete(key, index)
    }
    return { done: true }
  },
  growth({ changes }, state) {
    const steps = stepsOf(changes, state, 0)
    const written = steps.flatMap(({ after }) => after ?? [])
    return state.rows(overrideTable).growth(
      written,
      steps.map(({ key }) => key),
    )
  },
  // A full registry must not keep an operator from taking a broken instance out of use.
  mayUseReserve: ({ changes }) => changes.every(({ set }) => !set?.parts.tags && !set?.parts.meta),
}

export const overrideTable: Table<OverrideRecord, never, 'node' | 'service' | 'nodeId' | 'selector'> = table({
  name: 'override',
  record: override,
  key: keyOf,
  label: ({ node, serviceId, serviceName, withTag }) =>
    withTag === undefined ? (serviceId === '' ? node : `${node}/${serviceId}`) : `${withTag}.${serviceName}`,
  groups: {
    node: ({ node }) => foldCase(node) || undefined,
    service: ({ serviceName }) => foldCase(serviceName) || undefined,
    nodeId: ({ nodeId }) => nodeId,
    selector: ({ serviceName, withTag }) => (withTag === undefined ? undefined : foldCase(serviceName)),
  },
  command: [command],
  snapshotKind: 73,
  consul: 'none',
  decodedAs: 'Override',
  overlay: (record) => (record.withTag === undefined ? overlayOf(record) : undefined),
  onInstanceChange: (mark, state) => followSelectors(state.rows(overrideTable), mark, state, overridesMax),
  onNodeChange: (node, state, index) => followNode(state.rows(overrideTable), node, state, index),
  ofHosts: {
    nodesIn: (written) =>
      written.type === 'change-overrides'
        ? written.changes.flatMap(({ node, serviceId }) => (serviceId === '' && node !== '' ? node : []))
        : [],
    copy: (node, root, state, index) =>
      copyHostDrain(
        node,
        { rows: root.table(overrideTable).rows(), catalog: root.catalog },
        { rows: state.rows(overrideTable), catalog: state.catalog, formatLevel: state.formatLevel },
        index,
      ),
  },
  onRecordChange: {
    'cluster service': (change, state) => followInstance(state.rows(overrideTable), change, state),
  },
})

export const tables: readonly Table[] = [overrideTable]

interface Step {
  readonly key: string
  /** Undefined if no part remains. */
  readonly after: OverrideData | undefined
}

function stepsOf(changes: readonly OverrideChange[], state: StateView, index: number): readonly Step[] {
  const rows = state.rows(overrideTable)
  return changes.flatMap((change) => {
    const key = keyOf(change)
    const before = rows.get(key)
    if (change.cas !== undefined && change.cas !== before?.modifyIndex) return []
    const after = changed(before, change, index)
    const nodeId = nodeIdOf(state, change.node) ?? before?.nodeId
    return { key, after: after && nodeId ? { ...after, nodeId } : after }
  })
}

function changed(
  before: OverrideData | undefined,
  change: OverrideChange,
  index: number,
): OverrideData | undefined {
  const { set, remove = [] } = change
  const values: Record<string, unknown> = {}
  const origins: Record<string, Origin> = {}
  for (const part of parts) {
    const name = partNames[part]
    const isSet = set?.parts[part] !== undefined
    const ofSelector = part === 'weights' && set?.withTag !== undefined && { withTag: set.withTag }
    const origin = isSet ? { ...set.origin, ...ofSelector, index } : before?.origins[name]
    if (!origin || remove.includes(part)) continue
    values[part] = isSet ? set.parts[part] : before?.[part]
    origins[name] = origin
  }
  const { hostMaintenance, hostIndex = 0 } = before ?? {}
  const ofHost = hostMaintenance !== undefined && { hostMaintenance, hostIndex }
  if (Object.keys(origins).length === 0 && !ofHost) return undefined
  const absentSince = set ? 0 : (change.absentSince ?? before?.absentSince)
  return {
    ...targetOf(change),
    ...(values as Parts),
    origins,
    ...ofHost,
    ...(absentSince ? { absentSince } : {}),
  }
}

/** Whether the catalog has the node, or the instance under this name. */
export function isPresent(catalog: CatalogLookup, { node, serviceId, serviceName }: OverlayTarget): boolean {
  if (serviceId === '') return catalog.nodeRecord(node) !== undefined
  return foldCase(catalog.service(node, serviceId)?.name ?? '') === foldCase(serviceName)
}
