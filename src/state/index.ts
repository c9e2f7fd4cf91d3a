export { StateStore } from './store.ts'
export { readSnapshot, type ListedRecord } from './snapshot/snapshot-listing.ts'
export { type Author } from './author.ts'
export {
  authorOf,
  decodeCommand,
  encodeCommand,
  stampOf,
  timeOf,
  withAuthor,
  type EntryStamp,
} from './commands/command-codec.ts'
export { formatLevelTopic, lockDelaysTopic, metadataTopic } from './topics.ts'
export type * from './access.ts'
export type * from './commands/command.ts'
export type { Adoption } from './snapshot/snapshot-adoption.ts'
export { formatLosses, type Losses } from './snapshot/losses.ts'
export type * from './commands/operations.ts'
export { changeTable, type ChangeTableCommand, type RowChange } from './schema/change-table.ts'
export { Schema } from './schema/schema.ts'
export { table, type Table, type TableRef, type Unstamped } from './schema/table.ts'
export type * from './reader.ts'
export type * from './records.ts'
export { keyBytes, recordBytes } from './usage/footprint.ts'
export { isStoring, writeBytesMax } from './usage/growth.ts'
export { firstEntries, forEachChange, OrderedMap, sortable } from './tables/ordered-map.ts'
