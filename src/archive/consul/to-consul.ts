/** Turns our snapshots into the `state.bin` of Consul, record by record: the reverse of `Conversion`. */
import { Writer } from '../../formats/msgpack/writer.ts'
import type { Coordinate } from '../../domain/coordinate.ts'
import type {
  AutopilotRecord,
  CheckRecord,
  NodeRecord,
  ServiceRecord,
  SessionRecord,
  Stamped,
} from '../../state/records.ts'
import {
  byKind,
  type EveryKind,
  type Head,
  type IndexRow,
  type KeyRow,
  type MarkRow,
} from '../../state/snapshot/snapshot-format.ts'
import { countLoss, lossOf, lostVersions, type Losses } from '../../state/snapshot/losses.ts'
import { SnapshotReader } from '../../state/snapshot/snapshot-reader.ts'
import { recordOf } from '../../state/snapshot/snapshot-restore.ts'
import { autopilot, check, coordinate, key, node, service, session } from './catalog-records.ts'
import { types } from './record-types.ts'
import { fieldsOf, writeValue, type Fields, type Value } from '../../formats/msgpack/value.ts'
import { Schema, type TableKind } from '../../state/schema/schema.ts'
import type { Table } from '../../state/schema/table.ts'

/** Slightly more than the usual chunk of our own snapshots. */
const chunkBytes = 128 * 1024

/** The leader registers it on the node of each server. */
const serverService = 'consul'

export interface ConsulState extends Iterable<Buffer> {
  /** What Consul cannot store. It is known after the first complete iteration. */
  losses(): Readonly<Losses>
  /** The records that only releases after 1.8 can read, with the first such release. Also known after the first iteration. */
  needs(): Readonly<Needs>
}

/** The minor number of a Consul release, by what users call the records. */
export type Needs = Record<string, number>

interface Notes {
  readonly losses: Losses
  readonly needs: Needs
}

/**
 * The result can be iterated more than once if `snapshot` can. Chunks are empty where Consul has no such records, so that
 * each takes little time. Derived records that Consul 1.`minor` cannot read are left out. Throws `snapshot.damaged`.
 */
export function inConsulFormat(
  tables: readonly Table[],
  snapshot: Iterable<Buffer>,
  datacenter: string,
  minor = Infinity,
): ConsulState {
  let notes: Notes = { losses: {}, needs: {} }
  return {
    *[Symbol.iterator]() {
      notes = yield* convert(new Schema(tables), snapshot, datacenter, minor)
    },
    losses: () => notes.losses,
    needs: () => notes.needs,
  }
}

function* convert(
  schema: Schema,
  snapshot: Iterable<Buffer>,
  datacenter: string,
  minor: number,
): Generator<Buffer, Notes> {
  const notes: Notes = { losses: {}, needs: {} }
  const lose: ReportOmission = (what) => countLoss(notes.losses, what)
  let writer = new Writer(chunkBytes)
  const write: Write = (type, value) => {
    if (type !== undefined) writer.byte(type)
    writeValue(writer, value)
  }
  const writers = byKind(recordWriter(datacenter, write, lose))
  const reader = new SnapshotReader(schema, (kind, body) => {
    const declared = schema.kind(kind)
    if (declared) writeDeclared(declared, body, write, { ...notes, minor })
    else writers.get(kind)?.(body as never)
  })
  for (const chunk of snapshot) {
    reader.add(chunk)
    yield writer.finish()
    writer = new Writer(chunkBytes)
  }
  reader.end()
  return notes
}

/** Receives the header without a type, then records. */
type Write = (type: number | undefined, value: Value) => void
type ReportOmission = (what: string) => void

function writeDeclared(
  { table, mark }: TableKind,
  body: unknown,
  write: Write,
  { losses, needs, minor }: Notes & { readonly minor: number },
): void {
  if (mark) return write(types.index, { Key: mark.consulKey, Value: (body as MarkRow).index })
  if (table.consul === 'none') return countLoss(losses, lossOf(table))
  const { type, wrap, older, since } = table.consul
  const record = body as Stamped
  const reverted = older?.revert(record)
  if (older && reverted) return reverted.forEach((value) => write(older.type, value))
  const need = since?.(record)
  if (need && need.minor > minor && table.isDerived) return countLoss(losses, lossOf(table))
  if (need) needs[need.what] = need.minor
  write(type, wrap?.(record) ?? table.record.write(record))
}

/** Undefined for what Consul does not store. */
function recordWriter(
  datacenter: string,
  write: Write,
  lose: ReportOmission,
): EveryKind<((body: never) => void) | undefined> {
  /** Everything on a node follows the node's record, and repeats its fields in Consul's format. */
  let host: Fields = {}
  const tombstone = ([name, index]: IndexRow): void => {
    write(types.tombstone, { Key: name, ModifyIndex: index })
  }
  return {
    head: ({ applied }: Head) => write(undefined, { LastIndex: applied }),
    key(row: KeyRow) {
      const record = recordOf(row)
      if (record.expireMs !== undefined) lose('keys that expire')
      // Consul would keep a key that expires forever, so it counts as deleted.
      if (record.createIndex === 0 || record.expireMs !== undefined)
        tombstone([record.key, record.modifyIndex])
      else write(types.key, key.write(record))
    },
    endedKey: tombstone,
    endedPrefix: tombstone,
    node(record: NodeRecord) {
      host = { ...fieldsOf(node.write(record)), Datacenter: datacenter }
      write(types.registration, host)
    },
    service(record: ServiceRecord) {
      // Consul servers start with empty data directories, and therefore with new IDs. A healthy node with an ID would reserve its name
      // against them. A node without an ID hands over its name, with its services and sessions.
      if (record.id === serverService) host = { ...host, ID: '' }
      write(types.registration, { ...host, Service: service.write(record) })
    },
    check(record: CheckRecord) {
      const { PassingStatuses, BodyContains } = record.definition
      // They are written, but Consul ignores them.
      if (PassingStatuses || BodyContains) lose('PassingStatuses and BodyContains of external checks')
      write(types.registration, { ...host, Check: { ...fieldsOf(check.write(record)), Node: host['Node'] } })
    },
    coordinate: (record: Coordinate) =>
      write(types.coordinates, [{ Node: host['Node'], Coord: coordinate.write(record) }]),
    autopilot: (record: AutopilotRecord) => write(types.autopilot, autopilot.write(record)),
    session: (record: SessionRecord) => write(types.session, session.write(record)),
    // Consul has no key versions, does not persist lock delays, and takes the indexes of lists from the records.
    lockDelay: () => lose('lock delays'),
    versionLimits: undefined,
    keyVersion: () => lose(lostVersions),
    scope: undefined,
    endedScope: undefined,
    indexOffset: undefined,
    end: undefined,
  }
}
