/** Streams of changes: first the current state, then every change until the client disconnects. */
import { TimeSlice } from '../../base/steps.ts'
import { findToken } from '../../access/token-policies.ts'
import type { Consistency } from '../../ports/registry.ts'
import type { Authorizer, Permission } from '../../ports/access.ts'
import type { ApiReply } from '../../ports/request.ts'
import type { Cancellation } from '../../base/cancellation.ts'
import { failure } from '../../base/failure.ts'
import type { Followed } from '../../state/reader.ts'
import type { Call } from '../call.ts'
import { eventStreamHeaders, eventText, heartbeatText, type StreamEvent } from './event-stream.ts'
import { readOptions, refuseForeign } from './read-options.ts'
import { tokenOf, type Rights } from '../rights.ts'
import type { RegistryContext } from './registry-context.ts'
import { emptyReply } from '../replies.ts'

export interface Subject<Change extends { readonly index: number }> {
  readonly changes: Followed<Change>
  /** Permission that callers need for the stream; undefined: none. */
  readonly permission?: Permission | undefined
  /** Its events contain values that have since been replaced or deleted. */
  readonly hasEarlierValues?: boolean
  /** Throws while the items are unknown, which refuses or ends the stream. */
  requireKnown?(): void
  /** An event for each existing item; undefined for those that the caller may not see. */
  present(viewer: Authorizer | undefined): Iterable<StreamEvent | undefined>
  /** Undefined if the caller may not see it. */
  event(change: Change, viewer: Authorizer | undefined): StreamEvent | undefined
}

/** Proxies often close connections that are silent for half a minute. */
const heartbeatMs = 15_000
/** In characters. Events are sent in pieces of about this length. */
const pieceLength = 65_536

/**
 * Responds with a stream. Clients have no buffers of their own: each reads the state's history at its own speed. A
 * client that falls too far behind starts again.
 */
export async function follow<Change extends { readonly index: number }>(
  context: RegistryContext,
  call: Call,
  subject: Subject<Change>,
): Promise<ApiReply> {
  const { registry } = context
  const { mode } = readOptions(call, context)
  refuseForeign(call.request, registry.datacenter)
  const last = lastKnown(call)
  const { rights } = call
  await registry.readBarrier(mode)
  await rights.renew()
  requirePermission(subject, rights)
  subject.requireKnown?.()
  const known = last !== undefined && mayResumeAt(last, subject, context, call) ? last : undefined
  const { cancellation } = call.request
  const follower = new Follower(context, subject, { mode, cancellation, rights })
  return { ...emptyReply, headers: eventStreamHeaders, stream: follower.read(known) }
}

/** The index up to which a client has everything, from its last stream or from another answer. 0: nothing. */
function lastKnown({ request, query }: Call): number | undefined {
  const text = request.headers['last-event-id'] || query.first('index')
  if (!text) return undefined
  if (/^\d{1,15}$/.test(text)) return Number(text) || undefined
  throw failure('api.bad-request', {
    reason: `Last-Event-ID: expected an index, got ${JSON.stringify(text)}`,
  })
}

function mayResumeAt<Change extends { readonly index: number }>(
  index: number,
  { changes, hasEarlierValues }: Subject<Change>,
  context: RegistryContext,
  { request, rights }: Call,
): boolean {
  if (!rights.authorizer) return true
  // With other permissions, a client that reconnects may hold items that it may no longer see, or lack others.
  // An index in the URL comes from an answer that the client has just received.
  const isReconnect = Boolean(request.headers['last-event-id'])
  // Otherwise any new token could ask for an old index, and get the secrets that were deleted before it existed.
  const replaysValues = hasEarlierValues === true && changes.after(index)?.length !== 0
  return !(isReconnect || replaysValues) || rightsChangedAt(context, request) <= index
}

function rightsChangedAt({ registry }: RegistryContext, request: Call['request']): number {
  const { access } = registry.state
  const hashOf = (text: string): string => registry.hashOf(text)
  const token = findToken(access, tokenOf(request), { hashOf, nowMs: registry.nowMs() })
  const kinds = [access.all('policies'), access.all('roles')].map((query) => query.run().index)
  return Math.max(token?.modifyIndex ?? Infinity, ...kinds)
}

