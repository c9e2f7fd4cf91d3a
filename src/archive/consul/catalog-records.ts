/** Nodes, services, checks, keys, sessions and queries of Consul, and the records of our state. */
import type { Coordinate } from '../../base/coordinate.ts'
import { formatDurationMs, parseDurationMs } from '../../base/duration.ts'
import type { PreparedQueryRecord, Search } from '../../state/prepared-query.ts'
import type {
  AutopilotRecord,
  CheckRecord,
  KvRecord,
  Locality,
  NodeRecord,
  ServiceAddress,
  ServiceRecord,
  SessionRecord,
  Stamped,
} from '../../state/records.ts'
import {
  choice,
  dictionary,
  flag,
  labels,
  list,
  milliseconds,
  number,
  orNil,
  record,
  text,
  textOrNone,
  texts,
  within,
  type Codec,
  type FieldCodecs,
} from './codec.ts'
import {
  fieldsOf,
  foreignScopeOf,
  hasValue,
  listOf,
  plain,
  valueOf,
  type Value,
} from '../../base/msgpack/value.ts'

export const stamps: FieldCodecs<Stamped> = {
  createIndex: ['CreateIndex', number],
  modifyIndex: ['ModifyIndex', number],
}

/** Only agents of Consul need it, and snapshots do not have it. */
type NotStored = 'asSent'

export const node = record<Omit<NodeRecord, NotStored>>(
  {
    id: ['ID', text],
    name: ['Node', text],
    address: ['Address', text],
    taggedAddresses: ['TaggedAddresses', labels],
    meta: ['NodeMeta', labels],
    ...stamps,
  },
  // A registration also carries a service or a check, which are records of their own here.
  ['Datacenter', 'Service', 'Check'],
)

/** Consul accepts negative ports, which some frameworks send for none. */
const port: Codec<number> = { ...number, read: (value) => Math.max(0, number.read(value)) }

type Service = Omit<ServiceRecord, NotStored | 'node'>

const serviceWithOnePort = record<Service>(
  {
    id: ['ID', text],
    name: ['Service', text],
    kind: ['Kind', text],
    tags: ['Tags', texts],
    address: ['Address', text],
    port: ['Port', port],
    taggedAddresses: [
      'TaggedAddresses',
      orNil(dictionary(record<ServiceAddress>({ address: ['Address', text], port: ['Port', port] }))),
    ],
    meta: ['Meta', labels],
    weights: [
      'Weights',
      record<ServiceRecord['weights']>({ passing: ['Passing', number], warning: ['Warning', number] }),
    ],
    enableTagOverride: ['EnableTagOverride', flag],
    socketPath: ['SocketPath', textOrNone, 'optional'],
    locality: [
      'Locality',
      orNil(record<Locality>({ region: ['Region', text], zone: ['Zone', text] })),
      'optional',
    ],
    ...stamps,
  },
  // Only proxies and gateways have these, and `migrate` reports them by their kind.
  ['Proxy', 'LocallyRegisteredAsSidecar'],
)

/** Since Consul 1.22, a service may have named `Ports` instead of `Port`. It keeps the default one. */
export const service: Codec<Service> = {
  ...serviceWithOnePort,
  read(value) {
    const read = serviceWithOnePort.read(value)
    const ports = listOf(fieldsOf(value)['Ports']).map(fieldsOf)
    const usual = ports.find(({ Default }) => Default === true) ?? ports[0]
    return read.port === 0 && usual ? { ...read, port: port.read(usual['Port']) } : read
  },
}

const durations = ['Interval', 'Timeout', 'DeregisterCriticalServiceAfter', 'TTL']

/** The API leaves out empty fields, and has durations as text. */
const definition: Codec<CheckRecord['definition']> = {
  read(value) {
    const shown = Object.entries(fieldsOf(value)).map(([name, each]): [string, unknown] => {
      if (!durations.includes(name)) return [name, plain(each)]
      return [name, each ? formatDurationMs(number.read(each) / 1e6) : '']
    })
    return Object.fromEntries(shown.filter(([, each]) => !isEmpty(each)))
  },
  write(value) {
    const stored = Object.entries(value).map(([name, each]): [string, Value] => {
      if (!durations.includes(name)) return [name, valueOf(each)]
      return [name, milliseconds.write(parseDurationMs(String(each)) ?? 0)]
    })
    return Object.fromEntries(stored)
  },
}

function isEmpty(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.keys(value).length === 0
  return value === null || value === '' || value === 0 || value === false
}

export const check = record<Omit<CheckRecord, NotStored | 'isFromConsul'>>(
  {
    node: ['Node', text],
    id: ['CheckID', text],
    name: ['Name', text],
    status: ['Status', choice('critical', 'warning', 'passing')],
    notes: ['Notes', text],
    output: ['Output', text],
    serviceId: ['ServiceID', text],
    serviceName: ['ServiceName', text],
    serviceTags: ['ServiceTags', texts],
    type: ['Type', text],
    interval: ['Interval', text],
    timeout: ['Timeout', text],
    definition: ['Definition', definition],
    ...stamps,
  },
  // The port of a proxy in the service mesh.
  ['ExposedPort'],
)

export const coordinate = record<Coordinate>({
  vec: ['Vec', list(number)],
  error: ['Error', number],
  adjustment: ['Adjustment', number],
  height: ['Height', number],
})

export const key = record<Omit<KvRecord, 'lockedAt'>>({
  key: ['Key', text],
  value: [
    'Value',
    {
      read: (value) => (Buffer.isBuffer(value) && value.length > 0 ? value : undefined),
      write: (value) => value,
    },
  ],
  flags: [
    'Flags',
    { read: (value) => (typeof value === 'bigint' ? value : number.read(value)), write: (value) => value },
  ],
  lockIndex: ['LockIndex', number],
  session: ['Session', textOrNone],
  ...stamps,
})

export const session = record<SessionRecord>({
  id: ['ID', text],
  name: ['Name', text],
  node: ['Node', text],
  lockDelayMs: ['LockDelay', milliseconds],
  behavior: ['Behavior', choice('release', 'delete')],
  ttl: ['TTL', text],
  checks: ['Checks', texts],
  nodeChecks: ['NodeChecks', orNil(texts)],
  serviceChecks: [
    'ServiceChecks',
    orNil(
      list(
        record<{ readonly id: string; readonly namespace: string }>({
          id: ['ID', text],
          namespace: ['Namespace', text],
        }),
      ),
    ),
  ],
  ...stamps,
})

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

export const autopilot = record<AutopilotRecord>({
  cleanupDeadServers: ['CleanupDeadServers', flag],
  lastContactThresholdMs: ['LastContactThreshold', milliseconds],
  maxTrailingLogs: ['MaxTrailingLogs', number],
  minQuorum: ['MinQuorum', number],
  serverStabilizationMs: ['ServerStabilizationTime', milliseconds],
  redundancyZoneTag: ['RedundancyZoneTag', text],
  disableUpgradeMigration: ['DisableUpgradeMigration', flag],
  upgradeVersionTag: ['UpgradeVersionTag', text],
  ...stamps,
})
