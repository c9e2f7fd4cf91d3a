/**
 * Records exactly as a Consul agent sent them. At every synchronization, it compares its records with those in the catalog and
 * registers again what differs, even an empty list and null, or an empty map in the settings of a proxy. Our records and their
 * usual JSON do not keep these differences, so they are stored as JSON in the field `asSent`.
 */
import { withNamespace } from '../../consul-json/namespace.ts'
import { compareKeys } from '../../base/order.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import { exactText, parseExact } from '../../formats/exact-json.ts'
import type { CheckRecord, NodeRecord, ServiceRecord } from '../../state/records.ts'
import { checkJson } from '../../consul-json/check.ts'
import { list, membersOf } from '../../records/decode.ts'
import { nodeJson } from '../../consul-json/node.ts'
import { addressesJson, nodeServiceJson } from '../../consul-json/service.ts'
import { exactHeader } from '../../ports/route.ts'
import type { Call } from '../call.ts'

type Members = Readonly<Record<string, unknown>>

interface RegistrationAsSent {
  /** What to store with each record. The checks are in the order of the registration, `Check` last. */
  readonly node: string | undefined
  readonly service: string | undefined
  readonly checks: readonly (string | undefined)[]
}

/** Reads the body of a registration. */
export function registrationAsSent(value: unknown): RegistrationAsSent {
  const { Locality, Service, Check, Checks } = membersOf(value)
  const service = membersOf(Service)
  return {
    node: textOf({ Locality: Locality ?? undefined }),
    service: textOf({
      Tags: isEmptyList(service['Tags']) ? [] : undefined,
      ...setFields(service, 'Proxy', 'Connect'),
      // The record has the default one of named ports as its `Port`.
      ...(list(membersOf)(service['Ports']).length > 0 && !service['Port'] && { Port: 0 }),
    }),
    checks: [...list(membersOf)(Checks), ...(Check ? [membersOf(Check)] : [])].map((check) =>
      textOf({ ServiceTags: tagsToKeep(check, service), ...setFields(check, 'Definition') }),
    ),
  }
}

/**
 * The tags of a check are those of its service. Other clients may change them if the service allows it, and then the agent still
 * has the old ones in its check.
 */
function tagsToKeep({ ServiceTags: tags }: Members, { EnableTagOverride }: Members): unknown {
  return EnableTagOverride === true || isEmptyList(tags) ? tags : undefined
}

function isEmptyList(value: unknown): boolean {
  return Array.isArray(value) && value.length === 0
}

function setFields(record: Members, ...names: readonly string[]): Members {
  return Object.fromEntries(names.map((name) => [name, isUnset(record[name]) ? undefined : record[name]]))
}

/** These fields are Go maps; all other objects are structs. */
const maps: ReadonlySet<string> = new Set(['Config', 'Header'])

/** Whether it is the zero value in Go. Empty lists and maps are not, but a structure without values is. */
function isUnset(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return !value
  const fields = Object.entries(value)
  if (Array.isArray(value) || fields.length === 0) return false
  return fields.every(([name, field]) => (maps.has(name) ? !field : isUnset(field)))
}

/** Undefined if no field has a value. */
function textOf(fields: Members): string | undefined {
  const text = exactText(sorted(fields))
  return text === '{}' ? undefined : text
}

/** Go sends the entries of a map in random order, and an identical write must not change the record. */
function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted)
  if (typeof value !== 'object' || value === null) return value
  const entries = Object.entries(value).toSorted(compareKeys)
  return Object.fromEntries(entries.map(([name, entry]) => [name, sorted(entry)]))
}

function exactNodeJson(node: NodeRecord, datacenter: string): object {
  return { ...nodeJson(node, datacenter), ...sentFields(node) }
}

function exactServiceJson(service: ServiceRecord): object {
  const { tags, taggedAddresses } = service
  return {
    ...nodeServiceJson(service),
    Tags: orNull(tags),
    TaggedAddresses: taggedAddresses ? (addressesJson(taggedAddresses) ?? {}) : null,
    ...sentFields(service),
    // An overlay may add tags to the empty list that was sent.
    ...(tags.length > 0 && { Tags: tags }),
  }
}

function exactCheckJson(check: CheckRecord): object {
  return { ...checkJson(check), ServiceTags: orNull(check.serviceTags), ...sentFields(check) }
}

function orNull(tags: readonly string[]): readonly string[] | null {
  return tags.length > 0 ? tags : null
}

function sentFields({ asSent }: { readonly asSent?: string }): Members {
  return asSent === undefined ? {} : membersOf(parseExact(asSent))
}

/** How to write the records of a node. `form` distinguishes the answers. */
export interface RecordJson {
  readonly form: string
  node(node: NodeRecord, datacenter: string): object
  service(service: ServiceRecord): object
  check(check: CheckRecord): object
}

const defaultJson: RecordJson = { form: '', node: nodeJson, service: nodeServiceJson, check: checkJson }
const exact: RecordJson = {
  form: 'exact ',
  node: exactNodeJson,
  service: exactServiceJson,
  check: exactCheckJson,
}

export function recordJson({ request }: Call): RecordJson {
  const { namespace, headers } = request
  if (namespace === defaultNamespace) return headers[exactHeader] === undefined ? defaultJson : exact
  return {
    ...defaultJson,
    service: (service) => withNamespace(nodeServiceJson(service), namespace),
    check: (check) => withNamespace(checkJson(check), namespace),
  }
}
