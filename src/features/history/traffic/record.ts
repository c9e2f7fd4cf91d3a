/** A write that can move traffic. Times are the leader's, in seconds since 1970. */
import type { Fields } from '../../../api/filter/fields.ts'
import { timeOfSeconds } from '../../../consul-json/kv.ts'
import { field, record, stamps } from '../../../records/record.ts'
import { choice, count, text, texts, type TypeOf } from '../../../records/types.ts'
import { authorJson } from '../../../state/author.ts'

export const trafficChange = record({
  time: field('Time', count),
  kind: field('Kind', choice('intention', 'entry', 'override', 'restore')),
  action: field('Action', choice('created', 'changed', 'deleted', 'expired')),
  /** The name of the config entry, the intention's destination, or the override's service. */
  name: field('Name', text),
  entryKind: field('EntryKind', text),
  source: field('Source', text),
  node: field('Node', text),
  serviceId: field('ServiceID', text),
  /** The fields of the entry that differ, or the one part of the override. */
  fields: field('Fields', texts),
  from: field('From', text),
  to: field('To', text),
  reason: field('Reason', text),
  /** Empty if the servers made the change themselves, or if ACLs are disabled. */
  author: field('Author', text),
  ...stamps,
})
export type TrafficChange = TypeOf<typeof trafficChange>

/** A change without its time and author. */
export type Description = Pick<TrafficChange, 'kind' | 'action'> & Partial<typeof blank>

const blank = {
  name: '',
  entryKind: '',
  source: '',
  node: '',
  serviceId: '',
  fields: [] as readonly string[],
  from: '',
  to: '',
  reason: '',
}

export interface Origin {
  readonly index: number
  readonly time: number
  readonly author: string | undefined
}

export function changeFrom(description: Description, { index, time, author = '' }: Origin): TrafficChange {
  return { ...blank, ...description, time, author, createIndex: index, modifyIndex: index }
}

export type TrafficChangeJson = ReturnType<typeof trafficChangeJson>

export function trafficChangeJson(change: TrafficChange) {
  return {
    Index: change.createIndex,
    Time: timeOfSeconds(change.time),
    Kind: change.kind,
    Action: change.action,
    Name: change.name,
    EntryKind: change.entryKind,
    Source: change.source,
    Node: change.node,
    ServiceID: change.serviceId,
    Fields: change.fields,
    From: change.from,
    To: change.to,
    Reason: change.reason,
    Author: change.author === '' ? undefined : authorJson(change.author),
  }
}

const textFields = (...names: readonly string[]): Fields =>
  Object.fromEntries(names.map((name) => [name, { kind: 'text' }]))

export const trafficChangeFields: Fields = {
  ...textFields('Time', 'Kind', 'Action', 'Name', 'EntryKind', 'Source', 'Node', 'ServiceID'),
  ...textFields('From', 'To', 'Reason'),
  Index: { kind: 'number' },
  Fields: { kind: 'texts' },
  Author: { kind: 'object', fields: textFields('AccessorID', 'Description') },
}
