/** What an agent reports to the leader about its conditions. Each report replaces the previous one. */
import { conditionTable } from '../domain/condition-table.ts'
import { partsOf, type Condition, type ConditionPart, type PeerPart } from '../domain/condition.ts'
import { failure } from '../base/failure.ts'
import { defaultNamespace, namespaceFault, namespacesMax } from '../domain/namespace.ts'
import { apiRequest, type ApiRequest } from './request.ts'
import type { Reporter } from './conditions.ts'

export const conditionsPath = '/v1/internal/conditions'

/** The node ID and the name of the agent. External clients cannot set it, so reports need no token. */
const reporterHeader = 'x-proconsul-reporter'

/** The leader keeps reports only in memory, so agents repeat them. */
export const reportEveryMs = 10_000

const conditionsMax = 16
const messageLengthMax = 512
/** An alert shows no more. */
const partLengthMax = 256
const reporterLengthMax = 1_024
/** JSON takes at most six bytes for a character. */
const bodyBytesMax = conditionsMax * (6 * messageLengthMax + 100)
/** Each of a datacenter's 256 peerings can have four conditions. */
const peersMax = 4 * 256
/** Peers get room of their own. */
const withPeersBytesMax = bodyBytesMax + peersMax * (6 * messageLengthMax + 200)

/** Leaves out codes of later releases, and keeps those that need action if there are too many. */
function withinLimits(conditions: readonly Condition[]): Condition[] {
  const known = conditions.filter(({ code }) => Object.hasOwn(conditionTable, code))
  const rank = ({ code }: Condition): number => (conditionTable[code].severity === 'action' ? 0 : 1)
  const kept = [...new Map(known.map((each) => [each.code, each])).values()]
    .toSorted((a, b) => rank(a) - rank(b))
    .slice(0, conditionsMax)
  // All rows get their room first, so that the parts of one code cannot push out another code.
  let freeBytes = bodyBytesMax - bytesOf(kept.map((each) => ({ ...rowOf(each), parts: [] })))
  let freePeers = peersMax
  return kept.map((condition) => {
    const parts = validParts(condition).filter((part) => (freeBytes -= bytesOf(part) + 1) >= 0)
    const peers = validPeers(condition).filter(() => --freePeers >= 0)
    return { ...rowOf(condition), ...(parts.length > 0 && { parts }), ...(peers.length > 0 && { peers }) }
  })
}

const bytesOf = (json: object): number => Buffer.byteLength(JSON.stringify(json))

function rowOf(condition: Condition): Condition {
  const { code, namespaceCount = 1 } = condition
  return {
    code,
    ...(Number.isSafeInteger(namespaceCount) && namespaceCount > 1 && { namespaceCount }),
    ...detailsOf(condition, messageLengthMax),
  }
}

/** A part that this release cannot read, such as a new kind, is left to the alert of its row. */
function validParts(condition: Condition): readonly ConditionPart[] {
  const given: unknown = partsOf(condition)
  const parts = Array.isArray(given) ? given.filter(isPart) : []
  return [...new Map(parts.map((part) => [part.namespace, part])).values()]
    .slice(0, namespacesMax)
    .map((part) => ({ namespace: part.namespace, ...detailsOf(part, partLengthMax) }))
}

const isPart = (part: Partial<ConditionPart> | null): part is ConditionPart =>
  typeof part?.message === 'string' && isOtherNamespace(part.namespace)

const isOtherNamespace = (name: unknown): boolean =>
  typeof name === 'string' && name !== defaultNamespace && namespaceFault(name) === undefined

function validPeers(condition: Condition): readonly PeerPart[] {
  const given: unknown = condition.peers
  return (Array.isArray(given) ? given.filter(isPeerPart) : []).map(({ peer, namespace, message }) => ({
    peer,
    ...(namespace && { namespace }),
    ...detailsOf({ message }, messageLengthMax),
  }))
}

const isPeerPart = (part: Partial<PeerPart> | null): part is PeerPart =>
  typeof part?.message === 'string' &&
  typeof part.peer === 'string' &&
  /^[a-z\d-]{1,63}$/.test(part.peer) &&
  (part.namespace === undefined || isOtherNamespace(part.namespace))

type Details = Omit<ConditionPart, 'namespace'>

function detailsOf(
  { message, affected, affectedCount = affected?.length ?? 0 }: Details,
  lengthMax: number,
): Details {
  return {
    ...(Number.isSafeInteger(affectedCount) && affectedCount > 0 && { affectedCount }),
    message: message.length > lengthMax ? `${message.slice(0, lengthMax - 1)}…` : message,
  }
}

export const reporterHeaders = ({ id, node }: Reporter): ApiRequest['headers'] => ({
  [reporterHeader]: `${id} ${node}`,
})

export function reportRequest(self: Reporter, conditions: readonly Condition[]): ApiRequest {
  const request = apiRequest('PUT', conditionsPath, withinLimits(conditions))
  return { ...request, headers: reporterHeaders(self) }
}

/** Undefined unless an agent has created the request as its report. */
export function reporterOf({ headers }: ApiRequest): Reporter | undefined {
  const text = headers[reporterHeader]
  if (text === undefined || text.length > reporterLengthMax) return undefined
  const [id = '', ...name] = text.split(' ')
  return { id, node: name.join(' ') }
}

/** Throws `api.bad-request`. */
export function decodeReport(body: Buffer): Condition[] {
  const rows = body.length > withPeersBytesMax ? undefined : parse(body)
  if (Array.isArray(rows) && rows.every(isCondition)) return withinLimits(rows)
  throw failure('api.bad-request', {
    reason: `the body is not a list of conditions within ${withPeersBytesMax} bytes`,
  })
}

function parse(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString())
  } catch {
    return undefined
  }
}

const isCondition = (row: Partial<Condition> | null): row is Condition =>
  typeof row?.code === 'string' && typeof row.message === 'string' && row.message.length <= messageLengthMax
