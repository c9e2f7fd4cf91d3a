import { readSections } from '../state/namespaces/sections.ts'
import type { Omission } from './consul/index.ts'
import { inOurFormat } from './consul-state.ts'
import { type ListedRecord, type Table } from '../state/index.ts'
import { kvText, versionText } from '../consul-json/kv.ts'
import { checkJson } from '../consul-json/check.ts'
import { coordinateJson } from '../consul-json/coordinate.ts'
import { nodeJson } from '../consul-json/node.ts'
import { nodeServiceJson } from '../consul-json/service.ts'
import { sessionJson } from '../consul-json/session.ts'

/** With the names that Consul uses for the records of its snapshots. */
export interface ShownRecord {
  readonly type: string
  /** Undefined in `default`. */
  readonly namespace?: string | undefined
  readonly bytes: number
  /** The key, for KVS records. */
  readonly key: string
  /** The fields as JSON. */
  json(): string
}

/** Lists every record of a `state.bin`. Throws `snapshot.damaged` if the format is wrong. */
export async function* listRecords(
  tables: readonly Table[],
  state: AsyncIterable<Buffer>,
): AsyncGenerator<ShownRecord> {
  const found: ShownRecord[] = []
  const reader = readSections(tables, (record, namespace) => found.push({ ...shown(record), namespace }))
  const omit = ({ type, name, data = {} }: Omission): void => {
    found.push({
      type: `not supported: ${type}`,
      bytes: 0,
      key: '',
      json: () => JSON.stringify({ name, data }),
    })
  }
  for await (const chunk of inOurFormat(tables, state, omit)) {
    reader.add(chunk)
    yield* found.splice(0)
  }
  reader.end()
}

const types = {
  key: 'KVS',
  'deleted-key': 'Tombstone',
  'key-version': 'KeyVersion',
  'key-version-limits': 'KeyVersionLimits',
  node: 'Register',
  service: 'Register',
  check: 'Register',
  coordinate: 'CoordinateBatchUpdate',
  session: 'Session',
  'lock-delay': 'LockDelay',
  autopilot: 'Autopilot',
  index: 'Index',
} as const

function shown(record: ListedRecord): ShownRecord {
  if (record.type === 'declared') {
    const { decodedAs, decode, record: type } = record.table
    const json = (): string => JSON.stringify((decode ?? type.toJson)(record.record))
    return { type: decodedAs, bytes: record.bytes, key: '', json }
  }
  const key = record.type === 'key' ? record.record.key : ''
  return { type: types[record.type], bytes: record.bytes, key, json: () => jsonOf(record) }
}

function jsonOf({ type, record }: Exclude<ListedRecord, { type: 'declared' }>): string {
  switch (type) {
    case 'key':
    case 'deleted-key':
      return kvText(record)
    case 'key-version':
      return `{"Key":${JSON.stringify(record.key)},"Version":${versionText(record)}}`
    case 'node':
      return JSON.stringify({ Node: nodeJson(record, '') })
    case 'service':
      return JSON.stringify({ Node: record.node, Service: nodeServiceJson(record) })
    case 'check':
      return JSON.stringify({ Check: checkJson(record) })
    case 'coordinate':
      return JSON.stringify(coordinateJson(record))
    case 'session':
      return JSON.stringify(sessionJson(record))
    case 'key-version-limits':
    case 'lock-delay':
    case 'autopilot':
      return JSON.stringify(record)
    case 'index':
      return JSON.stringify({ Key: record.name, Value: record.index })
  }
}
