/** A config entry of any kind, and its JSON. Pure. */
import { fieldsOf, textOf } from '../../../formats/msgpack/value.ts'
import { compareKeys } from '../../../base/order.ts'
import { membersOf } from '../../../records/decode.ts'
import type { RecordType, Stamped } from '../../../records/record.ts'
import type { TypeOf } from '../../../records/types.ts'
import { referencesOf } from './references.ts'
import { apiGateway, fileCertificate, inlineCertificate } from './kinds/api-gateway.ts'
import { httpRoute, tcpRoute } from './kinds/api-routes.ts'
import { exportedServices } from './kinds/exported-services.ts'
import { ingressGateway } from './kinds/ingress-gateway.ts'
import { meshEntry } from './kinds/mesh.ts'
import { proxyDefaults } from './kinds/proxy-defaults.ts'
import { serviceDefaults } from './kinds/service-defaults.ts'
import { serviceIntentions } from './kinds/service-intentions.ts'
import { serviceResolver } from './kinds/service-resolver.ts'
import { serviceRouter } from './kinds/service-router.ts'
import { serviceSplitter } from './kinds/service-splitter.ts'
import { terminatingGateway } from './kinds/terminating-gateway.ts'

const records = {
  'service-defaults': serviceDefaults,
  'proxy-defaults': proxyDefaults,
  mesh: meshEntry,
  'service-resolver': serviceResolver,
  'service-splitter': serviceSplitter,
  'service-router': serviceRouter,
  'service-intentions': serviceIntentions,
  'ingress-gateway': ingressGateway,
  'terminating-gateway': terminatingGateway,
  'exported-services': exportedServices,
  'api-gateway': apiGateway,
  'http-route': httpRoute,
  'tcp-route': tcpRoute,
  'inline-certificate': inlineCertificate,
  'file-system-certificate': fileCertificate,
}

export type EntryKind = keyof typeof records
export type EntryOf<Kind extends EntryKind> = TypeOf<(typeof records)[Kind]>
export type ConfigEntry = EntryOf<EntryKind>

/** An entry as it appears in a write, before the table adds the indexes. */
export type EntryData<Kind extends EntryKind = EntryKind> = Kind extends unknown
  ? Omit<EntryOf<Kind>, keyof Stamped>
  : never

export interface EntryId {
  readonly kind: EntryKind
  readonly name: string
}

/** Names are case-insensitive. */
export interface Entries {
  get<Kind extends EntryKind>(kind: Kind, name: string): EntryOf<Kind> | undefined
  /** Sorted by name. */
  list<Kind extends EntryKind>(kind: Kind): readonly EntryOf<Kind>[]
  /** Returns the entries that refer to a service, source or ID. `references.ts` builds the argument. */
  referring(reference: string): readonly ConfigEntry[]
}

/** One effective change. `before` is undefined for a new entry, and `after` for a deleted one. */
export interface ChangedEntry extends EntryId {
  readonly before: ConfigEntry | undefined
  readonly after: ConfigEntry | undefined
}

export const entryKinds = Object.keys(records) as readonly EntryKind[]

export function isEntryKind(kind: unknown): kind is EntryKind {
  return typeof kind === 'string' && Object.hasOwn(records, kind)
}

export function recordOf(kind: EntryKind): RecordType<ConfigEntry> {
  return records[kind] as RecordType<ConfigEntry>
}

/** Such as `service-defaults/web`. */
export function entryLabel({ kind, name }: { readonly kind: string; readonly name: string }): string {
  return `${kind}/${name}`
}

export function entryJson(entry: ConfigEntry): Readonly<Record<string, unknown>> {
  return recordOf(entry.kind).toJson(entry)
}

/** Reads the response of an agent, with its indexes. For what users write, see `decodeEntry`. */
export function entryFromJson<Kind extends EntryKind>(kind: Kind, json: unknown): EntryOf<Kind> {
  const { CreateIndex = 0, ModifyIndex = 0 } = membersOf(json)
  const stamps = { createIndex: Number(CreateIndex), modifyIndex: Number(ModifyIndex) }
  return { ...recordOf(kind).fromJson(json), ...stamps } as EntryOf<Kind>
}

/** For entries that are not in the table. */
export function entriesFrom(all: readonly ConfigEntry[]): Entries {
  const keyOf = (id: EntryId): string => entryLabel(id).toLowerCase()
  const byKey = new Map(all.map((entry) => [keyOf(entry), entry]))
  const sorted = [...byKey].toSorted(compareKeys).map(([, entry]) => entry)
  return {
    get: <Kind extends EntryKind>(kind: Kind, name: string) =>
      byKey.get(keyOf({ kind, name })) as EntryOf<Kind> | undefined,
    list: <Kind extends EntryKind>(kind: Kind) =>
      sorted.filter((entry) => entry.kind === kind) as EntryOf<Kind>[],
    referring: (reference) => sorted.filter((entry) => referencesOf(entry).includes(reference)),
  }
}

/** An unknown kind falls back to the first kind, as with `choice`. */
function recordNamed(kind: unknown): RecordType<ConfigEntry> {
  return recordOf(isEntryKind(kind) ? kind : 'service-defaults')
}

/** A record type that dispatches on each entry's kind. */
export const configEntry: RecordType<ConfigEntry> = {
  fields: {},
  shape: { kind: 'anything' },
  read: (value) => recordNamed(textOf(fieldsOf(value)['Kind'])).read(value),
  write: (entry) => recordOf(entry.kind).write(entry),
  unread(value) {
    const kind = textOf(fieldsOf(value)['Kind'])
    return (isEntryKind(kind) ? recordOf(kind).unread?.(value) : undefined) ?? []
  },
  toJson: entryJson,
  fromJson: (json, at) => recordNamed(membersOf(json)['Kind']).fromJson(json, at),
  accepts(value) {
    const { kind } = membersOf(value)
    return isEntryKind(kind) && recordOf(kind).accepts(value)
  },
}
