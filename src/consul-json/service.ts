/**
 * A service as JSON. `serviceFields` lists the fields of a record; `serviceOf` and `serviceJson` turn them into ours and
 * back. The order of fields and the choice between null, empty and absent are Consul's, because clients compare them.
 */
import { failure } from '../base/failure.ts'
import type { ServiceAddress, ServiceData, ServiceRecord } from '../state/records.ts'
import {
  dictionary,
  each,
  flag,
  type Json,
  list,
  membersOf,
  meshOnly,
  object,
  onlyDefault,
  optional,
  type Reader,
  small,
  text,
  unsupported,
  type WholeJson,
} from './decode.ts'

const serviceFields = {
  ...each(text, 'ID', 'Service', 'Kind', 'Address'),
  Tags: list(text),
  Port: small,
  TaggedAddresses: dictionary(object({ Address: text, Port: small }, { snakeCase: true })),
  Meta: dictionary(text),
  Weights: optional(object({ Passing: small, Warning: small })),
  EnableTagOverride: flag,
  SocketPath: text,
  Locality: optional(object({ Region: text, Zone: text }, { snakeCase: true })),
}

const connect = object(
  { Native: unsupported, SidecarService: meshOnly },
  { snakeCase: true, unknown: 'ignored' },
)

/** The fields of a service in a request or a file. */
export const serviceBodyFields = {
  ...serviceFields,
  ...each(unsupported, 'Ports', 'Proxy'),
  Connect: optional(connect),
  ...each(onlyDefault, 'Namespace', 'Partition'),
}

type Field = keyof typeof serviceFields

/**
 * From the body of a request, whose types were checked, or from what another agent wrote, where a field of the wrong
 * type counts as absent.
 */
export function serviceOf(json: Json<Field>): ServiceData {
  const read = serviceFields
  const name = read.Service(json.Service)
  const socketPath = read.SocketPath(json.SocketPath)
  const locality = read.Locality(json.Locality)
  const taggedAddresses = read.TaggedAddresses(json.TaggedAddresses)
  const weights = read.Weights(json.Weights)
  const weighted = weights !== undefined && (weights.Passing !== 0 || weights.Warning !== 0)
  return {
    id: read.ID(json.ID) || name,
    name,
    kind: read.Kind(json.Kind),
    tags: read.Tags(json.Tags),
    address: read.Address(json.Address),
    port: read.Port(json.Port),
    ...(socketPath && { socketPath }),
    ...(locality && { locality: { region: locality.Region, zone: locality.Zone } }),
    taggedAddresses: taggedAddresses && addressesOf(taggedAddresses),
    meta: read.Meta(json.Meta),
    weights: weighted ? { passing: weights.Passing, warning: weights.Warning } : { passing: 1, warning: 1 },
    enableTagOverride: read.EnableTagOverride(json.EnableTagOverride),
  }
}

function addressesOf(
  tagged: Readonly<Record<string, { readonly Address: string; readonly Port: number }>>,
): Readonly<Record<string, ServiceAddress>> {
  const addresses: Record<string, ServiceAddress> = {}
  for (const [name, { Address, Port }] of Object.entries(tagged))
    addresses[name] = { address: Address, port: Port }
  return addresses
}

const namedPorts = list(object({ Port: small, Default: flag }, { unknown: 'ignored' }))

/** The default one of the `Ports` that a service of Consul may have instead of `Port`; 0 without any. */
export const defaultPort: Reader<number> = (value, at) => {
  const ports = namedPorts(value, at)
  return (ports.find(({ Default }) => Default) ?? ports[0])?.Port ?? 0
}

/** Undefined if there is no service. */
export function readService(json: unknown): ServiceData | undefined {
  const members = membersOf(json)
  return text(members['ID']) === '' ? undefined : serviceOf(members)
}

/** Omits empty fields, except `Meta`. */
export function serviceJson(service: ServiceData): WholeJson<Field> {
  const { taggedAddresses, locality, weights } = service
  return {
    Kind: service.kind || undefined,
    ID: service.id,
    Service: service.name,
    Tags: service.tags,
    Address: service.address,
    TaggedAddresses: taggedAddresses && addressesJson(taggedAddresses),
    Meta: service.meta ?? null,
    Port: service.port,
    SocketPath: service.socketPath,
    Locality: locality && { Region: locality.region, Zone: locality.zone },
    Weights: { Passing: weights.passing, Warning: weights.warning },
    EnableTagOverride: service.enableTagOverride,
  }
}

export function addressesJson(addresses: Readonly<Record<string, ServiceAddress>>): object | undefined {
  let json: Record<string, object> | undefined
  for (const [name, { address, port }] of Object.entries(addresses)) {
    json ??= {}
    json[name] = { Address: address, Port: port }
  }
  return json
}

/** Every service has these, even without a service mesh. */
export const noProxy = { Mode: '', MeshGateway: {}, Expose: {} }
export const noConnect = {}

/** A service in the catalog's list for its node. */
export function nodeServiceJson(service: ServiceRecord): object {
  return {
    ...serviceJson(service),
    Proxy: noProxy,
    Connect: noConnect,
    PeerName: '',
    CreateIndex: service.createIndex,
    ModifyIndex: service.modifyIndex,
  }
}

/** These come first in responses of the agent's own endpoints. */
const first = {
  Kind: undefined,
  ID: undefined,
  Service: undefined,
  Tags: undefined,
  Meta: undefined,
  Port: undefined,
  SocketPath: undefined,
  Locality: undefined,
}

/** A service in responses of the agent's own endpoints. */
export function agentServiceJson(service: ServiceData, datacenter: string, contentHash?: string): object {
  return {
    ...first,
    ...serviceJson(service),
    Meta: service.meta ?? {},
    ContentHash: contentHash,
    Datacenter: datacenter,
  }
}

/** Rejects `0.0.0.0` and `::`, because clients cannot connect to them. */
export function refuseAnyAddress(
  { Address }: { readonly Address: string },
  code: 'api.bad-request' | 'api.failed',
): void {
  if (isAnyAddress(Address)) throw failure(code, { reason: 'Invalid service address' })
}

export function isAnyAddress(address: string): boolean {
  return /^(0\.0\.0\.0|\[?::\]?)$/.test(address)
}
