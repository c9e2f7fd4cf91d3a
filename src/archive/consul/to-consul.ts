/** Turns our snapshots into the `state.bin` of Consul, record by record: the reverse of `Conversion`. */
import { Writer } from '../../base/msgpack/writer.ts'
import type { Coordinate } from '../../base/coordinate.ts'
import type {
  AuthMethodRecord,
  BindingRuleRecord,
  PolicyRecord,
  RoleRecord,
  TokenRecord,
} from '../../state/access.ts'
import type { PreparedQueryRecord } from '../../state/prepared-query.ts'
import type {
  AutopilotRecord,
  CheckRecord,
  NodeRecord,
  ServiceRecord,
  SessionRecord,
} from '../../state/records.ts'
import {
  kinds,
  type AccessBootstrap,
  type Head,
  type IndexRow,
  type KeyRow,
} from '../../state/snapshot/snapshot-format.ts'
import { SnapshotReader } from '../../state/snapshot/snapshot-reader.ts'
import { recordOf } from '../../state/snapshot/snapshot-restore.ts'
import { authMethod, bindingRule, policy, role, token } from './access-records.ts'
import {
  autopilot,
  check,
  coordinate,
  key,
  node,
  preparedQuery,
  service,
  session,
} from './catalog-records.ts'
import { bootstrapIndex, types } from './record-types.ts'
import { fieldsOf, writeValue, type Fields, type Value } from '../../base/msgpack/value.ts'

/** Slightly more than the usual chunk of our own snapshots. */
const chunkBytes = 128 * 1024

/** The leader registers it on the node of each server. */
const serverService = 'consul'

/**
 * The result can be iterated more than once if `snapshot` can. Chunks are empty where Consul has no such records, so that
 * each takes little time. Throws `snapshot.damaged`.
 */
export function inConsulFormat(snapshot: Iterable<Buffer>, datacenter: string): Iterable<Buffer> {
  return { [Symbol.iterator]: () => convert(snapshot, datacenter) }
}

function* convert(snapshot: Iterable<Buffer>, datacenter: string): Generator<Buffer> {
  let writer = new Writer(chunkBytes)
  const records = recordWriter(datacenter, (type, value) => {
    if (type !== undefined) writer.byte(type)
    writeValue(writer, value)
  })
  const writers = new Map<number, ((body: never) => void) | undefined>(
    Object.entries(kinds).map(([name, kind]) => [kind, records[name as keyof typeof kinds]]),
  )
  const reader = new SnapshotReader((kind, body) => {
    writers.get(kind)?.(body as never)
  })
  for (const chunk of snapshot) {
    reader.add(chunk)
    yield writer.finish()
    writer = new Writer(chunkBytes)
  }
  reader.end()
}

/** Undefined for what Consul does not store. */
type RecordWriter = { readonly [K in keyof typeof kinds]: ((body: never) => void) | undefined }

/** `write` receives the header without a type, then records. */
function recordWriter(
  datacenter: string,
  write: (type: number | undefined, value: Value) => void,
): RecordWriter {
  /** Everything on a node follows it, and repeats its fields in Consul. */
  let host: Fields = {}
  const tombstone = ([name, index]: IndexRow): void => {
    write(types.tombstone, { Key: name, ModifyIndex: index })
  }
  return {
    head: ({ applied }: Head) => write(undefined, { LastIndex: applied }),
    key(row: KeyRow) {
      const record = recordOf(row)
      if (record.createIndex === 0) tombstone([record.key, record.modifyIndex])
      else write(types.key, key.write(record))
    },
    endedKey: tombstone,
    endedPrefix: tombstone,
    node(record: NodeRecord) {
      host = { ...fieldsOf(node.write(record)), Datacenter: datacenter }
      write(types.registration, host)
    },
    service(record: ServiceRecord) {
      // Consul's servers start with empty data directories and so with new IDs. A healthy node with an ID would reserve
      // its name against them. One without passes it on, with its services and sessions.
      if (record.id === serverService) host = { ...host, ID: '' }
      write(types.registration, { ...host, Service: service.write(record) })
    },
    check: (record: CheckRecord) =>
      write(types.registration, { ...host, Check: { ...fieldsOf(check.write(record)), Node: host['Node'] } }),
    coordinate: (record: Coordinate) =>
      write(types.coordinates, [{ Node: host['Node'], Coord: coordinate.write(record) }]),
    autopilot: (record: AutopilotRecord) => write(types.autopilot, autopilot.write(record)),
    session: (record: SessionRecord) => write(types.session, session.write(record)),
    preparedQuery: (record: PreparedQueryRecord) => write(types.preparedQuery, preparedQuery.write(record)),
    accessPolicy: (record: PolicyRecord) => write(types.policy, policy.write(record)),
    accessRole: (record: RoleRecord) => write(types.role, role.write(record)),
    accessToken: (record: TokenRecord) => write(types.token, token.write(record)),
    authMethod: (record: AuthMethodRecord) => write(types.authMethod, authMethod.write(record)),
    bindingRule: (record: BindingRuleRecord) => write(types.bindingRule, bindingRule.write(record)),
    accessBootstrap: ({ index }: AccessBootstrap) =>
      write(types.index, { Key: bootstrapIndex, Value: index }),
    // Consul has no versions of keys, forgets lock delays with the process, and takes the indexes of lists from the records.
    lockDelay: undefined,
    versionLimits: undefined,
    keyVersion: undefined,
    scope: undefined,
    endedScope: undefined,
    indexOffset: undefined,
    end: undefined,
  }
}