function requirePermission(
  { permission }: { readonly permission?: Permission | undefined },
  rights: Rights,
): void {
  if (permission) rights.require(permission.resource, permission.access, permission.name)
}

interface StreamOptions {
  readonly mode: Consistency
  readonly cancellation: Cancellation
  readonly rights: Rights
}

class Follower<Change extends { readonly index: number }> {
  readonly #context: RegistryContext
  readonly #subject: Subject<Change>
  readonly #options: StreamOptions

  constructor(context: RegistryContext, subject: Subject<Change>, options: StreamOptions) {
    this.#context = context
    this.#subject = subject
    this.#options = options
  }

  /** `known`: the client has everything up to this index. */
  async *read(known: number | undefined): AsyncGenerator<Buffer> {
    const { registry, blocking } = this.#context
    const { changes } = this.#subject
    const { mode, cancellation, rights } = this.#options
    const { state } = registry
    // An unknown index comes from another cluster, or from a server that is ahead.
    let position = known === undefined || known > state.applied ? undefined : known
    let mustSpeak = false
    while (!cancellation.cancelled) {
      // Different permissions make different items visible, possibly fewer.
      if (rights.authorizer && (await this.#haveRightsChanged(rights.authorizer))) position = undefined
      this.#subject.requireKnown?.()
      const news = position === undefined ? undefined : changes.after(position)
      const reached = state.applied
      if (!news) yield* this.#present(reached)
      else if (news.length > 0) yield* inPieces(this.#events(news))
      else if (mustSpeak) yield Buffer.from(heartbeatText(reached))
      mustSpeak = false
      position = reached
      // Changes during the last write are in the history, or it is too late to get them.
      if (changes.after(position)?.length !== 0) continue
      const { settled, touched } = await blocking.untilTouched(changes.topics, {
        mode,
        waitMs: heartbeatMs,
        cancellation,
      })
      position = Math.max(position, settled)
      if (touched || cancellation.cancelled) continue
      // A heartbeat confirms that no change was missed. Without a leader that is unknown, so the stream ends.
      await registry.readBarrier(mode)
      mustSpeak = true
    }
  }

  /** Rejects if the caller has lost its permission for the stream. */
  async #haveRightsChanged({ id }: Authorizer): Promise<boolean> {
    const { rights } = this.#options
    await rights.renew()
    requirePermission(this.#subject, rights)
    return rights.authorizer?.id !== id
  }

  /** A client that disconnects before the end has an incomplete state, and reports that when it reconnects. */
  async *#present(index: number): AsyncGenerator<Buffer> {
    const data = `{"Index":${index}}`
    const events = this.#subject.present(this.#options.rights.authorizer)
    yield Buffer.from(eventText({ name: 'reset', data, id: 0 }))
    yield* inPieces(events)
    yield Buffer.from(eventText({ name: 'ready', data, id: index }))
  }

  /** The changes of one log entry share one ID, sent at the end, so that a client has either all of them or none. */
  *#events(news: readonly Change[]): Generator<StreamEvent> {
    const viewer = this.#options.rights.authorizer
    let last: { readonly event: StreamEvent; readonly index: number } | undefined
    for (const change of news) {
      const event = this.#subject.event(change, viewer)
      if (!event) continue
      if (last) yield last.index === change.index ? last.event : { ...last.event, id: last.index }
      last = { event, index: change.index }
    }
    if (last) yield { ...last.event, id: last.index }
  }
}

async function* inPieces(events: Iterable<StreamEvent | undefined>): AsyncGenerator<Buffer> {
  let text = ''
  const slice = new TimeSlice()
  for (const event of events) {
    if (event) text += eventText(event)
    if (text.length < pieceLength && !slice.isUsedUp) continue
    const piece = Buffer.from(text)
    // Release the text, so that it is not retained while a slow client reads.
    text = ''
    if (piece.length > 0) yield piece
    if (slice.isUsedUp) await slice.renew()
  }
  if (text !== '') yield Buffer.from(text)
}
