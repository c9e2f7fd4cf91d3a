/**
 * Reads that the cache cannot compute. They are forwarded to a server, and the last reply is reused while it is fresh or no server
 * responds.
 */
import type { Call } from '../../../api/call.ts'
import { QueryString } from '../../../api/query-string.ts'
import { peerStateHeader } from '../../../api/reading/peers.ts'
import { readOptions, type ReadDefaults, type ReadOptions } from '../../../api/reading/read-options.ts'
import { tokenOf } from '../../../api/rights.ts'
import type { Clock } from '../../../base/clock.ts'
import { codeOf, isUnconfirmed } from '../../../base/error-code.ts'
import { ownBytes } from '../../../base/own-bytes.ts'
import { pause } from '../../../base/pause.ts'
import { withTimeout } from '../../../base/timeout.ts'
import { objectsIn } from '../../../consul-rpc/subscribe/rows.ts'
import { Copy } from '../../../follow/copy.ts'
import type { Registry } from '../../../ports/registry.ts'
import { indexIn, isBehind, type ApiReply } from '../../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../../ports/route.ts'
import type { Cache, EntryRef } from './cache.ts'
import { contentParameters } from './endpoints.ts'
import { LastReplies, type LastReply } from './last-replies.ts'
import type { OwnNode } from './own/own-node.ts'
import { isUnknownToken } from './stream.ts'
import { withWait } from '../../../ports/blocking-query.ts'

/** If the cache has a response, a server gets this long to provide a better one. */
export const timeoutMs = 1_000

/** `?cached` reuses a reply up to this age instead of querying a server. A longer `max-age` would hide changes. */
const reusedMs = 1_000

export interface ForwardParts {
  readonly cache: Cache
  readonly forward: ClassifiedHandler
  readonly clock: Clock
  readonly defaults: ReadDefaults
  readonly bytesMax: () => number
  readonly ownNode: OwnNode
  readonly datacenter: string
}

export type LeaderContact = ReturnType<Registry['contact']>

/** How a server with this contact to its leader would treat the read. Mode `stale` means that its age is acceptable. */
export function optionsAt(contact: LeaderContact, call: Call, defaults: ReadDefaults): ReadOptions {
  return readOptions(call, { registry: { contact: () => contact }, settings: { queries: defaults } }, true)
}

/** Whether the reply only reports that no server could serve the request. */
export function isOutage(reply: ApiReply): boolean {
  if (isUnknownToken(reply)) return isUnconfirmed(reply)
  return /^(agent\.no-servers|raft\.|link\.|dc\.unreachable|limits\.)/.test(codeOf(reply) ?? '')
}

const mayKnowLess = (reply: ApiReply): boolean =>
  isOutage(reply) || codeOf(reply) === 'dc.unknown' || (reply.status === 200 && isUnconfirmed(reply))

export class ForwardedReads {
  readonly #parts: ForwardParts
  readonly #replies: LastReplies

  constructor(parts: ForwardParts) {
    this.#parts = parts
    this.#replies = new LastReplies(() => parts.bytesMax() / 8)
  }

  /** `writtenAtMs`: when the latest write through this agent succeeded that the response must reflect. */
  async read(call: Call, { index, waitMs }: ReadOptions, writtenAtMs: number): Promise<ApiReply> {
    const { cache, clock, forward } = this.#parts
    const { request } = call
    // The entry's stream shows whether the token still has the same permissions, and whether servers are reachable.
    const held = cache.use(tokenOf(request), 'rights:')
    if (!held) return forward(request)
    const young = index === 0 && request.scope.isCached && this.#young(held, call, writtenAtMs)
    if (young) return young
    const untilMs = clock.nowMs() + (index > 0 ? waitMs : 0)
    for (let asked = request; ; asked = withWait(request, untilMs - clock.nowMs())) {
      const isDown = held.view.isDown(held.entry)
      const last = isDown || index === 0 ? this.#last(held, call) : undefined
      const reply = last && isDown ? undefined : await this.#ask(held, asked, last !== undefined)
      const fallback = !reply || mayKnowLess(reply) ? this.#last(held, call) : undefined
      if (!fallback) return reply ?? forward(request)
      if (reply?.status === 200 && !isBehind(reply, indexIn(fallback))) return reply
      const leftMs = untilMs - clock.nowMs()
      const isNewer = indexIn(fallback) > index
      if (isNewer || leftMs <= 0 || request.cancellation.cancelled) return fallback
      await pause(clock, Math.min(leftMs, timeoutMs), request.cancellation)
    }
  }

