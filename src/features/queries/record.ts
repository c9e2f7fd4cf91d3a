/** Prepared queries: saved searches for service instances. Fields have the same meaning as in Consul. */
import { fieldsOf, foreignScopeOf, listOf, type Value } from '../../formats/msgpack/value.ts'
import { badRequest } from '../../base/failure.ts'
import { unsupportedWith } from '../../records/decode.ts'
import { field, record, stamps, within } from '../../records/record.ts'
import {
  choice,
  flag,
  isObject,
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

/** The name of a datacenter, or a peer. */
export type Target = string | { readonly peer: string }

const bothFields = record({ peer: field('Peer', text), datacenter: field('Datacenter', text) })
type BothFields = TypeOf<typeof bothFields>

const targetOf = ({ peer, datacenter }: BothFields): Target => (peer === '' ? datacenter : { peer })
const bothFieldsOf = (target: Target): BothFields =>
  typeof target === 'string' ? { peer: '', datacenter: target } : { ...target, datacenter: '' }

const target: Type<Target> = {
  ...bothFields,
  read: (value) => targetOf(bothFields.read(value)),
  write: (value) => (typeof value === 'string' ? { Datacenter: value } : { Peer: value.peer }),
  toJson: (value) => bothFields.toJson(bothFieldsOf(value)),
  fromJson(value, at) {
    const given = bothFields.fromJson(value, at)
    if (at !== undefined && given.peer !== '' && given.datacenter !== '')
      throw badRequest(`${at} has both a Peer and a Datacenter; make them two targets`)
    return targetOf(given)
  },
  accepts: (value) => text.accepts(isObject(value) ? value['peer'] : value),
}

const anyTargets = list(target)

/** Targets in partitions and namespaces cannot be queried. */
const targets: Type<readonly Target[]> = {
  ...anyTargets,
  read: (value) =>
    anyTargets
      .read(listOf(value).filter((each) => !foreignScopeOf(fieldsOf(each))))
      .filter((each) => each !== ''),
}

const failover = record({
  /** Number of nearest datacenters to try before the listed ones. */
  nearestN: field('NearestN', number),
  datacenters: field('Datacenters', orNil(texts)),
  /** Replaces `datacenters` in newer clients, and may name peers. */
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
    /** Finds the instances through which the mesh reaches the service. */
    connect: { ...field('Connect', flag), isOptional: true as const },
    /** Searches the imports from this peer instead of the catalog. */
    peer: { ...field('Peer', text), isOptional: true as const },
  },
  {
    unsupported: { SamenessGroup: '' },
    alsoAccepted: { SamenessGroup: unsupportedWith('name each peer of the group in Failover.Targets') },
    jsonOrder: ['Service', 'SamenessGroup'],
  },
)

/** Selects instances of a service. */
export type Search = TypeOf<typeof localSearch>

/** The peers among the targets, each once. */
export function failoverPeersOf({ failover: { targets = [] } }: Search): readonly string[] {
  return [...new Set(targets.flatMap((each) => (typeof each === 'string' ? [] : each.peer)))]
}

export const hasPeers = (search: Search): boolean => !!search.peer || failoverPeersOf(search).length > 0

/** The search among local instances and those of other datacenters. */
export function withoutPeers(given: Search): Search {
  const { peer: _, ...search } = given
  const targets = search.failover.targets?.filter((each) => typeof each === 'string')
  return { ...search, failover: { ...search.failover, targets } }
}

/** The field, if any, with which a Consul search selects instances that we cannot have. */
export function foreignFieldOf(value: Value): string | undefined {
  return foreignScopeOf(fieldsOf(value))?.field
}

/**
 * A search for foreign instances gets a condition that no node meets. Dropping the query would be
 * wrong, because a template could then match its name and return local instances.
 */
export const search: Type<Search> = {
  ...localSearch,
  write(value) {
    const { Connect, Peer, ...others } = localSearch.write(value)
    return { ...others, ...(value.connect && { Connect }), ...(!!value.peer && { Peer }) }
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
