/** Prepared queries: saved searches for service instances. Fields have the same meaning as in Consul. */
import { fieldsOf, foreignScopeOf, hasValue, listOf, type Value } from '../../base/msgpack/value.ts'
import { field, record, stamps, within } from '../../records/record.ts'
import {
  choice,
  flag,
  labels,
  list,
  number,
  orNil,
  text,
  texts,
  type Type,
  type TypeOf,
} from '../../records/types.ts'
import type { Unstamped } from '../../state/schema/table.ts'

const datacenters = list(within('Datacenter', text, { unsupported: { Peer: '' }, jsonOrder: ['Peer'] }))

/** Targets in peers, partitions and namespaces cannot be queried. */
const targets: Type<readonly string[]> = {
  ...datacenters,
  read: (value) =>
    datacenters
      .read(listOf(value).filter((target) => !foreignScopeOf(fieldsOf(target))))
      .filter((name) => name !== ''),
}

const failover = record({
  /** Number of nearest datacenters to try before the listed ones. */
  nearestN: field('NearestN', number),
  datacenters: field('Datacenters', orNil(texts)),
  /** Equivalent to `datacenters`, as written by newer clients. */
  targets: field('Targets', orNil(targets)),
})

const localSearch = record(
  {
    service: field('Service', text),
    /** Where else to look if no instance is found. */
    failover: field('Failover', failover),
    onlyPassing: field('OnlyPassing', flag),
    ignoreCheckIds: field('IgnoreCheckIDs', orNil(texts)),
    /** A node name, or `_agent` for the caller's node. If empty, the order is random. */
    near: field('Near', text),
    /** A tag with the prefix `!` must be absent. */
    tags: field('Tags', orNil(texts)),
    nodeMeta: field('NodeMeta', labels),
    serviceMeta: field('ServiceMeta', labels),
    /** Finds the instances through which the mesh reaches the service. Needs format level 4. */
    connect: { ...field('Connect', flag), isOptional: true as const },
  },
  { unsupported: { SamenessGroup: '', Peer: '' }, jsonOrder: ['Service', 'SamenessGroup'] },
)

/** Selects instances of a service. */
export type Search = TypeOf<typeof localSearch>

/** The field, if any, with which a Consul search selects instances outside our catalog. */
export function foreignFieldOf(value: Value): string | undefined {
  const fields = fieldsOf(value)
  return foreignScopeOf(fields)?.field ?? (hasValue(fields['Peer']) ? 'Peer' : undefined)
}

/**
 * A search for foreign instances gets a condition that no node meets. Dropping the query would be
 * wrong, because a template could then match its name and return local instances.
 */
export const search: Type<Search> = {
  ...localSearch,
  write(value) {
    const { Connect, ...others } = localSearch.write(value)
    return value.connect ? { ...others, Connect } : others
  },
  read(value) {
    const read = localSearch.read(value)
    const foreign = foreignFieldOf(value)
    return foreign ? { ...read, nodeMeta: { ...read.nodeMeta, 'proconsul-not-supported': foreign } } : read
  },
}

const templateType = choice('', 'name_prefix_match')

const template = record({
  /** Empty if the query is not a template. `readPreparedQuery` rejects other types with Consul's message. */
  type: field('Type', { ...templateType, fromJson: text.fromJson } as typeof templateType),
  regexp: field('Regexp', text),
  removeEmptyTags: field('RemoveEmptyTags', flag),
})

export const preparedQuery = record({
  /** A lower-case UUID. */
  id: field('ID', text),
  /** For a template, the prefix of the names that it matches. If empty, the query can only be found by its ID. */
  name: field('Name', text),
  /** The query is deleted when this session ends. Empty if there is none. */
  session: field('Session', text),
  token: field('Token', text),
  template: field('Template', template),
  search: field('Service', search),
  /** The TTL for DNS answers as written by the user, such as `10s`. If empty, the service's TTL applies. */
  ttl: field('DNS', within('TTL', text)),
  ...stamps,
})

export type PreparedQueryRecord = TypeOf<typeof preparedQuery>
export type PreparedQueryData = Omit<Unstamped<PreparedQueryRecord>, 'id'>
