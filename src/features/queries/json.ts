/** Prepared queries as callers send them. */
import { parseDurationMs } from '../../base/duration.ts'
import { badRequest, failure } from '../../base/failure.ts'
import { metadataFault, metadataPairsMax } from '../../domain/metadata.ts'
import { durationFault } from '../../consul-json/session-body.ts'
import { decodeBody } from '../../records/decode.ts'
import {
  hasPeers,
  preparedQuery,
  search as searchType,
  type PreparedQueryData,
  type Search,
} from './record.ts'

/** Throws `api.bad-request` for an invalid search. */
export function readSearch(body: Buffer): Search {
  return decodeBody(body, searchType.fromJson)
}

/**
 * Also returns the id in the body. Throws `api.bad-request` for malformed bodies and `api.failed` for invalid queries.
 */
export function readPreparedQuery(body: Buffer): { readonly id: string; readonly query: PreparedQueryData } {
  const { id, name, session, token, template, search, ttl } = decodeBody(body, preparedQuery.fromJson)
  const fault =
    name === '' && template.type === '' && session === ''
      ? 'Must be bound to a session'
      : (tokenFault(token) ?? searchFault(search) ?? ttlFault(ttl))
  if (fault !== undefined) throw refusal(`Invalid prepared query: ${fault}`)
  if (search.connect && hasPeers(search)) throw meshRefusal()
  if (!['', 'name_prefix_match'].includes(template.type)) {
    throw refusal(`raft apply failed: failed compiling template: Bad Template.Type '${template.type}'`)
  }
  return { id, query: { name, session, token, template, search, ttl } }
}

export const meshRefusal = (): Error =>
  badRequest(
    'a prepared query with Connect cannot search a Peer, because the mesh reaches no peers; omit Connect and call the instances directly, or name a Datacenter',
  )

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
