/** The layer in front of the forwarder. It serves reads from the cache where callers accept cached data. */
import { callOf, type Call } from '../../../api/call.ts'
import { isEmptyLookup } from '../../../api/denials.ts'
import { elsewhere } from '../../../api/remote-datacenter.ts'
import { refuseEnterprise } from '../../../api/enterprise.ts'
import { Answers } from '../../../api/reading/answers.ts'
import { BlockingQueries, hasCaughtUp } from '../../../api/reading/blocking-queries.ts'
import type { ReadOptions } from '../../../api/reading/read-options.ts'
import { errorReply } from '../../../api/replies.ts'
import { Rights, tokenOf } from '../../../api/rights.ts'
import { Cancellation } from '../../../base/cancellation.ts'
import { failure, RegistryError } from '../../../base/failure.ts'
import { InvariantViolation } from '../../../base/invariant.ts'
import type { Meter } from '../../../domain/metrics.ts'
import { withTimeout } from '../../../base/timeout.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest } from '../../../ports/route.ts'
import type { Tools } from '../../../ports/tools.ts'
import type { Query } from '../../../state/reader.ts'
import { confirmMs, isKeyKind } from '../protocol.ts'
import type { EntryRef } from './cache.ts'
import { answerFrom, isKeyRead, subjectOf } from './endpoints.ts'
import type { Contact, Content, Entry } from './entry.ts'
import {
  ForwardedReads,
  isOutage,
  optionsAt,
  timeoutMs,
  type ForwardParts,
  type LeaderContact,
} from './forwarded-reads.ts'
import type { Offer } from './offer.ts'
import { OwnWrites } from './own/writes.ts'
import { isRevocation } from './stream.ts'
import { withWait } from '../../../ports/blocking-query.ts'

export interface ReadParts extends ForwardParts, Tools {
  readonly offer: Pick<Offer, 'noteLimit'>
  /** No server sees such a read, so this agent must find out whether its token lacks a right. */
  readonly onEmpty?: ((call: Call) => void) | undefined
}

type Wait = Pick<ReadOptions, 'index' | 'waitMs'>

const current: LeaderContact = { knownLeader: true, lastContactMs: 0 }

export class CachedReads {
  readonly #parts: ReadParts
  readonly #forwarded: ForwardedReads
  readonly #answers: Answers
  readonly #blocking: BlockingQueries
  /** The entries that blocking queries are waiting for, by topic. */
  readonly #awaited = new Map<string, Entry>()
  /** Any write may change a key, since it may end a session. */
  readonly #writes: OwnWrites
  readonly #catalogWrites: OwnWrites
  readonly #hits: Meter
  readonly #misses: Meter

  constructor(parts: ReadParts) {
    const { clock, random, metrics } = parts
    this.#parts = parts
    this.#forwarded = new ForwardedReads({ ...parts, forward: this.#forward })
    this.#answers = new Answers({ bytesMax: parts.bytesMax() / 4 }, { restores: 0 })
    const watch = ([topic = '']: readonly string[], run: () => void) =>
      (this.#awaited.get(topic) as Entry).watch(run)
    this.#blocking = new BlockingQueries({
      state: { restores: 0, settled: 0, watch },
      clock,
      random,
    })
    this.#writes = new OwnWrites(clock)
    this.#catalogWrites = new OwnWrites(clock)
    this.#hits = metrics.meter('cache.hits')
    this.#misses = metrics.meter('cache.misses')
    metrics.gauge('cache.queries_blocking', () => this.#blocking.waiting)
  }

  /** The agent's own requests have no caller. They read from here only on routes with `isCopied`, or on behalf of an application. */
  readonly handle: ClassifiedHandler = (request) => {
    const { route, scope, caller } = request
    if (route.isWrite) return this.#write(request)
    const isAsked = scope.consistency === 'stale' || scope.isCached
    const mayUse = caller !== undefined || route.isCopied || (request.isForProgram && isAsked)
    if (!mayUse || !(isAsked || this.#parts.defaults.discoveryMaxStaleMs > 0))
      return this.#parts.forward(request)
    return this.#read(request).catch((error: unknown) => {
      if (error instanceof RegistryError) return errorReply(error)
      if (error instanceof InvariantViolation) throw error
      this.#parts.log.error('internal error while reading from the cache', { error })
      return errorReply(failure('api.internal'))
    })
  }

