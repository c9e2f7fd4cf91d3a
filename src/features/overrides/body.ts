/** Reads the body of `PUT /v1/catalog/override`. Pure. */
import { formatDurationMs } from '../../base/duration.ts'
import { badRequest } from '../../base/failure.ts'
import { metadataFault, metadataPairsMax } from '../../domain/metadata.ts'
import {
  decodeBody,
  dictionary,
  duration,
  each,
  list,
  object,
  onlyDefault,
  optional,
  small,
  text,
} from '../../records/decode.ts'
import { foldCase } from '../../state/topics.ts'
import { describe, partNames, parts, type Parts } from './record.ts'
import { changesMax } from './table.ts'

export interface OverrideRequest {
  readonly node: string
  readonly serviceId: string
  readonly parts: Parts
  /** The tag by which the caller has chosen the instance for its weights, in lower case. Empty for none. */
  readonly selectedBy: string
  readonly reason: string
  /** 0 if the parts do not expire. */
  readonly ttlMs: number
}

const reasonCharactersMax = 1_024
const tagsMax = 64
const tagCharactersMax = 255
const ttlMs = { min: 1_000, max: 365 * 24 * 3_600_000 }

const readOne = object({
  ...each(text, 'Node', 'ServiceID', 'Reason', 'WithTag'),
  Maintenance: optional(text),
  Weights: optional(object({ Passing: optional(small), Warning: optional(small) })),
  Tags: optional(list(text)),
  Meta: dictionary(text),
  TTL: duration,
  ...each(onlyDefault, 'Namespace', 'Partition'),
})

type Body = ReturnType<typeof readOne>

/** The body is one override, or a list of them. Throws `api.bad-request`. */
export function readOverrides(body: Buffer): readonly OverrideRequest[] {
  const bodies = decodeBody(body, (value, at) =>
    Array.isArray(value) ? list(readOne)(value, at) : [readOne(value, at)],
  )
  if (bodies.length === 0 || bodies.length > changesMax) {
    throw badRequest(`the list has ${bodies.length} overrides; send 1 to ${changesMax} in one request`)
  }
  const seen = new Set<string>()
  return bodies.map((each) => {
    const request = requestOf(each)
    const key = JSON.stringify([foldCase(request.node), request.serviceId])
    if (seen.has(key)) throw badRequest(`the list has ${describe(request)} twice; give it once`)
    seen.add(key)
    return request
  })
}

function requestOf(body: Body): OverrideRequest {
  const { Node: node, ServiceID: serviceId, Maintenance, Weights, Tags, Meta, Reason, TTL } = body
  if (node === '') throw badRequest('an override needs a Node')
  const fault =
    partsFault(body) ?? textFault(body) ?? tagsFault(Tags ?? []) ?? metaFault(Meta ?? {}) ?? ttlFault(TTL)
  if (fault !== undefined) throw badRequest(`invalid override of ${describe({ node, serviceId })}: ${fault}`)
  const passing = Weights?.Passing
  const given: Parts = {
    ...(Maintenance !== undefined && { maintenance: Maintenance }),
    // An instance that gets no traffic must not start getting some when a check warns.
    ...(passing !== undefined && { weights: { passing, warning: Weights?.Warning ?? Math.min(1, passing) } }),
    ...(Tags && { tags: Tags }),
    ...(Meta && { meta: Meta }),
  }
  return { node, serviceId, parts: given, selectedBy: foldCase(body.WithTag), reason: Reason, ttlMs: TTL }
}

function partsFault(body: Body): string | undefined {
  const given = parts.map((part) => partNames[part]).filter((name) => body[name] !== undefined)
  if (given.length === 0) return 'it changes nothing; specify Maintenance, Weights, Tags or Meta'
  if (body.Weights && body.Weights.Passing === undefined) return 'Weights needs Passing, from 0 to 65535'
  if (body.WithTag !== '' && !body.Weights)
    return 'WithTag applies only to Weights; give them, or leave it out'
  const empty = given.find((name) => Object.keys(body[name] ?? {}).length === 0)
  if (empty) {
    return `${empty} is empty; give a value, leave it out, or remove it with DELETE /v1/catalog/override?part=${empty.toLowerCase()}`
  }
  const foreign = body.ServiceID === '' && given.find((name) => name !== 'Maintenance')
  return foreign ? `only instances have ${foreign}; give a ServiceID` : undefined
}

function textFault(body: Body): string | undefined {
  const long = (['Maintenance', 'Reason'] as const).find(
    (name) => (body[name]?.length ?? 0) > reasonCharactersMax,
  )
  return long && `${long} has ${body[long]?.length} characters; shorten it to ${reasonCharactersMax}`
}

function tagsFault(tags: readonly string[]): string | undefined {
  if (tags.length > tagsMax) return `it has ${tags.length} Tags; give at most ${tagsMax}`
  const seen = new Set<string>()
  for (const tag of tags) {
    const name = foldCase(tag.replace(/^!/, ''))
    if (name === '' || name.length > tagCharactersMax) {
      return `a tag has ${name.length} characters; give it 1 to ${tagCharactersMax}`
    }
    if (seen.has(name)) return `Tags names ${JSON.stringify(name)} twice; give it once`
    seen.add(name)
  }
  return undefined
}

function metaFault(meta: Readonly<Record<string, string>>): string | undefined {
  const pairs = Object.entries(meta)
  if (pairs.length > metadataPairsMax)
    return `Meta has ${pairs.length} keys; give at most ${metadataPairsMax}`
  for (const [key, value] of pairs) {
    const fault = metadataFault(key, value)
    if (fault !== undefined) return `Meta ${JSON.stringify(key.slice(0, 200))}: ${fault}`
  }
  return undefined
}

function ttlFault(ms: number): string | undefined {
  if (ms === 0 || (ms >= ttlMs.min && ms <= ttlMs.max)) return undefined
  return `TTL is ${formatDurationMs(ms)}; use a duration from "1s" to "8760h", or leave it out`
}
