/** Entries in Consul's msgpack, which its snapshots and its agents share. Pure. */
import { Reader } from '../../../../formats/msgpack/reader.ts'
import {
  encodeValues,
  fieldsOf,
  mapFields,
  readValue,
  type Fields,
  type Value,
} from '../../../../formats/msgpack/value.ts'
import { configEntry, type ConfigEntry } from '../../entries/entry.ts'

/** Consul double-encodes proxy-defaults as a byte string. */
export function packedEntry(entry: ConfigEntry): Value {
  const fields = configEntry.write(entry)
  if (entry.kind !== 'proxy-defaults') return withNil(fields)
  const { protocol } = entry.config
  return encodeValues({ ...fields, Protocol: typeof protocol === 'string' ? protocol : '' })
}

/** Consul uses nil for an empty list, and the difference is visible in its JSON. */
function withNil(value: Value): Value {
  if (Array.isArray(value)) return value.length > 0 ? value.map(withNil) : undefined
  return fieldsOf(value) === value ? mapFields(value, withNil) : value
}

/** The fields of the entry in a request, with its `Kind`, which some entries lack themselves. */
export function entryFieldsIn({ Kind, Entry }: Fields): Fields {
  return { ...fieldsOf(Buffer.isBuffer(Entry) ? readValue(new Reader(Entry)) : Entry), Kind }
}
