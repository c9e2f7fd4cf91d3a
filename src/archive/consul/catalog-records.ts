/** Nodes, services, checks, keys, sessions and queries of Consul, and the records of our state. */
import { fieldsOf, foreignScopeOf, hasValue, listOf, type Value } from '../../base/msgpack/value.ts'
import { nodeFields } from '../../records/node.ts'
import * as records from '../../records/record.ts'
import { port, service as serviceWithOnePort } from '../../records/service.ts'
import type { PreparedQueryRecord, Search } from '../../state/prepared-query.ts'
import type { Stamped } from '../../state/records.ts'
import {
  choice,
  flag,
  labels,
  list,
  number,
  orNil,
  record,
  text,
  texts,
  within,
  type Codec,
  type FieldCodecs,
} from './codec.ts'

export const stamps: FieldCodecs<Stamped> = {
  createIndex: ['CreateIndex', number],
  modifyIndex: ['ModifyIndex', number],
}

export { autopilot } from '../../records/autopilot.ts'
export { check } from '../../records/check.ts'
export { coordinate } from '../../records/coordinate.ts'
export { key } from '../../records/key.ts'
export { session } from '../../records/session.ts'

/** A node as part of a registration. That also carries a service or a check, which are records of their own here. */
export const node = records.record(
  { ...nodeFields, meta: { ...nodeFields.meta, name: 'NodeMeta' }, ...records.stamps },
  { ignored: ['Datacenter', 'Service', 'Check'] },
)

/** Since Consul 1.22, a service may have named `Ports` instead of `Port`. It keeps the default one. */
export const service: typeof serviceWithOnePort = {
  ...serviceWithOnePort,
  read(value) {
    const read = serviceWithOnePort.read(value)
    const ports = listOf(fieldsOf(value)['Ports']).map(fieldsOf)
    const usual = ports.find(({ Default }) => Default === true) ?? ports[0]
    return read.port === 0 && usual ? { ...read, port: port.read(usual['Port']) } : read
  },
}

const datacenters = list(within('Datacenter', text))

/** Those in peers, partitions and namespaces cannot be asked. */
const targets: Codec<readonly string[]> = {
  ...datacenters,
  read: (value) =>
    datacenters
      .read(listOf(value).filter((target) => !foreignScopeOf(fieldsOf(target))))
      .filter((name) => name !== ''),
}

const localSearch = record<Search>({
  service: ['Service', text],
  failover: [
    'Failover',
    record<Search['failover']>({
      nearestN: ['NearestN', number],
      datacenters: ['Datacenters', orNil(texts)],
      targets: ['Targets', orNil(targets)],
    }),
  ],
  onlyPassing: ['OnlyPassing', flag],
  ignoreCheckIds: ['IgnoreCheckIDs', orNil(texts)],
  near: ['Near', text],
  tags: ['Tags', orNil(texts)],
  nodeMeta: ['NodeMeta', labels],
  serviceMeta: ['ServiceMeta', labels],
})

/** The field by which a search asks for other instances than those in our catalog, if it does. */
export function foreignFieldOf(search: Value): string | undefined {
  const fields = fieldsOf(search)
  return foreignScopeOf(fields)?.field ?? ['Peer', 'Connect'].find((name) => hasValue(fields[name]))
}

/**
 * A search for other instances gets a condition that no node meets. Leaving the query out would not do: a template
 * could then answer for its name, with local instances.
 */
const search: Codec<Search> = {
  ...localSearch,
  read(value) {
    const read = localSearch.read(value)
    const field = foreignFieldOf(value)
    return field ? { ...read, nodeMeta: { ...read.nodeMeta, 'proconsul-not-supported': field } } : read
  },
}

export const preparedQuery = record<PreparedQueryRecord>({
  id: ['ID', text],
  name: ['Name', text],
  session: ['Session', text],
  token: ['Token', text],
  template: [
    'Template',
    record<PreparedQueryRecord['template']>({
      type: ['Type', choice('', 'name_prefix_match')],
      regexp: ['Regexp', text],
      removeEmptyTags: ['RemoveEmptyTags', flag],
    }),
  ],
  search: ['Service', search],
  ttl: ['DNS', within('TTL', text)],
  ...stamps,
})
