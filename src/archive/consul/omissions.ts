/** What a conversion leaves out: whole records, and fields of records that it keeps. */
import { autopilot, check, key, node, service, session } from './catalog-records.ts'
import { types } from './record-types.ts'
import {
  fieldsOf,
  foreignScopeOf,
  plain,
  textOf,
  type Fields,
  type Value,
} from '../../formats/msgpack/value.ts'
import type { Type } from '../../records/types.ts'
import { labelOf, type Table } from '../../state/schema/table.ts'

/** A record or a field that has no counterpart here, such as the settings of a service mesh. */
export interface Omission {
  readonly type: string
  readonly name: string
  /** The record as JSON. Undefined for records that only Consul's own servers use. */
  readonly data: unknown
}

/** What messages need to know about a record type. */
interface Kind {
  readonly what: string
  readonly record: Pick<Type<unknown>, 'unread'>
  nameOf(fields: Fields): string
  readonly consequenceOf?: ((path: string, fields: Fields) => string | undefined) | undefined
}

/** `id` is the field that names a record. */
function kindOf(what: string, record: Kind['record'], id: string): Kind {
  return { what, record, nameOf: (fields) => textOf(fields[id]) }
}

function kindOfTable(table: Table): Kind {
  const { name, record, consul } = table
  const consequenceOf = consul === 'none' ? undefined : consul.consequenceOf
  return { what: name, record, nameOf: (fields) => labelOf(table, record.read(fields)), consequenceOf }
}

const kinds: Readonly<Record<number, Kind>> = {
  [types.registration]: kindOf('node', node, 'Node'),
  [types.key]: kindOf('key', key, 'Key'),
  [types.session]: kindOf('session', session, 'ID'),
  [types.autopilot]: { what: 'autopilot configuration', record: autopilot, nameOf: () => '' },
}

/** Each service and check comes in a registration of its own, which repeats the node. */
const parts: readonly (readonly [field: string, kind: Kind])[] = [
  ['Service', kindOf('service', service, 'ID')],
  ['Check', kindOf('check', check, 'CheckID')],
]

interface Subject {
  readonly kind: Kind
  readonly fields: Fields
  readonly host?: Fields
}

function subjectOf(type: number | Table, fields: Fields): Subject | undefined {
  const part = type === types.registration && parts.find(([field]) => fields[field] !== undefined)
  if (part) return { kind: part[1], fields: fieldsOf(fields[part[0]]), host: fields }
  const kind = typeof type === 'number' ? kinds[type] : kindOfTable(type)
  return kind && { kind, fields }
}

function nameOf({ kind, fields, host }: Subject): string {
  const name = kind.nameOf(fields)
  return host ? `${name} on ${textOf(host['Node'])}` : name
}

/** The omission of a record that belongs to a peer, a partition or a namespace. Its name may also be that of a local one. */
export function asForeign(type: number | Table, fields: Fields): Omission | undefined {
  const subject = subjectOf(type, fields)
  const scope = subject && (foreignScopeOf(subject.fields) ?? foreignScopeOf(fields))
  if (!scope) return undefined
  const { what } = subject.kind
  return {
    type: scope.field === 'PeerName' ? `imported ${what}` : `${what} of another ${scope.field.toLowerCase()}`,
    name: `${nameOf(subject)} from ${scope.name}`,
    data: plain(fields),
  }
}

/** An omission for each field with a value that the converted record lacks. */
export function lostFields(type: number | Table, fields: Fields): readonly Omission[] {
  const subject = subjectOf(type, fields)
  if (!subject) return []
  const { what, record } = subject.kind
  return (record.unread?.(subject.fields) ?? []).map((path) => ({
    type: `field ${path} of ${what}${consequenceOf(path, subject)}`,
    name: nameOf(subject),
    data: { [path]: plain(valueAt(subject.fields, path.split('.'))) },
  }))
}

function consequenceOf(path: string, { kind, fields }: Subject): string {
  const consequence = kind.consequenceOf?.(path, fields)
  return consequence === undefined ? '' : ` (${consequence})`
}

/** Stops at a list or a map on the way, and returns all of it. */
function valueAt(value: Value, [name, ...rest]: readonly string[]): Value {
  const inner = name === undefined ? undefined : fieldsOf(value)[name]
  return inner === undefined ? value : valueAt(inner, rest)
}
