/** What agents can subscribe to: a query of the HTTP API, and how its rows become events. */
import { mapFields } from '../../formats/msgpack/value.ts'
import type { Event } from '../../gen/subscribe/Event.ts'
import type { Instance } from '../../gen/subscribe/Instance.ts'
import { check } from '../../records/check.ts'
import { converter, type Rule } from '../../records/convert.ts'
import { isVoid } from '../../records/decode.ts'
import { serviceProxy } from '../../records/proxy.ts'
import { nanosecondsOf } from '../methods/records.ts'
import { objectsIn } from './rows.ts'

export interface Topic {
  readonly path: (name: string) => string
  /** Further parameters, each after `&`. */
  readonly options?: string
  /** Each row of the result as text, in an order that is stable across changes. `known`: the rows of an earlier result, which save work. */
  readonly rows: (answer: string, known: readonly string[]) => readonly string[]
  /** Returns a key that stays the same for the same instance or service. */
  readonly keyOf: (row: string) => string
  /** The peer that the row is imported from, or ''. */
  readonly peerOf?: (row: string) => unknown
  readonly event: (row: string, isGone: boolean) => Omit<Event, 'Index'>
}

type Json = Readonly<Record<string, unknown>>

interface InstanceJson {
  readonly Node: Json
  readonly Service: Json
  readonly Checks: readonly Json[]
}

const parseInstance = (row: string): InstanceJson => JSON.parse(row) as InstanceJson

function withIndexes(record: Json): Json {
  const { CreateIndex, ModifyIndex } = record
  return { ...record, RaftIndex: { CreateIndex, ModifyIndex } }
}

const second = 1e9

function durationMessage(duration: unknown): Json {
  const nanoseconds = nanosecondsOf(duration)
  return { Seconds: Math.floor(nanoseconds / second), Nanos: nanoseconds % second }
}

const structMessage = (members: unknown): Json => ({ Fields: mapFields(members as Json, valueMessage) })

function valueMessage(value: unknown): Json {
  if (value === null) return { Null: 0 }
  if (Array.isArray(value)) return { List: { Values: value.map(valueMessage) } }
  if (typeof value === 'object') return { Members: structMessage(value) }
  return typeof value === 'number'
    ? { Number: value }
    : { [typeof value === 'string' ? 'Text' : 'Flag']: value }
}

/** Protobuf has messages for durations, for free-form objects, and for lists within a map. */
const asMessages: Rule = (shape) => {
  if (shape.kind === 'duration') return durationMessage
  if (shape.kind === 'anything') return structMessage
  if (shape.kind !== 'dictionary' || shape.item.kind !== 'list') return undefined
  return (lists) => mapFields(lists as Json, (Value) => ({ Value }))
}

const withMessages = converter(check.shape, asMessages)

const proxyMessage = converter(serviceProxy.shape, asMessages)

/** Most services are outside the mesh, and their events carry nothing of it. */
function serviceMessage(json: Json): Json {
  const { Proxy: proxy, Connect } = json
  return {
    ...withIndexes(json),
    Proxy: json['Kind'] || !isVoid(proxy) ? proxyMessage(proxy) : undefined,
    Connect: isVoid(Connect) ? undefined : Connect,
  }
}

function checkMessage(json: Json): Json {
  const { Definition, ...others } = withMessages(json) as Json
  return {
    ...withIndexes(others),
    Definition: Object.keys(Definition ?? {}).length > 0 ? Definition : undefined,
  }
}

const instancesAt = (base: string): Topic => ({
  path: (name) => `${base}${encodeURIComponent(name)}`,
  // Agents filter by status themselves, and know nothing of protection or of weight 0.
  options: '&protect-status=passing&zero-weight=critical',
  rows: objectsIn,
  keyOf(row) {
    const { Node: node, Service: service } = parseInstance(row)
    return JSON.stringify([node['Node'], service['ID']])
  },
  peerOf: (row) => parseInstance(row).Service['PeerName'],
  event(row, isGone) {
    const { Node: node, Service: service, Checks: checks } = parseInstance(row)
    const instance = {
      Node: withIndexes(node),
      Service: serviceMessage(service),
      Checks: checks.map(checkMessage),
    }
    return { ServiceHealth: { Op: Number(isGone), CheckServiceNode: instance as Instance } }
  },
})

const serviceNames: Topic = {
  path: () => '/v1/catalog/services',
  // For mesh gateways, like `Catalog.ServiceList`.
  options: '&local',
  rows: (answer) => Object.keys(JSON.parse(answer) as object),
  keyOf: (name) => name,
  event: (name, isGone) => ({ Service: { Op: Number(isGone), Name: name } }),
}

/** By Consul's number. Only Consul servers subscribe to the others. */
export const topics: ReadonlyMap<number, Topic> = new Map([
  [1, instancesAt('/v1/health/service/')],
  [2, instancesAt('/v1/health/connect/')],
  [7, serviceNames],
])