  /** Undefined if there is a fallback and the server takes too long. Its late reply is still cached. */
  #ask(held: EntryRef, request: ClassifiedRequest, hasFallback: boolean): Promise<ApiReply | undefined> {
    const { clock, forward } = this.#parts
    const [before, askedAtMs] = [held.view.head, clock.nowMs()]
    const asked = forward(request).then((reply) => {
      const last = { reply, askedAtMs, receivedAtMs: clock.nowMs() }
      const { head } = held.view
      if (request.cancellation.cancelled) return reply
      // The first reply may arrive before the stream has reported the permissions.
      if (!head) held.entry.watch(() => this.#keep(held, request, last))
      // After a change, the server may have responded with the previous permissions.
      else if (!before || before.rights === head.rights) this.#keep(held, request, last)
      return reply
    })
    return hasFallback ? withTimeout(clock, timeoutMs, asked) : asked
  }

  #keep(held: EntryRef, request: ClassifiedRequest, last: Omit<LastReply, 'copy'>): void {
    const { reply, receivedAtMs } = last
    if (!held.view.head) return
    const key = keyOf(held, request)
    const copy = this.#replies.get(key)?.copy ?? new Copy()
    const isRejected = copy.reject(reply, receivedAtMs) !== undefined
    if (isRejected && copy.outcome.is === 'unknown') return
    if (isRejected || reply.stream) return void this.#replies.delete(key)
    copy.accept(undefined, reply, receivedAtMs)
    const { 'X-Cache': _, Age: __, ...headers } = reply.headers
    this.#replies.set(key, { ...last, copy, reply: { ...reply, headers, body: ownBytes(reply.body) } })
  }

  /** Returns the last reply if it is fresh enough to avoid a request to a reachable server. */
  #young(held: EntryRef, call: Call, writtenAtMs: number): ApiReply | undefined {
    const { view, entry } = held
    const last = this.#replies.get(keyOf(held, call.request))
    if (!last || !view.isConfirmed(entry) || !view.areRightsFresh(last.receivedAtMs)) return undefined
    if (this.#parts.clock.nowMs() - last.receivedAtMs > reusedMs || last.askedAtMs < writtenAtMs)
      return undefined
    return this.#last(held, call, entry.contact?.knownLeader)
  }

  /** Undefined if there is none that the caller may read and would accept at its age. */
  #last(held: EntryRef, call: Call, knownLeader = false): ApiReply | undefined {
    const { clock, defaults } = this.#parts
    const last = this.#replies.get(keyOf(held, call.request))
    if (!last || held.entry.isDropped || !held.view.permits(last.receivedAtMs)) return undefined
    const { receivedAtMs } = last
    const reply = this.#withOwnRows(held, call, last)
    const ageMs =
      Math.round(clock.nowMs() - receivedAtMs) + Number(reply.headers['X-Consul-Lastcontact'] ?? 0)
    const options = optionsAt({ knownLeader, lastContactMs: ageMs }, call, defaults)
    if (options.mode !== 'stale') return undefined
    const age = { 'X-Consul-Knownleader': String(knownLeader), 'X-Consul-Lastcontact': String(ageMs) }
    return { ...reply, headers: { ...reply.headers, ...age, ...options.headers } }
  }

  #withOwnRows(held: EntryRef, { request }: Call, last: LastReply): ApiReply {
    const { ownNode, datacenter } = this.#parts
    const { reply } = last
    const { route, scope } = request
    const isHere = (scope.datacenter ?? datacenter) === datacenter && scope.peer === undefined
    const isShared = peerStateHeader in reply.headers
    if (!route.listsInstances || !isHere || isShared || !ownNode.applies(held)) return reply
    const index = indexIn(reply)
    last.sent ??= { rows: objectsIn(reply.body.toString()), index, generation: 0 }
    const shown = ownNode.shownReply(held, request, last.sent)
    if (!shown) return reply
    const headers = { ...reply.headers, 'X-Consul-Index': String(shown.index) }
    return { ...reply, headers, body: Buffer.from(`[${shown.rows.join(',')}]`) }
  }
}

/** A revoked token gets a new entry, and changed permissions get a new ID, so neither finds the earlier replies. */
function keyOf({ view, entry }: EntryRef, { path, query, scope, headers }: ClassifiedRequest): string {
  const asked = [scope.datacenter, scope.peer, path, contentParameters(new QueryString(query))]
  return JSON.stringify([entry.topic, view.head?.rights, ...asked, headers['x-forwarded-for']])
}
