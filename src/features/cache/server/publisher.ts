/** Serves the streams of caches on a server, for one namespace. */
import type { Call } from '../../../api/call.ts'
import { refuseForeign } from '../../../api/reading/read-options.ts'
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { emptyReply } from '../../../api/replies.ts'
import { badRequest, failure } from '../../../base/failure.ts'
import { jsonExcess } from '../../../base/syntax/json-limits.ts'
import type { Metrics } from '../../../base/metrics.ts'
import type { Stop } from '../../../base/stop.ts'
import { observeEnd } from '../../../base/stream-end.ts'
import { outdatedMs, type ApiReply, type Peer } from '../../../ports/request.ts'
import { confirmMs, subjectsMax, type StreamRequest } from '../protocol.ts'
import { catchUpWith, epochOf } from './epoch.ts'
import { Feeds } from './feeds.ts'
import { HostStream, type StreamParts } from './host-stream.ts'
import type { Pacer } from './pacer.ts'

const streamsMax = 50_000
/** A stream is confirmed at every third tick, so a third of all streams send together. */
const tickMs = 0.3 * confirmMs
const quietMsMax = 2.5 * tickMs
/** Each message looks at its neighbours. A server that forwards for others has thousands of streams on one connection. */
const neighboursMax = 16

/** By connection, in all namespaces. */
const neighbourhoods = new WeakMap<Peer, Set<HostStream>>()

/** Returns the function that takes the stream out again. */
function joinNeighbours(stream: HostStream, peer: Peer | undefined): Stop | undefined {
  if (!peer) return undefined
  const neighbours = neighbourhoods.get(peer) ?? new Set()
  if (neighbours.size >= neighboursMax) return undefined
  neighbourhoods.set(peer, neighbours.add(stream))
  stream.neighbours = neighbours
  return () => void neighbours.delete(stream)
}

export class Publisher {
  readonly #parts: StreamParts
  readonly #streams = new Set<HostStream>()
  #cancelTimer: Stop | undefined
  #ticks = 0

  constructor(context: RegistryContext, metrics: Metrics, pacer: Pacer) {
    const feeds = new Feeds(context.registry.state, context.clock)
    const sentBytes = metrics.meter('cache.sent_bytes')
    this.#parts = { context, feeds, pacer, sentBytes }
    metrics.gauge('cache.streams', () => this.#streams.size)
    metrics.gauge('cache.subscriptions', () => feeds.subscriptions)
    metrics.gauge('cache.feeds', () => feeds.size)
  }

  async open({ request, rights }: Call): Promise<ApiReply> {
    const { context } = this.#parts
    // `block_endpoints` could not limit what HTTP clients read here.
    if (request.caller) throw failure('api.not-found', { reason: 'only agents can use this endpoint' })
    refuseForeign(request, context.registry.datacenter)
    const asked = parseStreamRequest(request.body)
    await catchUpWith(asked, context)
    await rights.renew()
    if (this.#streams.size >= streamsMax) {
      throw failure('api.busy', { reason: `${streamsMax} caches already follow this server` })
    }
    const stream = new HostStream(this.#parts, rights, epochOf(context.registry))
    const leaveNeighbours = joinNeighbours(stream, request.peer)
    const close = (): void => {
      leaveNeighbours?.()
      this.#streams.delete(stream)
      stream.close()
    }
    this.#streams.add(stream)
    this.#cancelTimer ??= context.clock.after(tickMs, this.#tick)
    const subscribed = stream.subscribe(asked.subjects)
    request.cancellation.onCancel(close)
    await subscribed.catch((error: unknown) => {
      close()
      throw error
    })
    return {
      ...emptyReply,
      headers: { 'Content-Type': 'application/x-ndjson' },
      stream: observeEnd(stream.read(), close),
      onShortPath: (sendNow) => (stream.sendNow = sendNow),
    }
  }

  stop(): void {
    this.#cancelTimer?.()
    for (const stream of this.#streams) stream.close()
  }

  readonly #tick = (): void => {
    const { context, feeds } = this.#parts
    const { registry, clock } = context
    const nowMs = clock.nowMs()
    const epoch = epochOf(registry)
    // The hosts of ended streams look for a better server.
    const isOutdated = registry.contact().lastContactMs > outdatedMs
    for (const stream of this.#streams) {
      if (stream.head.epoch !== epoch || (isOutdated && nowMs - stream.openedAtMs > outdatedMs)) stream.end()
      else if (nowMs - stream.sentAtMs >= quietMsMax) stream.wake()
    }
    if (++this.#ticks % 3 === 0) feeds.sweep()
    const isIdle = this.#streams.size === 0 && feeds.size === 0
    this.#cancelTimer = isIdle ? undefined : clock.after(tickMs, this.#tick)
  }
}

/** Throws `api.bad-request`. Ignores unknown fields, which a newer release may send. */
export function parseStreamRequest(body: Buffer): StreamRequest {
  const excess = jsonExcess(body)
  if (excess !== undefined) throw badRequest(excess)
  let json: { readonly [Field in keyof StreamRequest]?: unknown } | null
  try {
    json = JSON.parse(body.toString()) as typeof json
  } catch {
    throw badRequest('the body is not JSON; expected {"subjects": [["service:web", ""]]}')
  }
  const { subjects, known, needsLeader } = json ?? {}
  if (!Array.isArray(subjects) || !subjects.every(isSubjectWithVersion)) {
    throw badRequest('subjects: expected a list of pairs such as ["service:web", ""]')
  }
  if (subjects.length > subjectsMax) {
    throw badRequest(`subjects: expected at most ${subjectsMax}, got ${subjects.length}`)
  }
  const { epoch, applied } = (known ?? {}) as Partial<NonNullable<StreamRequest['known']>>
  if (known === undefined) return { subjects, needsLeader: needsLeader === true }
  if (typeof epoch !== 'string' || typeof applied !== 'number') {
    throw badRequest('known: expected {"epoch": "…", "applied": 0}')
  }
  return { subjects, known: { epoch, applied }, needsLeader: needsLeader === true }
}

function isSubjectWithVersion(pair: unknown): pair is StreamRequest['subjects'][number] {
  return (
    Array.isArray(pair) && typeof pair[0] === 'string' && pair[0].includes(':') && typeof pair[1] === 'string'
  )
}
