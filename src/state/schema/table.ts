/** A feature declares each of its tables once. The state, snapshots, archives and `migrate` iterate over the declarations. */
import type { MeterName } from '../../domain/metrics.ts'
import type { Fields, Value } from '../../formats/msgpack/value.ts'
import type { RecordType } from '../../records/record.ts'
import type { Author } from '../author.ts'
import type { Catalog } from '../catalog/catalog.ts'
import type { Overlay } from '../catalog/overlay.ts'
import type { InstanceMark } from '../changes.ts'
import type { Command, CommandResult, RegisterCommand, TableCommand } from '../commands/command.ts'
import type { CatalogLookup, StateReader, Topic } from '../reader.ts'
import type { ServiceInstance, SessionRecord, Stamped } from '../records.ts'
import type { StateHash } from '../state-hash.ts'
import type { SharedNames } from '../shared-names.ts'
import type { CustomStore, StoreRef } from './custom-store.ts'
import type { RowReader, Rows } from './rows.ts'

/** A record as it appears in a command. The table adds the indexes. */
export type Unstamped<Row> = Omit<Row, keyof Stamped>

/** Finds a table by its name, with the types of its records and of its secondary indexes. */
export interface TableRef<
  Row extends Stamped = Stamped,
  Unique extends string = string,
  Group extends string = string,
> {
  /** What users call one record, such as `auth method`. Snapshots contain it in topics, so it never changes. */
  readonly name: string
  /** Exists only for the compiler. */
  readonly types?: { readonly row: Row; readonly unique: Unique; readonly group: Group }
}

/** What `check` may read. */
export interface StateView {
  rows<Row extends Stamped, Unique extends string, Group extends string>(
    table: TableRef<Row, Unique, Group>,
  ): RowReader<Row, Unique, Group>
  readonly catalog: CatalogLookup & Pick<Catalog, 'host' | 'hasService' | 'mesh'>
  readonly sessions: { get(id: string): SessionRecord | undefined }
  readonly formatLevel: number
}

/** What a command or a hook may change. */
export interface StateWriter extends StateView {
  rows<Row extends Stamped, Unique extends string, Group extends string>(
    table: TableRef<Row, Unique, Group>,
  ): Rows<Row, Unique, Group>
  store<Store extends CustomStore>(table: StoreRef<Store>): Store
  /** When the leader wrote the current log entry, in seconds since 1970. Every entry has it from format level 4. */
  readonly writtenAt: number | undefined
  /** Reports that a name has become shared, listed, or local again. Its readers wake, and get a higher index. */
  sharingChanged(service: string, index: number): void
  /** The author of the log entry, if the handler has set one. */
  readonly author: Author | undefined
  readonly catalog: StateView['catalog'] &
    Pick<
      Catalog,
      'nodes' | 'instance' | 'instances' | 'refreshInstance' | 'register' | 'deregister' | 'departures'
    >
}

/** `before` is undefined for a new record, and `after` for a deleted one. */
export interface RecordChange<Row = Stamped> {
  readonly before: Row | undefined
  readonly after: Row | undefined
  readonly index: number
}

/** A user's restore of a backup. */
export interface Restore {
  /** In seconds since 1970. */
  readonly time: number
  readonly author: Author | undefined
}

/** A log command with effects of its own. Several tables may list the same one. */
export interface CommandDeclaration<Own extends TableCommand = TableCommand> {
  readonly type: Own['type']
  /** The first byte of its log entries. */
  readonly number: number
  /** The format level that the command needs, if that is above `floorLevel`. */
  readonly level?: number | undefined
  /** Measures how long the write took. */
  readonly meter?: MeterName | undefined
  /** Pure. A rejection is a result, and changes nothing. */
  apply(command: Own, state: StateWriter, index: number): CommandResult
  /** The bytes that the command would add, for the quota. */
  growth(command: Own, state: StateView): number
  /** Whether the command may use the reserve when the quota is reached, as locks do. */
  mayUseReserve?(command: Own): boolean
  /** What the command registers in the catalog, so that it can replace an instance at the quota. */
  registration?(command: Own, state: StateView): RegisterCommand | undefined
}

/** Why a change is invalid, or undefined. Pure. `state` already contains all changes of the command. */
type Check<Row> = (record: Row, state: StateView) => string | undefined

type Writes<Row> =
  | {
      /** The first byte of the command that `changeTable` creates. */
      readonly command: number
      readonly check: Check<Row>
      readonly checkDelete?: Check<Row>
      readonly meter?: MeterName
    }
  | { readonly command: readonly CommandDeclaration[] }

