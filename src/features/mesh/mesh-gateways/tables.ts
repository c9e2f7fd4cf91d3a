/** Keeps gateway modes disabled for entries that release 0.4.0 stored, after an upgrade or a restore. Pure. */
import { field, record, stamps } from '../../../records/record.ts'
import { text } from '../../../records/types.ts'
import { ruleLevels } from '../../../state/rule-levels.ts'
import { table, type Table } from '../../../state/schema/table.ts'
import { pauseKey, pauseTable } from '../entries/gateway-modes.ts'
import { entryTable } from '../entries/table.ts'

/** The only format level with a mesh but no gateway modes. A new cluster skips it. */
const levelWithoutEffect = ruleLevels.meshGateways - 1

export const tables: readonly Table[] = [
  table({
    name: pauseTable.name,
    record: record({ name: field('Name', text), ...stamps }),
    key: ({ name }) => name,
    command: 175,
    check: () => undefined,
    snapshotKind: 175,
    level: ruleLevels.meshGateways,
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
