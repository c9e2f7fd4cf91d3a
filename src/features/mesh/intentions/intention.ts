/** An intention: one source of a `service-intentions` entry, together with its destination. */
import { urlOf } from '../../../../sdk/src/transport/request.ts'
import { compareText } from '../../../base/order.ts'
import { membersOf } from '../../../records/decode.ts'
import { field, record } from '../../../records/record.ts'
import { base64, count, dictionary, list, number, text, time, type TypeOf } from '../../../records/types.ts'
import { intentionPermission } from '../entries/kinds/service-intentions.ts'

const omitted = { empty: 'omitted' } as const

export const intentionFields = {
  createdAt: field('CreatedAt', time, omitted),
  updatedAt: field('UpdatedAt', time, omitted),
  /** Only legacy intentions have an ID, timestamps and a hash. */
  id: field('ID', text, omitted),
  description: field('Description', text, omitted),
  sourceNs: field('SourceNS', text),
  /** A service, or `*`. */
  sourceName: field('SourceName', text),
  destinationNs: field('DestinationNS', text),
  /** A service, or `*`. */
  destinationName: field('DestinationName', text),
  /** An intention for a peer matches no service of this cluster. */
  sourcePeer: field('SourcePeer', text, omitted),
  sourceType: field('SourceType', text),
  /** `allow` or `deny`. Empty if there are permissions. */
  action: field('Action', text, omitted),
  permissions: field('Permissions', list(intentionPermission), omitted),
  meta: field('Meta', dictionary(text), omitted),
  precedence: field('Precedence', number),
  hash: field('Hash', base64, omitted),
  /** The config entry's indexes. Unlike `stamps`, these are also read from JSON. */
  createIndex: field('CreateIndex', count),
  modifyIndex: field('ModifyIndex', count),
}

export const intention = record(intentionFields)
export type Intention = TypeOf<typeof intention>

export const wildcard = '*'

/** The policy that applies when no intention matches. */
export type DefaultPolicy = 'allow' | 'deny'

export { defaultPolicyHeader } from './routes.ts'

/** Returns the path and query string for reading the intentions that protect a service. */
export function matchPath(destination: string): string {
  return urlOf('GET /v1/connect/intentions/match', {
    query: { by: 'destination', name: queryName(destination) },
  })
}

/** Parses the response to a `matchPath` request. */
export function readMatches(json: unknown, destination: string): readonly Intention[] {
  return list(intention).fromJson(membersOf(json)[queryName(destination)])
}

/** Formats a service name for a query parameter, where anything before a slash would be read as a namespace. */
export function queryName(service: string): string {
  return (/\/|^peer:/.test(service) ? `default/default/${service}` : service).toWellFormed()
}

/** The order in which intentions are evaluated and listed. */
export function byPrecedence(a: Intention, b: Intention): number {
  return (
    b.precedence - a.precedence ||
    compareText(a.sourcePeer, b.sourcePeer) ||
    compareText(a.sourceName, b.sourceName) ||
    compareText(a.destinationName, b.destinationName)
  )
}