/** How Consul snapshots contain the records. */
export interface ConsulForm<Row> {
  /** The number of the record type there. */
  readonly type: number
  /** Replaces `record.read` where a record needs more than its fields. Undefined leaves the record out. */
  readonly convert?: (fields: Fields, tools: ConversionTools) => Row | undefined
  /** Finds the fields, if Consul stores them inside something else. */
  readonly unwrap?: (value: Value) => Fields
  /** The inverse of `unwrap`. It replaces `record.write`. */
  readonly wrap?: (record: Row) => Value
  /** A type in which earlier releases of Consul had the same data. A record of `type` with the same key wins. */
  readonly older?: {
    readonly type: number
    readonly convert: (all: readonly Fields[], tools: ConversionTools) => readonly Row[]
    /** The inverse conversion, for records that lose nothing by it. Earlier Consul releases cannot read them otherwise. */
    readonly revert: (record: Row) => readonly Value[] | undefined
  }
  /** The first release of Consul that can read the record, by its minor number, if that is above 8. Earlier ones crash. */
  readonly since?: (record: Row) => { readonly minor: number; readonly what: string } | undefined
  /** What users lose with a field that `record.unread` reports, if that is not obvious. */
  readonly consequenceOf?: (path: string, fields: Fields) => string | undefined
}

export interface ConversionTools {
  /** SHA-256 in base64. */
  hashOf(text: string): string
  /** Adds a further record to the converted snapshot. */
  add<Row extends Stamped>(table: TableRef<Row>, record: Row): void
  /** Reports something that the converted snapshot lacks. `data` is JSON. */
  readonly omit: (omission: { readonly type: string; readonly name: string; readonly data: unknown }) => void
}

/** One log index that a table keeps beside its records, as `Rows.mark`. */
export interface Mark {
  /** The mark's name in `snapshot decode`. */
  readonly name: string
  readonly snapshotKind: number
  /** Its name among the indexes in Consul snapshots. */
  readonly consulKey: string
}

/** What tables of earlier releases do differently. Snapshots and the state hash depend on it. */
interface Released<Row> {
  /** Replaces the derived topic of the whole table, which then also serves groups. */
  readonly topic: Topic
  /** Without it, single records have the topic of the table too. */
  readonly topicOf?: (key: string) => Topic
  /** Snapshots contain the topic of the table before its first record. */
  readonly hasTopicWhileEmpty?: true
  readonly hash?: (hash: StateHash, change: RecordChange<Row>) => void
}

/** The value under which an index lists a record, or undefined to leave it out. */
type Indexes<Row, Name extends string, Value = string> = {
  readonly [N in Name]: (data: Unstamped<Row>) => Value | undefined
}

