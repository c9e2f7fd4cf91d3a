/** What a conversion leaves out: whole records, and fields of records that it keeps. */
import { authMethod, bindingRule, policy, role, token } from './access-records.ts'
import {
  autopilot,
  check,
  foreignFieldOf,
  key,
  node,
  preparedQuery,
  service,
  session,
} from './catalog-records.ts'
import type { Codec } from './codec.ts'
import { types } from './record-types.ts'
import { fieldsOf, foreignScopeOf, plain, textOf, type Fields, type Value } from '../../base/msgpack/value.ts'

/** A record or a field that has no counterpart here, such as the settings of a service mesh. */
export interface Omission {
  readonly type: string
  readonly name: string
  /** As JSON shows it. Undefined for what only Consul's own servers use. */
  readonly data: unknown
}

/** `id`: the fields that name a record, in order of preference. */
type Kind = readonly [type: string, codec: Pick<Codec<unknown>, 'unread'>, id: readonly string[]]

const kinds: Readonly<Record<number, Kind>> = {
  [types.registration]: ['node', node, ['Node']],
  [types.key]: ['key', key, ['Key']],
  [types.session]: ['session', session, ['ID']],
  [types.preparedQuery]: ['prepared query', preparedQuery, ['Name', 'ID']],
  [types.autopilot]: ['autopilot configuration', autopilot, []],
  [types.token]: ['token', token, ['AccessorID']],
  [types.policy]: ['policy', policy, ['Name']],
  [types.role]: ['role', role, ['Name']],
  [types.authMethod]: ['auth method', authMethod, ['Name']],
  [types.bindingRule]: ['binding rule', bindingRule, ['ID']],
}

/** Each service and check comes in a registration of its own, which repeats the node. */
const parts: readonly (readonly [field: string, kind: Kind])[] = [
  ['Service', ['service', service, ['ID']]],
  ['Check', ['check', check, ['CheckID']]],
]

interface Subject {
  readonly kind: Kind
  readonly fields: Fields
  readonly host?: Fields
}

function subjectOf(type: number, fields: Fields): Subject | undefined {
  const part = type === types.registration && parts.find(([field]) => fields[field] !== undefined)
  if (part) return { kind: part[1], fields: fieldsOf(fields[part[0]]), host: fields }
  const kind = kinds[type]
  return kind && { kind, fields }
}

function nameOf({ kind: [, , id], fields, host }: Subject): string {
  const name = id.map((field) => textOf(fields[field])).find(Boolean) ?? ''
  return host ? `${name} on ${textOf(host['Node'])}` : name
}

/** The omission of a record that belongs to a peer, a partition or a namespace. Its name may also be that of a local one. */
export function asForeign(type: number, fields: Fields): Omission | undefined {
  const subject = subjectOf(type, fields)
  const scope = subject && (foreignScopeOf(subject.fields) ?? foreignScopeOf(fields))
  if (!scope) return undefined
  const [what] = subject.kind
  return {
    type: scope.field === 'PeerName' ? `imported ${what}` : `${what} of another ${scope.field.toLowerCase()}`,
    name: `${nameOf(subject)} from ${scope.name}`,
    data: plain(fields),
  }
}

/** An omission for each field with a value that the converted record lacks. */
export function lostFields(type: number, fields: Fields): readonly Omission[] {
  const subject = subjectOf(type, fields)
  if (!subject) return []
  const [what, codec] = subject.kind
  return (codec.unread?.(subject.fields) ?? []).map((path) => ({
    type: `field ${path} of ${what}${consequenceOf(path, subject)}`,
    name: nameOf(subject),
    data: { [path]: plain(valueAt(subject.fields, path.split('.'))) },
  }))
}

function consequenceOf(path: string, { kind: [, codec], fields }: Subject): string {
  if (codec === service && path === 'Ports') return ' (it keeps its default port)'
  const isEmptied = codec === preparedQuery && path === `Service.${foreignFieldOf(fields['Service'])}`
  return isEmptied ? ' (it finds nothing)' : ''
}

/** Stops at a list or a map on the way, and returns all of it. */
function valueAt(value: Value, [name, ...rest]: readonly string[]): Value {
  const inner = name === undefined ? undefined : fieldsOf(value)[name]
  return inner === undefined ? value : valueAt(inner, rest)
}
