/** Finds the arguments of a call that no method reads, because ignoring them could change what the call means. */
import type { Logger } from '../base/logger.ts'
import {
  fieldsOf,
  foreignScopeOf,
  hasValue,
  listOf,
  scopeFields,
  textOf,
  type Fields,
  type Scope,
  type Value,
} from '../formats/msgpack/value.ts'
import { check } from '../records/check.ts'
import { key as entry } from '../records/key.ts'
import type { Fields as RecordFields } from '../records/record.ts'
import { service } from '../records/service.ts'
import { session } from '../records/session.ts'
import type { Call } from './calls.ts'

const names = (text: string): ReadonlySet<string> => new Set([...text.trim().split(/\s+/), ...scopeFields])

/** The arguments that the tables in `methods/` read. */
const used = `
  Datacenter Token MinQueryIndex MaxQueryTime AllowStale RequireConsistent Filter NodeMetaFilters Source
  ID Node Address TaggedAddresses NodeMeta Locality SkipNodeUpdate Service Check Checks ServiceID CheckID State
  ServiceName ServiceTag ServiceTags TagFilter ServiceAddress ServiceKind UseServiceKind Connect Ingress HealthFilterType
  Op Ops DirEnt Key Prefix Seperator Session SessionID Query QueryID QueryIDOrName Limit Agent Name Payload Segment Coord
  CSR Config CAS Global Operation RelayFactor LocalOnly Kind Entry IntentionID Match
  ACLToken Create TokenID TokenIDType Expanded Policy PolicyID PolicyIDs PolicyName Role RoleID RoleIDs RoleName
  BindingRule BindingRuleID AuthMethod AuthMethodName BootstrapSecret Auth Requests`

/** Agents apply these themselves, or they only save work, or are set by servers. */
const withoutEffect = `
  UseCache MaxAge MustRevalidate StaleIfError MaxStaleDuration AllowNotModifiedResponse NodesOnly
  IncludeLocal IncludeGlobal CreateIndex ModifyIndex`

/** The arguments that the service mesh methods read. */
const ofMesh =
  'MergeCentralConfig MeshGateway Mode UpstreamServiceNames UpstreamIDs Upstreams Legacy Exact Intention ' +
  'EvaluateInDatacenter EvaluateInNamespace EvaluateInPartition OverrideProtocol OverrideConnectTimeout OverrideMeshGateway'

const known = names(`${used} ${withoutEffect} ${ofMesh}`)

/** The names of the fields of a record, and `more`. */
function namesIn(
  { fields }: { readonly fields: RecordFields },
  ...more: readonly string[]
): ReadonlySet<string> {
  return new Set([...Object.values(fields).flatMap(({ name }) => name ?? []), ...more, ...scopeFields])
}

const ofCheck = namesIn(check, 'ExposedPort')

/** The fields of records in arguments. The HTTP API rejects unknown fields of the records that are not listed. */
const records: ReadonlyMap<string, Readonly<Record<string, ReadonlySet<string>>>> = new Map(
  Object.entries({
    'Catalog.Register': {
      Service: namesIn(service, 'LocallyRegisteredAsSidecar'),
      Check: ofCheck,
      Checks: ofCheck,
    },
    'KVS.Apply': { DirEnt: namesIn(entry) },
    'Session.Apply': { Session: namesIn(session) },
  }),
)

/** The paths of the arguments that have a value, and are neither read nor ignored on purpose. */
export function unreadArguments({ method, args }: Call): readonly string[] {
  const inRecords = Object.entries(records.get(method) ?? {}).flatMap(([name, fields]) =>
    [args[name], ...listOf(args[name])].flatMap((one) =>
      unread(fieldsOf(one), fields).map((field) => `${name}.${field}`),
    ),
  )
  return [...unread(args, known), ...inRecords]
}

function unread(fields: Fields, expected: ReadonlySet<string>): readonly string[] {
  return Object.keys(fields).filter((name) => !expected.has(name) && hasValue(fields[name]))
}

/** Users choose the keys in the first of these fields. The others only refer to records elsewhere. */
const opaque = new Set(
  'Meta NodeMeta ServiceMeta NodeMetaFilters TaggedAddresses Config Header Proxy Match Entry'.split(' '),
)

/** The first peer, sameness group, partition or namespace that the arguments or a record in them belong to. */
export function foreignScopeIn(value: Value): Scope | undefined {
  if (typeof value !== 'object' || Buffer.isBuffer(value)) return undefined
  let scope = foreignScopeOf(fieldsOf(value))
  for (const name of Object.keys(value)) {
    if (!opaque.has(name)) scope ??= foreignScopeIn((value as Fields)[name])
  }
  return scope
}

export function scopeRefusal({ field, name }: Scope): string {
  const reason =
    field === 'PeerName'
      ? "only a peer's services can be read, and only the peer changes them"
      : 'Consul agents have no sameness groups, partitions or namespaces here'
  return `${field} ${JSON.stringify(name)} is not supported: ${reason}; leave it out`
}

/** Callers choose the names, so the log and the memory for them are limited. */
const reportsMax = 1_024
const nameLengthMax = 128

/** Logs each unread argument once, and once for each service. Rejecting them would lock out newer agents. */
export function reportingUnread(log: Logger): (call: Call) => void {
  const reported = new Set<string>()
  return (call) => {
    for (const path of unreadArguments(call)) {
      const { method, args } = call
      const argument = path.slice(0, nameLengthMax)
      const name = textOf(fieldsOf(args['Service'])['Service']).slice(0, nameLengthMax)
      const key = `${method} ${argument} ${name}`
      if (reported.has(key) || reported.size >= reportsMax) continue
      reported.add(key)
      const message = 'a Consul agent sent an argument that this release does not support; it has no effect'
      log.warn(message, { method, argument, ...(name !== '' && { service: name }) })
    }
  }
}
