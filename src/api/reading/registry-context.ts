import type { OtherNamespaces } from '../../ports/namespaces.ts'
import { emptyCommand } from '../../state/commands/command.ts'
import type { Registry, WriteOptions } from '../../ports/registry.ts'
import type { ApiHandler, ApiReply } from '../../ports/request.ts'
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { Random } from '../../base/random.ts'
import type { ApiConfig } from '../../config/config.ts'
import type { Author } from '../../state/author.ts'
import type { Command } from '../../state/commands/command.ts'
import type { Query, StateReader } from '../../state/reader.ts'
import type { Answers, Question } from './answers.ts'
import { aheadMsMax, hasCaughtUp, type BlockingQueries } from './blocking-queries.ts'
import type { Call } from '../call.ts'
import { answerNear, nearOf } from './near.ts'
import { peerStateHeader, requireArrival } from './peers.ts'
import { consistencyOf, dependsOnTime, readOptions, refuseForeign, type ReadOptions } from './read-options.ts'
import type { Rights } from '../rights.ts'
import { runSteps } from '../../base/steps.ts'
import { doneReply, jsonReply, encodedReply } from '../replies.ts'
import type { Receipt } from '../../ports/stamp.ts'

export interface AddressOwner {
  readonly kind: 'node' | 'service'
  readonly name: string
}

/** The dependencies for serving a query that the caller supplies. A client agent's cache provides all of them. */
export interface ReadContext {
  readonly registry: Pick<Registry, 'datacenter' | 'contact' | 'readBarrier'> & {
    readonly state: Pick<StateReader, 'coordinateOf'>
  }
  readonly answers: Answers
  readonly blocking: Pick<BlockingQueries, 'untilNewer'>
  readonly settings: Pick<ApiConfig, 'queries'>
}

export interface CopiedRead {
  /** The response is the same for every caller. */
  readonly isPublic: boolean
  /**
   * Answers from the state of this server, without waiting for a change. Calls `onQuery` in the turn of the event loop in
   * which it reads. Rejects where the handler does.
   */
  run(onQuery: (query: Query<unknown>) => void): Promise<ApiReply>
}

/** `target` is a path with its query. Undefined unless its route may be copied. */
export type CopiedReads = (target: string, rights: Rights) => CopiedRead | undefined

/** What the handlers of the replicated registry use. */
export interface RegistryContext extends ReadContext {
  readonly registry: Registry
  /** For the shared routes that sum up all namespaces. */
  readonly namespaces: OtherNamespaces
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly blocking: BlockingQueries
  readonly copiedReads: CopiedReads
  /** Answers another request on this server, if its token permits it. */
  readonly dispatch: ApiHandler
  readonly settings: ApiConfig
  /** `allow` while ACLs are disabled. */
  readonly defaultPolicy: 'allow' | 'deny'
  /** The node or service with this IP address, given as hexadecimal digits; undefined if there is none. */
  readonly addressOwnerAt: (address: string) => AddressOwner | undefined
}

/** Answers a read of the state, in the requested consistency mode, and for blocking queries after a change. */
export async function read<T>(context: ReadContext, call: Call, question: Question<T>): Promise<ApiReply> {
  const { registry, answers } = context
  const { rights } = call
  const options = readOptions(call, context, question.cacheable)
  refuseForeign(call.request, registry.datacenter)
  const barrier = registry.readBarrier(options.mode)
  if (barrier) {
    await barrier
    // Only now is this server sure to know the token's current permissions.
    if (rights.areOutdated) await rights.renew()
  }
  const steps = question.query.prepare?.()
  if (steps) await runSteps(steps)
  requirePermission(question, rights)
  let peerState = requireArrival(question.query)
  let modeHeaders = options.headers
  const present = options.index > 0 ? question.query.run().index : Infinity
  if (present <= options.index) {
    const { query, cacheable } = question
    modeHeaders = await waitForChange(context, call, query, { ...options, present, cacheable })
    await rights.renew()
    requirePermission(question, rights)
    peerState = requireArrival(question.query)
  }
  call.onQuery?.(question.query)
  const viewer = rights.authorizer
  const own = question.headers?.(question.query.run().value, viewer)
  const near = question.nodeOf && nearOf(call)
  const { lease, scope } = call.request
  if (lease && !near && !dependsOnTime(scope, options)) {
    const { accessorId, expiresAtMs } = rights
    lease.cover({ query: question.query, isStale: options.mode === 'stale', accessorId, expiresAtMs })
  }
  const answer = near ? answerNear(registry.state, question, { near, viewer }) : answers.get(question, viewer)
  const { index, body, isPartial } = answer instanceof Promise ? await answer : answer
  // Every read comes here, so the headers are one object that is never copied.
  const headers = freshness(registry, index)
  for (const name in modeHeaders) headers[name] = modeHeaders[name] as string
  headers['X-Consul-Query-Backend'] = 'blocking-query'
  if (peerState) headers[peerStateHeader] = peerState
  if (own) Object.assign(headers, own)
  if (isPartial) Object.assign(headers, rights.omissionHeader)
  if (!body) return { status: 404, headers, body: nothing }
  if (!Buffer.isBuffer(body)) return encodedReply(call.request, body, headers)
  headers['Content-Type'] = 'application/json'
  return { status: 200, headers, body }
}

