/** Declares the table of entries, with the commands that change it. */
import { field, record, stamps } from '../../../records/record.ts'
import { count, text } from '../../../records/types.ts'
import { table, type CommandDeclaration, type Table } from '../../../state/schema/table.ts'
import { referencesOf } from '../entries/references.ts'
import { changeIntention, mayDeny } from '../intentions/change.ts'
import { applyEntryChanges, entryGrowth, type ChangeEntriesCommand } from '../writes/apply.ts'
import { consulForm } from './consul/snapshot.ts'
import { configEntry, entryJson, entryLabel, type EntryData } from '../entries/entry.ts'
import { claimTable } from '../entries/exports-claim.ts'
import { withoutKey } from '../entries/keys.ts'
import { entryTable } from '../entries/table.ts'

const changeEntries: CommandDeclaration<ChangeEntriesCommand> = {
  type: 'change-entries',
  number: 100,
  meter: 'config_entry.apply',
  apply: applyEntryChanges,
  growth: ({ changes }, state) => entryGrowth(changes, state),
  mayUseReserve: ({ changes }) =>
    changes.every(
      (change) =>
        'delete' in change || (change.put.kind === 'service-intentions' && change.put.sources.some(mayDeny)),
    ),
}

const changeGatewayEntries: CommandDeclaration<ChangeEntriesCommand> = {
  ...changeEntries,
  type: 'change-gateway-entries',
  number: 170,
}

export const tables: readonly Table[] = [
  table({
    name: entryTable.name,
    record: configEntry,
    key: entryLabel,
    keysIgnoreCase: true,
    groups: { kind: ({ kind }) => kind, reference: (entry) => referencesOf(entry as EntryData) },
    command: [changeEntries, changeIntention, changeGatewayEntries],
    snapshotKind: 100,
    consul: consulForm,
    decodedAs: 'ConfigEntry',
    decode: (entry) => entryJson(withoutKey(entry)),
  }),
  table({
    name: claimTable.name,
    record: record({ name: field('Name', text), leftoverIndex: field('LeftoverIndex', count), ...stamps }),
    key: ({ name }) => name,
    command: 203,
    check: () => undefined,
    snapshotKind: 203,
    consul: 'none',
    isDerived: true,
    lostAs: 'marks that keep exported-services in effect in a secondary datacenter',
    decodedAs: 'ExportsClaim',
  }),
]
