/** Entries in Consul's msgpack, which its snapshots and its agents share. Pure. */
import { Reader } from '../../../../base/msgpack/reader.ts'
import { encodeValues, fieldsOf, readValue, type Fields, type Value } from '../../../../base/msgpack/value.ts'
import { configEntry, type ConfigEntry } from '../entry.ts'

/** Consul encodes proxy-defaults once more, as bytes. */
export function packedEntry(entry: ConfigEntry): Value {
  const fields = configEntry.write(entry)
  if (entry.kind !== 'proxy-defaults') return fields
  const { protocol } = entry.config
  return encodeValues({ ...fields, Protocol: typeof protocol === 'string' ? protocol : '' })
}

/** The fields of the entry in a request, with its `Kind`, which some entries lack themselves. */
export function entryFieldsIn({ Kind, Entry }: Fields): Fields {
  return { ...fieldsOf(Buffer.isBuffer(Entry) ? readValue(new Reader(Entry)) : Entry), Kind }
}