/** Longer than the heartbeat interval, so a server that follows its leader is never this stale. */
const unconfirmedMsMax = 1_000
/** By this age, agents have left a server that is cut off. A query that still arrives has no better server. */
const failoverMs = 30_000

interface Wait extends ReadOptions {
  /** The index of the answer now. */
  readonly present: number
  readonly cacheable?: boolean | undefined
}

/**
 * The wait of a blocking query whose index is not below the `present` one. A higher index may be from before a restore.
 * Resolves when the state is current enough for the request, with the headers of the mode that applies by then.
 */
export async function waitForChange(
  context: ReadContext,
  { request }: Call,
  query: Query<unknown>,
  { index, present, mode, waitMs: askedMs, headers, cacheable }: Wait,
): Promise<ReadOptions['headers']> {
  const { registry, blocking } = context
  const { cancellation } = request
  const isAhead = present < index
  if (mode !== 'stale') {
    const waitMs = isAhead ? Math.min(askedMs, aheadMsMax) : askedMs
    await blocking.untilNewer(query, { index, mode, waitMs, cancellation })
    if (registry.contact().lastContactMs > unconfirmedMsMax) await registry.readBarrier(mode)
    return headers
  }
  // In mode `stale`, this server may just be behind.
  const isIndexUnreachable = isAhead
    ? (): boolean => hasCaughtUp(registry.contact()) && query.run().index < index
    : undefined
  // If there is a leader, other servers are up to date. The age in the response makes agents switch to them.
  // Without a leader, only this server may be cut off, and the agent that sent the query may be using another by now.
  const mayMove = request.peer?.isLegacy === false && registry.contact().lastContactMs < failoverMs
  const isTooOld = (): boolean =>
    mayMove || registry.contact().knownLeader || consistencyOf(request, context, cacheable).mode !== 'stale'
  await blocking.untilNewer(query, {
    index,
    mode,
    waitMs: askedMs,
    cancellation,
    isIndexUnreachable,
    isTooOld,
  })
  const now = consistencyOf(request, context, cacheable)
  if (now.mode !== 'stale') await registry.readBarrier(now.mode)
  return now.headers
}

function requirePermission<T>({ query, permission }: Question<T>, rights: Rights): void {
  const needed = rights.authorizer && permission?.(query.run())
  if (needed) rights.require(needed.resource, needed.access, needed.name)
}

/** For reads of data outside the state, which accept the same options. */
export function checkOptions(context: RegistryContext, call: Call): void {
  readOptions(call, context)
  refuseForeign(call.request, context.registry.datacenter)
}

/** Headers of every read. The names have Go's capitalisation, because some clients compare them exactly. */
export function freshness(registry: Pick<Registry, 'contact'>, index: number): Record<string, string> {
  const { knownLeader, lastContactMs } = registry.contact()
  return {
    'X-Consul-Index': String(index),
    'X-Consul-Knownleader': knownLeader ? 'true' : 'false',
    'X-Consul-Lastcontact': String(lastContactMs),
  }
}

const nothing = Buffer.alloc(0)

/** Returns `true` or `false` after the command is in the log and applied here. The request itself serves as `options`. */
export async function write(
  { registry }: RegistryContext,
  options: WriteOptions,
  command: Command,
  author?: Author,
): Promise<ApiReply> {
  const { index, result } = await registry.write(command, author, options)
  return resultReply({ position: index, result }, command.type.startsWith('kv-') ? keyErrorPrefix : '')
}

/** As in Consul, only for keys. */
const keyErrorPrefix = 'raft apply failed: '

/** The replay for handlers that end with `write`. */
export const replayWrite = (_context: unknown, _call: Call, receipt: Receipt): ApiReply =>
  resultReply(receipt, '')

export const replayKeyWrite = (_context: unknown, _call: Call, receipt: Receipt): ApiReply =>
  resultReply(receipt, keyErrorPrefix)

/** In a receipt, in place of a record's ID. */
const nothingFound = 'none'

/**
 * Answers `false` to a removal that found nothing. The first attempt of a retry may still be on its way, and
 * would remove what the caller creates next. So a retry writes `emptyCommand`, whose receipt excludes it.
 */
export async function removeNothing(
  { registry }: RegistryContext,
  { guard }: WriteOptions,
): Promise<ApiReply> {
  if (guard?.needsEntry) await registry.write(emptyCommand, undefined, { guard, recordId: nothingFound })
  return jsonReply(false)
}

/** The replay for handlers that end with `write` or `removeNothing`. */
export const replayChange = (_context: unknown, _call: Call, receipt: Receipt): ApiReply =>
  receipt.recordId === nothingFound ? jsonReply(false) : resultReply(receipt, '')

function resultReply({ position, result }: Omit<Receipt, 'recordId'>, errorPrefix: string): ApiReply {
  if ('refused' in result) throw failure('api.failed', { reason: errorPrefix + result.refused })
  return doneReply(result.done, position)
}
