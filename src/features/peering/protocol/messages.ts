/** Encodes and decodes the messages of `proto/consul/peering.proto`. Pure. */
import { fileURLToPath } from 'node:url'
import protobuf from 'protobufjs'
import type { ProtoGrpcType } from '../../../gen/peering.ts'
import type { Frame } from '../../../gen/peering/Frame.ts'
import type { Names } from '../../../gen/peering/Names.ts'
import type { SecretReply } from '../../../gen/peering/SecretReply.ts'
import type { SecretRequest } from '../../../gen/peering/SecretRequest.ts'
import type { TrustBundle } from '../../../gen/peering/TrustBundle.ts'
import type { Instance } from '../../../gen/subscribe/Instance.ts'
import { loadContract } from '../../../rpc/contract.ts'
import { hasMoreValues } from '../../../rpc/incoming/values.ts'
import { PeerError } from './peer-error.ts'

const contract = fileURLToPath(new URL('../../../../proto/consul/peering.proto', import.meta.url))

const root = loadContract(contract).resolveAll()

const service = '/hashicorp.consul.internal.peerstream.PeerStreamService'
export const methods = {
  exchange: `${service}/ExchangeSecret`,
  stream: `${service}/StreamResources`,
} as const

const typePrefix = 'type.googleapis.com/hashicorp.consul.internal'
export const resourceTypes = {
  service: `${typePrefix}.peerstream.ExportedService`,
  list: `${typePrefix}.peerstream.ExportedServiceList`,
  roots: `${typePrefix}.peering.PeeringTrustBundle`,
  addresses: `${typePrefix}.peering.PeeringServerAddresses`,
} as const

interface Messages {
  readonly Frame: Frame
  readonly SecretRequest: SecretRequest
  readonly SecretReply: SecretReply
  readonly Names: Names
  readonly TrustBundle: TrustBundle
  readonly Instance: Instance
}

export const listedNamesMax = 10_000

/** Two bytes can become an object, so only a limit on their number bounds the time that a message takes. */
const valuesMax: Readonly<Record<keyof Messages, number>> = {
  Frame: 256,
  SecretRequest: 256,
  SecretReply: 256,
  Names: listedNamesMax,
  TrustBundle: 256,
  Instance: 8_192,
}

const lookUp = (name: keyof ProtoGrpcType['peering'] | 'Instance'): protobuf.Type =>
  root.lookupType(name === 'Instance' ? 'subscribe.Instance' : `peering.${name}`)

const types = new Map((Object.keys(valuesMax) as (keyof Messages)[]).map((name) => [name, lookUp(name)]))

const typeOf = (name: keyof Messages): protobuf.Type => types.get(name) as protobuf.Type

/** JSON can carry half of a surrogate pair, which is invalid in UTF-8. Go's decoder would refuse the whole message. */
function newWriter(): protobuf.Writer {
  const writer = protobuf.Writer.create()
  const writeString = writer.string.bind(writer)
  writer.string = (text) => writeString(text.toWellFormed())
  return writer
}

export function encode<Name extends keyof Messages>(name: Name, message: Messages[Name]): Buffer {
  return typeOf(name).encode(message, newWriter()).finish() as Buffer
}

/** Throws a `PeerError`. Bytes in the result are slices of `bytes`. */
export function decode<Name extends keyof Messages>(name: Name, bytes: Buffer): Messages[Name] {
  const type = typeOf(name)
  try {
    if (!hasMoreValues(valuesMax[name], type, bytes))
      return type.toObject(type.decode(bytes), { longs: Number })
  } catch (error) {
    throw new PeerError('protocol', `a message is malformed: ${(error as Error).message}`)
  }
  throw new PeerError('limit', `a message has more than ${valuesMax[name]} values`)
}

/** Field 1 of `ExportedService`, with a length. */
const instanceTag = 0x0a

/** An `ExportedService` is the concatenation of these, so an unchanged instance is encoded only once. */
export function instancePart(instance: Instance): Buffer {
  const writer = newWriter().uint32(instanceTag).fork()
  return typeOf('Instance').encode(instance, writer).ldelim().finish() as Buffer
}

/** Yields each instance of an `ExportedService` undecoded, and undefined for other fields. Throws a `PeerError`. */
export function* instancesIn(message: Buffer): Generator<Buffer | undefined> {
  const reader = protobuf.Reader.create(message)
  const nextField = (): Buffer | undefined => {
    try {
      const tag = reader.uint32()
      if (tag === instanceTag) return reader.bytes() as Buffer
      // Skipping a group would take one long step.
      if ((tag & 7) === 3) throw new Error('it has a group')
      reader.skipType(tag & 7)
      return undefined
    } catch (error) {
      throw new PeerError('protocol', `the message is malformed: ${(error as Error).message}`)
    }
  }
  while (reader.pos < reader.len) yield nextField()
}

/** The fields `Node` and `Service` of an instance, and `Kind` of that service, each with a length. */
const tags = { node: 0x0a, service: 0x12, kind: 0x0a } as const
/** Bounds the time of one message. A real one has a proxy for each mesh gateway. */
const proxiesMax = 10_000

/** Whether an `ExportedService` surely has nothing but proxies and gateways. It decodes none of them. */
export function hasOnlyProxies(message: Buffer): boolean {
  let count = 0
  try {
    for (const instance of instancesIn(message))
      if (!instance || !hasKind(instance) || ++count > proxiesMax) return false
    return true
  } catch {
    // The importer reports a malformed message.
    return false
  }
}

/** Encoders write fields in the order of their numbers. For any other order, this is false. */
function hasKind(instance: Buffer): boolean {
  const reader = protobuf.Reader.create(instance)
  if (reader.uint32() !== tags.node) return false
  reader.skip(reader.uint32())
  if (reader.uint32() !== tags.service || reader.uint32() === 0) return false
  return reader.uint32() === tags.kind && reader.uint32() > 0
}