type Declaration<Row, Unique extends string, Group extends string> = Writes<Row> & {
  readonly name: string
  readonly record: RecordType<Row>
  readonly key: (data: Unstamped<Row>) => string
  readonly snapshotKind: number
  /** The format level that introduced the table, if that is above `floorLevel`, or if the table has `onLevelReached`. */
  readonly level?: number
  /** With `none`, snapshots for Consul leave the records out, and count them for the user. */
  readonly consul: ConsulForm<Row> | 'none'
  /** What users lose with the records, in the plural, if the name of the table does not make that clear. */
  readonly lostAs?: string
  /** The type of the records in `snapshot inspect` and `snapshot decode`. */
  readonly decodedAs: string
  /** Replaces `record.toJson` in `snapshot decode`. */
  readonly decode?: (record: Row) => unknown
  /** How messages name a record, if not by its key. */
  readonly label?: (record: Row) => string
  readonly keysIgnoreCase?: true
  /** Secondary indexes with one record for each value. `changeTable` rejects a second one. */
  readonly unique?: Indexes<Row, Unique>
  /** Secondary indexes with any number of records for each value. A record may have several values. */
  readonly groups?: Indexes<Row, Group, string | readonly string[]>
  readonly mark?: Mark
  /** Changes which instances `discovered` returns for some names. */
  readonly sharedNames?: SharedNames
  /** Runs in the log entry that ends a session, whatever ends it. */
  readonly onSessionEnd?: (id: string, state: StateWriter, index: number) => void
  /**
   * Changes what `instances` and `instanceChanges` show of an instance, or returns the same object. The catalog keeps the
   * result, so whatever changes it must call `catalog.refreshInstance`.
   */
  readonly showInstance?: (instance: ServiceInstance, state: StateView) => ServiceInstance
  /**
   * Runs at the end of a log entry for each instance that it added, changed, refreshed or removed, possibly more than
   * once. `catalog.instance(mark)` returns what readers see now, and `catalog.departures` what was deregistered.
   */
  readonly onInstanceChange?: (mark: InstanceMark, state: StateWriter) => void
  /** Changes how readers see a node or an instance. The key of a record must determine its target, and no two may share one. */
  readonly overlay?: (record: Row) => Overlay | undefined
  /** Runs before `onInstanceChange` for each node that a log entry added, changed or removed, or whose own checks it changed. */
  readonly onNodeChange?: (node: string, state: StateWriter, index: number) => void
  /** For records of `default` that apply to a host in all of its namespaces. */
  readonly ofHosts?: {
    /** The nodes whose records a command in `default` changes. */
    readonly nodesIn: (command: Command) => readonly string[]
    /** Runs in another namespace within the same entry, and also when the node changes there. */
    readonly copy: (node: string, root: StateReader, state: StateWriter, index: number) => void
  }
  /** Runs at the end of a log entry for each name that may have joined or left a list of `serviceNames`. */
  readonly onNameChange?: (service: string, state: StateWriter, index: number) => void
  /** Runs at the end of the log entry that raises the format level to that of the table. `before` is the level until then. */
  readonly onLevelReached?: (before: number, state: StateWriter, index: number) => void
  /** By the name of another table. Runs at the end of a log entry for each record that it changed there. */
  readonly onRecordChange?: Readonly<
    Record<string, (change: RecordChange<never>, state: StateWriter) => void>
  >
  /** The quota counts the records as history. `migrate` ignores them. */
  readonly isHistory?: true
  /** The leader derives the records. `migrate` ignores them without its option, and a snapshot for an older Consul may omit them. */
  readonly isDerived?: true
  /** A restore gives the whole table the latest index instead of the saved one, for readers that ignore lower indexes. */
  readonly isNewAfterRestore?: true
  /**
   * The records after a user's restore, in place of the `saved` ones. Only the leader calls it, and sends the result.
   * Undefined leaves no trace of the table in the snapshot.
   */
  readonly afterRestore?: (
    records: {
      readonly saved: readonly Row[]
      readonly present: readonly Row[]
      /** The present records of another table of the namespace. */
      presentIn<Other extends Stamped>(table: TableRef<Other>): readonly Other[]
    },
    restore: Restore & { readonly index: number; readonly savedLevel: number },
  ) => readonly Row[] | undefined
  /**
   * Records of other tables that a user's restore leaves as they are, also if they are absent. One with `yields` stays only
   * if the snapshot has no record with its key, or with one of its unique values.
   */
  readonly preservedInRestore?: (
    present: readonly Row[],
  ) => readonly { readonly table: TableRef; readonly key: string; readonly yields?: boolean }[]
  /**
   * Whether the command changes what `afterRestore` or `preservedInRestore` keep of the present state. A restore copies
   * that long before it commits, and would undo such a write. So the leader refuses it meanwhile.
   */
  readonly conflictsWithRestore?: (command: Command, recordCount: number) => boolean
  /** No cluster without ACLs starts from a backup with such a record. */
  readonly marksSecured?: true
  /** A namespace with such a record is only deleted by force. */
  readonly keepsNamespace?: true
  /** See `customTable`. */
  readonly store?: StoreRef<CustomStore>['store']
  /** How `migrate` compares the records of two clusters. */
  readonly migrate?: {
    readonly isIgnored?: (record: Row, nowMs: number) => boolean
    /** Records come and go without user action, so extra ones in the new cluster do not mean that it is in use. */
    readonly isTransient?: true
  }
  readonly released?: Released<Row>
}

/** The core handles all tables alike, so only the `TableRef` keeps the type of the records. */
export type Table<
  Row extends Stamped = Stamped,
  Unique extends string = string,
  Group extends string = string,
> = Declaration<Stamped, string, string> & TableRef<Row, Unique, Group>

export function table<Row extends Stamped, Unique extends string = never, Group extends string = never>(
  declaration: Declaration<Row, Unique, Group>,
): Table<Row, Unique, Group> {
  return declaration as unknown as Table<Row, Unique, Group>
}

type CustomDeclaration<Row, Store extends CustomStore> = StoreRef<Store> &
  Pick<
    Declaration<Row, never, never>,
    | 'record'
    | 'snapshotKind'
    | 'level'
    | 'consul'
    | 'decodedAs'
    | 'isHistory'
    | 'onRecordChange'
    | 'afterRestore'
  >

/** Declares a table without keys and commands. Hooks and commands of other tables change it through `state.store`. */
export function customTable<Row extends Stamped, Store extends CustomStore>(
  declaration: CustomDeclaration<Row, Store>,
): Table & StoreRef<Store> {
  return { ...table<Row>({ ...declaration, key: () => '', command: [] }), store: declaration.store }
}

export function labelOf({ label, key }: Table, record: Stamped): string {
  return (label ?? key)(record)
}
