/** Prepared queries as the API shows them, and as callers send them. */
import { parseDurationMs } from '../../base/duration.ts'
import { failure } from '../../base/failure.ts'
import { metadataFault, metadataPairsMax } from '../../base/rules/metadata.ts'
import type { PreparedQueryData, PreparedQueryRecord, Search } from '../../state/prepared-query.ts'
import {
  decodeBody,
  dictionary,
  each,
  flag,
  ignored,
  integer,
  list,
  object,
  optional,
  text,
  unsupported,
} from '../../consul-json/decode.ts'
import { durationFault } from '../../consul-json/session-body.ts'

export function preparedQueryJson(query: PreparedQueryRecord): object {
  const { type, regexp, removeEmptyTags } = query.template
  return {
    ID: query.id,
    Name: query.name,
    Session: query.session,
    Token: query.token,
    Template: { Type: type, Regexp: regexp, RemoveEmptyTags: removeEmptyTags },
    Service: searchJson(query.search),
    DNS: { TTL: query.ttl },
    CreateIndex: query.createIndex,
    ModifyIndex: query.modifyIndex,
  }
}

export function searchJson(search: Search): object {
  const { nearestN, datacenters, targets } = search.failover
  return {
    Service: search.service,
    SamenessGroup: '',
    Failover: {
      NearestN: nearestN,
      Datacenters: datacenters ?? null,
      Targets: targets?.map((datacenter) => ({ Peer: '', Datacenter: datacenter })) ?? null,
    },
    OnlyPassing: search.onlyPassing,
    IgnoreCheckIDs: search.ignoreCheckIds ?? null,
    Near: search.near,
    Tags: search.tags ?? null,
    NodeMeta: search.nodeMeta ?? null,
    ServiceMeta: search.serviceMeta ?? null,
    Connect: false,
    Peer: '',
  }
}

const texts = optional(list(text))

const searchFields = object({
  ...each(text, 'Service', 'Near'),
  ...each(texts, 'IgnoreCheckIDs', 'Tags'),
  ...each(dictionary(text), 'NodeMeta', 'ServiceMeta'),
  OnlyPassing: flag,
  Failover: object({
    NearestN: integer,
    Datacenters: texts,
    Targets: optional(list(object({ Peer: unsupported, Datacenter: text }))),
  }),
  ...each(unsupported, 'Connect', 'Peer', 'SamenessGroup'),
})

const queryFields = object({
  ...each(text, 'ID', 'Name', 'Session', 'Token'),
  Template: object({ ...each(text, 'Type', 'Regexp'), RemoveEmptyTags: flag }),
  Service: searchFields,
  DNS: object({ TTL: text }),
  ...each(ignored, 'CreateIndex', 'ModifyIndex'),
})

/** Throws `api.bad-request` for an invalid search. */
export function readSearch(body: Buffer): Search {
  return searchOf(decodeBody(body, searchFields))
}

function searchOf({ Failover, ...fields }: ReturnType<typeof searchFields>): Search {
  return {
    service: fields.Service,
    failover: {
      nearestN: Failover.NearestN,
      datacenters: Failover.Datacenters,
      targets: Failover.Targets?.map(({ Datacenter }) => Datacenter),
    },
    onlyPassing: fields.OnlyPassing,
    ignoreCheckIds: fields.IgnoreCheckIDs,
    near: fields.Near,
    tags: fields.Tags,
    nodeMeta: fields.NodeMeta,
    serviceMeta: fields.ServiceMeta,
  }
}

/**
 * Also returns the id in the body. Throws `api.bad-request` for malformed bodies and `api.failed` for invalid queries.
 */
export function readPreparedQuery(body: Buffer): { readonly id: string; readonly query: PreparedQueryData } {
  const { ID, Name, Session, Token, Template, Service, DNS } = decodeBody(body, queryFields)
  const search = searchOf(Service)
  const fault =
    Name === '' && Template.Type === '' && Session === ''
      ? 'Must be bound to a session'
      : (tokenFault(Token) ?? searchFault(search) ?? ttlFault(DNS.TTL))
  if (fault !== undefined) throw refusal(`Invalid prepared query: ${fault}`)
  const { Type: type, Regexp: regexp, RemoveEmptyTags: removeEmptyTags } = Template
  if (type !== '' && type !== 'name_prefix_match') {
    throw refusal(`raft apply failed: failed compiling template: Bad Template.Type '${type}'`)
  }
  const template = { type, regexp, removeEmptyTags } as const
  return { id: ID, query: { name: Name, session: Session, token: Token, template, search, ttl: DNS.TTL } }
}

/** Consul shows this instead of a token. */
export const hiddenToken = '<hidden>'

function tokenFault(token: string): string | undefined {
  if (token !== hiddenToken) return undefined
  return `Bad Token '${token}', it looks like a query definition with a redacted token was submitted`
}

function searchFault({ service, failover, nodeMeta = {} }: Search): string | undefined {
  const { nearestN, datacenters = [], targets = [] } = failover
  if (service === '') return 'Must provide a Service name to query'
  if (nearestN < 0) return `Bad NearestN '${nearestN}', must be >= 0`
  if (targets.length > 0 && (nearestN > 0 || datacenters.length > 0)) {
    return 'Targets cannot be populated with NearestN or Datacenters'
  }
  const pairs = Object.entries(nodeMeta)
  if (pairs.length > metadataPairsMax) {
    return `Node metadata cannot contain more than ${metadataPairsMax} key/value pairs`
  }
  for (const [key, value] of pairs) {
    // Metadata with this prefix is reserved, but queries may search for it.
    const fault = metadataFault(key.replace(/^consul-/, 'consul_'), value)
    if (fault) return `Couldn't load metadata pair ('${key}', '${value}'): ${fault}`
  }
  return undefined
}

function ttlFault(ttl: string): string | undefined {
  if (ttl === '') return undefined
  const ms = parseDurationMs(ttl)
  if (ms === undefined) return `Bad DNS TTL '${ttl}': ${durationFault(ttl)}`
  return ms < 0 ? `DNS TTL '${Math.round(ms * 1e6)}', must be >=0` : undefined
}

/** Consul returns status 500 for invalid queries, and clients rely on it. */
function refusal(reason: string): Error {
  return failure('api.failed', { reason })
}
