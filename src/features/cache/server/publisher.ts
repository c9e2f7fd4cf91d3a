/** Serves the streams of caches on a server, for one namespace. */
import type { Call } from '../../../api/call.ts'
import { refuseForeign } from '../../../api/reading/read-options.ts'
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { emptyReply } from '../../../api/replies.ts'
import { badRequest, failure } from '../../../base/failure.ts'
import { jsonExcess } from '../../../formats/json-limits.ts'
import type { Metrics } from '../../../domain/metrics.ts'
import type { Stop } from '../../../base/stop.ts'
import { observeEnd } from '../../../base/stream-end.ts'
import { outdatedMs, type ApiReply } from '../../../ports/request.ts'
import { subjectsMax, type StreamRequest } from '../protocol.ts'
import { catchUpWith, epochOf } from './epoch.ts'
import { Feeds } from './feeds.ts'
import { HostStream, type StreamParts } from './host-stream.ts'
import { tickMs } from './schedule.ts'

const streamsMax = 50_000

export type SharedParts = Pick<StreamParts, 'pacer' | 'hosts'>

export class Publisher {
  readonly #parts: StreamParts
  readonly #streams = new Set<HostStream>()
  #cancelTimer: Stop | undefined
  #ticks = 0

  constructor(context: RegistryContext, metrics: Metrics, shared: SharedParts) {
    const feeds = new Feeds(context.registry.state, context.clock)
    const sentBytes = metrics.meter('cache.sent_bytes')
    this.#parts = { ...shared, context, feeds, sentBytes }
    metrics.gauge('cache.streams', () => this.#streams.size)
    metrics.gauge('cache.subscriptions', () => feeds.subscriptions)
    metrics.gauge('cache.feeds', () => feeds.size)
    metrics.gauge('cache.confirm_interval', () => shared.hosts.wantedMs)
  }

  async open({ request, rights }: Call): Promise<ApiReply> {
    const { context } = this.#parts
    // `block_endpoints` could not limit what HTTP clients read here.
    if (request.caller) throw failure('api.not-found', { reason: 'only agents can use this endpoint' })
    refuseForeign(request, context.registry.datacenter)
    const asked = parseStreamRequest(request.body)
    const askedAtMs = context.clock.nowMs()
    await catchUpWith(asked, context)
    await rights.renew()
    if (this.#streams.size >= streamsMax) {
      throw failure('api.busy', { reason: `${streamsMax} caches already follow this server` })
    }
    const epoch = epochOf(context.registry)
    const stream = new HostStream(this.#parts, {
      rights,
      epoch,
      connection: request.peer,
      offerMs: asked.offerMs,
      askedAtMs,
    })
    const close = (): void => {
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
    const { context, feeds, hosts } = this.#parts
    const { wantedMs } = hosts
    const { registry, clock } = context
    const nowMs = clock.nowMs()
    const epoch = epochOf(registry)
    // The hosts of ended streams look for a better server.
    const isOutdated = registry.contact().lastContactMs > outdatedMs
    for (const stream of this.#streams) {
      if (stream.head.epoch !== epoch || (isOutdated && nowMs - stream.openedAtMs > outdatedMs)) stream.end()
      else stream.tick(nowMs, wantedMs)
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
  const { subjects, known, needsLeader, offerMs } = json ?? {}
  if (!Array.isArray(subjects) || !subjects.every(isSubjectWithVersion)) {
    throw badRequest('subjects: expected a list of pairs such as ["service:web", ""]')
  }
  if (subjects.length > subjectsMax) {
    throw badRequest(`subjects: expected at most ${subjectsMax}, got ${subjects.length}`)
  }
  const { epoch, applied } = (known ?? {}) as Partial<NonNullable<StreamRequest['known']>>
  const asked = {
    subjects,
    needsLeader: needsLeader === true,
    ...(typeof offerMs === 'number' && { offerMs }),
  }
  if (known === undefined) return asked
  if (typeof epoch !== 'string' || typeof applied !== 'number') {
    throw badRequest('known: expected {"epoch": "…", "applied": 0}')
  }
  return { ...asked, known: { epoch, applied } }
}

function isSubjectWithVersion(pair: unknown): pair is StreamRequest['subjects'][number] {
  return (
    Array.isArray(pair) && typeof pair[0] === 'string' && pair[0].includes(':') && typeof pair[1] === 'string'
  )
}
