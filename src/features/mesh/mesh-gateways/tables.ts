/** Keeps gateway modes disabled for entries that release 0.4.0 stored, after an upgrade or a restore. Pure. */
import { gates } from '../../../base/format-level.ts'
import { field, record, stamps } from '../../../records/record.ts'
import { text } from '../../../records/types.ts'
import { table, type Table } from '../../../state/schema/table.ts'
import { pauseKey, pauseTable } from '../entries/gateway-modes.ts'
import { entryTable } from '../entries/table.ts'

/** Below this format level there was no mesh. A new cluster skips this level. */
const levelWithoutEffect = gates.configEntries

export const tables: readonly Table[] = [
  table({
    name: pauseTable.name,
    record: record({ name: field('Name', text), ...stamps }),
    key: ({ name }) => name,
    command: 175,
    check: () => undefined,
    snapshotKind: 175,
    level: gates.meshGateways,
    consul: 'none',
    isDerived: true,
    lostAs: 'pauses of mesh gateways',
    decodedAs: 'MeshGatewayPause',
    onLevelReached(before, state, index) {
      if (before !== levelWithoutEffect) return
      if (state.rows(entryTable).size > 0 || state.catalog.mesh.names().inMesh.length > 0)
        state.rows(pauseTable).put({ name: pauseKey }, index)
    },
    afterRestore: ({ saved }, { savedLevel, index }) =>
      savedLevel === levelWithoutEffect
        ? [{ name: pauseKey, createIndex: index, modifyIndex: index }]
        : saved.map((each) => ({ ...each, createIndex: index, modifyIndex: index })),
  }),
]
