/** An answer without what differs between any two agents: ids, times, addresses, and how far their logs are. */
import {
  capacityTag,
  clusterTag,
  foundedTag,
  formatTag,
  releaseTag,
  usesTag,
  versionsTag,
} from '../../src/agent/membership/tags.ts'
import type { ApiResponse } from '../../src/api/client/client.ts'
import type { Case } from './case.ts'
import { processTag } from '../../src/agent/membership/sync-requests.ts'
import { shortJoinTag } from '../../src/gossip/index.ts'

export interface Picture {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  /** Parsed if it is JSON, else text. A pattern stands for every text that it fits. */
  readonly body: unknown
}

/** What clients read. */
const headersSeen = [
  'age',
  'allow',
  'content-security-policy',
  'content-type',
  'location',
  'vary',
  'x-cache',
  'x-content-type-options',
] as const

const isSeen = (name: string): boolean =>
  name.startsWith('x-consul-') || (headersSeen as readonly string[]).includes(name)

/** `known`: texts of this agent alone, with the words that stand for them. */
export function pictureOf(response: ApiResponse, { only, shape, target }: Case, known: Known): Picture {
  const seen = Object.entries(response.headers).filter(([name]) => isSeen(name))
  const headers = Object.fromEntries(seen.map(([name, value]) => [name, String(value)]))
  const text = response.body.toString()
  const isJson = /^application\/json\b/.test(headers['content-type'] ?? '') && text !== ''
  const parsed: unknown = isJson && !/[?&]pretty/.test(target) ? JSON.parse(text) : text
  const whole = target.startsWith('/v1/catalog/services') ? withSortedTags(parsed) : parsed
  const isObject = typeof whole === 'object' && whole !== null
  const body = only && isObject ? pick(whole, only) : shape && isObject ? shapeOf(whole) : whole
  if ('x-consul-index' in headers)
    headers['x-consul-index'] = indexText(Number(headers['x-consul-index']), body)
  const told = plain(body, known)
  return {
    status: response.status,
    headers: plain(headers, known) as Picture['headers'],
    body: /^\/v1\/session\/(list|node)/.test(target) && Array.isArray(told) ? inAnyOrder(told) : told,
  }
}

export type Known = ReadonlyMap<string, string>

function pick(value: object, names: readonly string[]): unknown {
  const members = value as Readonly<Record<string, unknown>>
  return Object.fromEntries(names.map((name) => [name, members[name]]))
}

/** Consul gives the tags of a service in another order each time. */
function withSortedTags(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(
    Object.entries(value).map(([name, tags]) => [name, (tags as string[]).toSorted()]),
  )
}

/** Sessions are sorted by their ids, which are random. */
function inAnyOrder(rows: readonly unknown[]): unknown[] {
  return rows.toSorted((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1))
}

/** Consul sorts roots by their ids, which are random. The order of a gateway's conditions varies too. */
function inFixedOrder(name: string, list: unknown): unknown {
  if (!Array.isArray(list)) return list
  if (name === 'Roots')
    return (list as { Active: boolean }[]).toSorted((a, b) => Number(b.Active) - Number(a.Active))
  if (name !== 'Conditions') return list
  const keyOf = ({ Type, Resource }: Condition): string =>
    `${Type} ${Resource?.Name} ${Resource?.SectionName}`
  return (list as Condition[]).toSorted((a, b) => keyOf(a).localeCompare(keyOf(b)))
}

interface Condition {
  readonly Type: string
  readonly Resource?: { readonly Name: string; readonly SectionName: string }
}

/** Names and types of its members. */
function shapeOf(value: object): unknown {
  const typeOf = (each: unknown): string =>
    each === null ? 'null' : Array.isArray(each) ? 'list' : typeof each
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, typeOf(each)]))
}

/** Whoever waits with it must hear of everything that comes after what the answer shows. */
function indexText(index: number, body: unknown): string {
  const newest = Math.max(0, ...indexesIn(body))
  return index < 1 ? 'none' : index < newest ? 'older than the answer' : 'an index'
}

function indexesIn(value: unknown): number[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([name, each]) =>
    name === 'ModifyIndex' ? [Number(each)] : indexesIn(each),
  )
}

function plain(value: unknown, known: Known): unknown {
  if (typeof value === 'string') return plainText(value, known)
  if (Array.isArray(value)) return value.map((each) => plain(each, known))
  if (typeof value !== 'object' || value === null) return value
  const shown = 'vsn_max' in value ? withoutOwnTags(value) : withoutIndexes(value)
  const members = Object.entries(shown).map(([name, each]) => [
    plainText(name, known),
    counters.has(name) ? typeof each : plain(inFixedOrder(name, each), known),
  ])
  return Object.fromEntries(members)
}

/** Places in a log, and other counters. */
const counters = new Set(['Index', 'LastIndex', 'LastTerm', 'LTime', 'SerialNumber'])

/** By which our agents know each other. Nobody else looks at them. */
const ownTags = new Set<string>([
  capacityTag,
  clusterTag,
  foundedTag,
  formatTag,
  processTag,
  releaseTag,
  shortJoinTag,
  usesTag,
  versionsTag,
])

function withoutOwnTags(tags: object): object {
  return Object.fromEntries(Object.entries(tags).filter(([name]) => !ownTags.has(name)))
}

/** Logs have other things in them too: what counts is whether a record was changed since it was made. */
function withoutIndexes(record: object): object {
  if (!('CreateIndex' in record && 'ModifyIndex' in record)) return record
  const { CreateIndex: created, ModifyIndex: modified } = record
  if (created === 0) return record
  // In both products, the leader and the agent's own sync race to create a server's node. The sync adds to it.
  const isRaced = 'Node' in record && record.Node === 'server-1' && 'Meta' in record
  return {
    ...record,
    CreateIndex: 'created',
    ModifyIndex: isRaced || modified === created ? 'created' : 'later',
  }
}

function plainText(text: string, known: Known): string {
  let told = text
  for (const [own, word] of known) told = told.replaceAll(own, word)
  return told
    .replace(/-----BEGIN ([A-Z ]+)-----[^-]+-----END \1-----/g, '$1')
    .replace(/^[\da-f]{2}(:[\da-f]{2}){7,}$/, 'KEY ID')
    .replace(/^240(\.\d+){3}$/, 'VIRTUAL IP')
    // Consul leaves out the leading zeros of a hash.
    .replace(/^([\da-f]{14,16}|[\w+/]{43}=)$/, 'HASH')
    .replace(/(?<=Index": )[1-9]\d*/g, 'N')
    .replace(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}/g, 'UUID')
    .replace(/\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[ \d+]+UTC)/g, 'TIME')
}