  async #write(request: ClassifiedRequest): Promise<ApiReply> {
    const reply = await this.#parts.forward(request)
    const { route } = request
    // ACL writes may go to the primary datacenter's log.
    const isInOurLog = !route.needsAccessControl && elsewhere(request, this.#parts.datacenter) === undefined
    if (reply.appliedIndex === undefined || !isInOurLog) return reply
    this.#writes.note(reply.appliedIndex)
    if (route.isDiscovery || route.isFile || route.changesCatalog?.(request))
      this.#catalogWrites.note(reply.appliedIndex)
    return reply
  }

  readonly #forward: ClassifiedHandler = async (request) => {
    const { cache, forward, datacenter } = this.#parts
    this.#misses.add(1)
    const reply = await forward(request)
    if (isRevocation(reply) && elsewhere(request, datacenter) === undefined) cache.revoke(tokenOf(request))
    return asMiss(reply)
  }

  async #read(request: ClassifiedRequest): Promise<ApiReply> {
    const { cache, forward, datacenter } = this.#parts
    const { route, scope } = request
    const isKey = isKeyRead(route)
    const asked = (isKey || route.hasAddresses || route.isCopied) && this.#parse(request)
    if (!asked) return forward(request)
    const { call, options } = asked
    const { isCached } = scope
    if (!isCached && options.mode !== 'stale') return forward(request)
    const isHere = elsewhere(request, datacenter) === undefined
    const subject = isHere && scope.peer === undefined ? subjectOf(call) : undefined
    if (!subject) {
      const { writtenAtMs } = route.isDiscovery ? this.#catalogWrites : this.#writes
      // Without the last result, an Envoy that restarts while no server answers would not open the ports of its
      // prepared queries. Proxies cannot ask with `?cached`, because a Consul agent would never refresh that.
      const isQueryOfProxy = request.isForProgram && route.consumes?.kind === 'query'
      return isCached || isQueryOfProxy || (isHere && route.isDiscovery)
        ? this.#forwarded.read(call, options, writtenAtMs)
        : forward(request)
    }
    this.#parts.offer.noteLimit(Math.min(scope.maxStaleMs, scope.maxAgeMs))
    // Following a key costs more than reading it once.
    const held = cache.use(tokenOf(request), subject, isKey && !isCached ? 'again' : 'now')
    return held ? this.#readEntry(held, call, options) : this.#forward(request)
  }

  /** Undefined for an invalid request. A server then reports its errors in the usual order. */
  #parse(request: ClassifiedRequest): { readonly call: Call; readonly options: ReadOptions } | undefined {
    try {
      const call = callOf(request)
      refuseEnterprise(request, call.query)
      return { call, options: optionsAt(current, call, this.#parts.defaults) }
    } catch (error) {
      if (error instanceof RegistryError) return undefined
      throw error
    }
  }

  async #readEntry(held: EntryRef, call: Call, { index, waitMs }: Wait): Promise<ApiReply> {
    const { clock } = this.#parts
    const { view, entry } = held
    const isMiss = !entry.contact
    let { request } = call
    let untilMs = clock.nowMs() + waitMs
    if (view.statusOf(entry) === 'loading') await this.#untilLoaded(held, call)
    if (index > 0 && this.#accepted(held, call) && this.#indexOf(held) <= index) {
      untilMs = clock.nowMs() + waitMs
      await this.#untilChanged(held, call, { index, waitMs })
      if (view.statusOf(entry) === 'loading') await this.#untilLoaded(held, call)
      request = withWait(request, untilMs - clock.nowMs())
    }
    const options = this.#accepted(held, call)
    if (options && (index > 0 || !this.#lacksOwnWrites(held)))
      return this.#answer(held, call, options, isMiss)

    const isInterim = index > 0 && !options && view.statusOf(entry) !== 'refused'
    const forwarded = isInterim
      ? this.#forwardUntilAccepted(held, call, { index, untilMs })
      : this.#forward(request)
    const reply = options ? await withTimeout(clock, timeoutMs, forwarded) : await forwarded
    if (reply && !isOutage(reply)) return reply
    const fallback = this.#accepted(held, call, true)
    return fallback ? this.#answer(held, call, fallback, isMiss) : forwarded
  }

  /**
   * Forwards a blocking query that its entry may not serve, and takes it back once it may. The server that receives it could be cut off
   * from the leader, now or later, and a stale query would then miss every change until it times out.
   */
  async #forwardUntilAccepted(
    held: EntryRef,
    call: Call,
    { index, untilMs }: { readonly index: number; readonly untilMs: number },
  ): Promise<ApiReply> {
    const { view, entry } = held
    const leftMs = (): number => Math.max(1, untilMs - this.#parts.clock.nowMs())
    const request = withWait(call.request, leftMs())
    const upstream = new Cancellation()
    const waiting = new Cancellation()
    const forget = request.cancellation.onCancel(() => upstream.cancel())
    const forwarded = this.#forward({ ...request, cancellation: upstream })
    const isBack = (): boolean => view.isConfirmed(entry) && this.#accepted(held, call) !== undefined
    const back = this.#until(entry, isBack, { waitMs: leftMs(), cancellation: waiting })
    const first = await Promise.race([forwarded, back.catch(() => {})]).finally(() => waiting.cancel())
    const reply = first || isBack() ? first : await forwarded
    // A long reply is a stream, which continues until its caller disconnects.
    if (!reply?.stream) forget()
    if (reply) return reply
    upstream.cancel()
    return this.#readEntry(held, call, { index, waitMs: leftMs() })
  }

  /** Undefined if the entry must not serve this read now. `hasFailed`: no server has responded to it. */
  #accepted({ view, entry }: EntryRef, call: Call, hasFailed = false): ReadOptions | undefined {
    if (view.statusOf(entry) !== 'usable') return undefined
    const { heardAtMs, position } = entry.contact as Contact
    const isConfirmed = !hasFailed && view.isConfirmed(entry)
    // `acl.token_ttl` may be shorter than the time between two confirmations.
    if (isConfirmed ? !view.areRightsFresh(heardAtMs) : !view.permits(heardAtMs)) return undefined
    const isStaleKey = isKeyKind(entry.kind) && !call.request.scope.isCached
    if (isStaleKey && !(isConfirmed && this.#writes.areIn(position))) return undefined
    const options = optionsAt(this.#contactOf(entry, isConfirmed), call, this.#parts.defaults)
    return options.mode === 'stale' ? options : undefined
  }

  /** In that case a server has a better response, as long as one is reachable. */
  #lacksOwnWrites({ view, entry }: EntryRef): boolean {
    const writes = isKeyKind(entry.kind) || entry.kind === 'reply' ? this.#writes : this.#catalogWrites
    if (writes.areIn((entry.contact as Contact).position)) return false
    // After an election or an outage, writes work again before the stream has returned.
    return view.isDown(entry) ? writes.writtenAtMs > this.#parts.cache.failedAtMs : view.isConfirmed(entry)
  }

  #contactOf(entry: Entry, isConfirmed: boolean): LeaderContact {
    const { knownLeader, currentAtMs } = entry.contact as Contact
    const lastContactMs = Math.round(this.#parts.clock.nowMs() - currentAtMs)
    return { knownLeader: knownLeader && isConfirmed, lastContactMs }
  }

  #indexOf(held: EntryRef): number {
    return (this.#parts.ownNode.shown(held) ?? (held.entry.content as Content)).index
  }

  async #answer(held: EntryRef, call: Call, options: ReadOptions, isMiss: boolean): Promise<ApiReply> {
    const { view, entry } = held
    const { datacenter, defaults, ownNode } = this.#parts
    const shown = ownNode.shown(held)
    const { marks } = entry.content as Content
    const contact = this.#contactOf(entry, view.isConfirmed(entry))
    this.#hits.add(1)
    const reply = await answerFrom(entry, call, {
      datacenter,
      defaults,
      answers: this.#answers,
      contact,
      shown,
    })
    if (contact.knownLeader && isEmptyLookup(call.request, reply)) this.#parts.onEmpty?.(call)
    // The handler has made this object for this reply.
    const headers = Object.assign(reply.headers as Record<string, string>, options.headers)
    if (marks.isPartial) Object.assign(headers, new Rights(undefined, call.request).omissionHeader)
    return isMiss ? asMiss(reply) : reply
  }

  #untilLoaded({ view, entry }: EntryRef, call: Call): Promise<void> {
    const isOver = (): boolean => view.statusOf(entry) !== 'loading'
    return this.#until(entry, isOver, { waitMs: 2 * timeoutMs, cancellation: call.request.cancellation })
  }

  /**
   * Also ends when the entry may no longer serve the read, so that the read is forwarded.
   *
   * consul-template sends no limit, but repeats a query at the leader if the answer is over 2 s old. Under a long
   * interval, a quarter of its queries would end like that. So one whose time is up waits for the next confirmation,
   * for at most the sixteenth that is otherwise added at random.
   */
  #untilChanged(held: EntryRef, call: Call, { index, waitMs }: Wait): Promise<void> {
    const { view, entry } = held
    const { generation } = entry.content as Content
    const { ownNode, clock } = this.#parts
    const firstIndex = this.#indexOf(held)
    entry.isRepeated = entry.isWatched = true
    const awaitsConfirmation = (entry.contact as Contact).intervalMs > confirmMs
    const timeUpAtMs = awaitsConfirmation ? clock.nowMs() + waitMs : Infinity
    const isOver = (): boolean => {
      if (view.statusOf(entry) === 'loading') return false
      if ((entry.contact as Contact).heardAtMs >= timeUpAtMs) return true
      const content = entry.content as Content
      if (content.generation !== generation || !this.#accepted(held, call)) return true
      const shown = ownNode.shown(held)
      // The caller may have a higher index from before a restart of the agent.
      return shown ? shown.index !== firstIndex : content.index > index
    }
    const isIndexUnreachable = (): boolean =>
      hasCaughtUp(this.#contactOf(entry, view.isConfirmed(entry))) && this.#indexOf(held) < index
    const { cancellation } = call.request
    return this.#until(entry, isOver, {
      waitMs,
      cancellation,
      waitsLongest: awaitsConfirmation,
      ...(firstIndex < index && { isIndexUnreachable }),
    })
  }

  async #until(
    entry: Entry,
    isOver: () => boolean,
    options: {
      readonly waitMs: number
      readonly cancellation: Cancellation
      readonly waitsLongest?: boolean
      readonly isIndexUnreachable?: () => boolean
    },
  ): Promise<void> {
    const run = () => ({ index: isOver() ? 1 : 0, value: undefined })
    const query: Query<undefined> = { key: entry.topic, topics: [entry.topic], run }
    if (entry.waiting++ === 0) this.#awaited.set(entry.topic, entry)
    try {
      await this.#blocking.untilNewer(query, { ...options, index: 0, mode: 'stale' })
    } finally {
      entry.usedAtMs = this.#parts.clock.nowMs()
      if (--entry.waiting === 0) this.#awaited.delete(entry.topic)
    }
  }
}

/** The agent had to query a server, so this is a miss, whatever that server reported. */
function asMiss(reply: ApiReply): ApiReply {
  if (reply.headers['X-Cache'] !== 'HIT') return reply
  const { Age: _, ...headers } = reply.headers
  return { ...reply, headers: { ...headers, 'X-Cache': 'MISS' } }
}
