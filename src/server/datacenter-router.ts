/**
 * Sends a request for another datacenter to a server there, over the same kind of link that agents in one datacenter
 * use. The server handles it like a local request. If this server reaches none of them, a neighbour sends it.
 */
import type { Clock } from '../base/clock.ts'
import { codeOf } from '../base/error-code.ts'
import { failure } from '../base/failure.ts'
import { pause } from '../base/pause.ts'
import type { DatacenterDirectory } from '../agent/membership/datacenter-directory.ts'
import { Attempts, LinkLost, Stamps, type AgentLink, type Suspicion } from '../agent/link/index.ts'
import { type ApiReply, hadNoEffect, isLagging, replyOf } from '../ports/request.ts'
import {
  clusterHeader,
  forCluster,
  omissionsHeader,
  routedHeader,
  type ClassifiedHandler,
  type ClassifiedRequest,
} from '../ports/route.ts'
import type { Cluster } from '../agent/membership/duplicate-datacenters.ts'
import type { ServerMember } from '../agent/membership/tags.ts'
import { detourHeader, type Detours } from './detours.ts'
import type { Reachability } from './reachability.ts'
import type { Commit } from '../ports/stamp.ts'
import { hasRemainingWait, longHoldMs, withRemainingWait } from '../ports/blocking-query.ts'

interface RouterParts {
  readonly datacenters: DatacenterDirectory
  readonly link: AgentLink
  readonly reachability: Reachability
  readonly detours: Pick<Detours, 'via' | 'ask' | 'find' | 'forget'>
  readonly clock: Clock
  readonly defaultWaitMs: number
  /** The other datacenter that a request is for; undefined for our own. */
  readonly elsewhere: (request: ClassifiedRequest) => string | undefined
  /** Whether this is the secret of a valid token that only this datacenter knows. */
  readonly isLocalToken: (secret: string) => boolean
  /** Until then, this server may not have met any other, and cannot tell that a datacenter does not exist. */
  readonly isCaughtUp: () => boolean
}

/** One request on its way to another datacenter. */
interface Routing {
  readonly datacenter: string
  readonly request: ClassifiedRequest
  readonly attempts: Attempts
  firstSentAtMs?: number
  /** A server may have received it, and has not replied. */
  isUnanswered?: true
  /** Called when the server that has it may be lost. */
  onDoubt?: () => void
}

const openingMsMax = 5_000
const openingPollMs = 50

export class DatacenterRouter {
  readonly #parts: RouterParts
  /** By datacenter, from its latest reply. */
  readonly #commits = new Map<string, Commit>()
  readonly #stamps = new Map<string, Stamps>()

  constructor(parts: RouterParts) {
    this.#parts = parts
  }

  /** Wraps a handler so that it also handles requests for other datacenters. */
  around(here: ClassifiedHandler): ClassifiedHandler {
    return (request) => {
      const datacenter = request.headers[detourHeader] ?? this.#parts.elsewhere(request)
      return datacenter === undefined ? here(request) : this.send(datacenter, request)
    }
  }

  /** Requests from another datacenter are never forwarded to a third. */
  async send(datacenter: string, request: ClassifiedRequest): Promise<ApiReply> {
    const { datacenters, isCaughtUp } = this.#parts
    if (request.headers[routedHeader] !== undefined) return replyOf(failure('dc.unknown'))
    if (datacenters.isOpening) await this.#untilOpen(request)
    const clusters = datacenters.clusters(datacenter)
    const knowsAll = isCaughtUp() && !datacenters.isOpening
    if (!clusters) return replyOf(failure(knowsAll ? 'dc.unknown' : 'dc.unreachable'))
    // The first attempt may have been sent on to that datacenter too, which left no receipt here.
    if (request.stamp?.isRetry) return replyOf(failure('raft.stamp-refused'))
    const routed = { ...request, headers: this.#headersFor(request), stamp: undefined }
    const attempts = new Attempts(routed, this.#stampsFor(datacenter))
    const routing = { datacenter, request: routed, attempts }
    const reply =
      detourHeader in request.headers
        ? await this.#sendDirectly(clusters, routing)
        : await this.#sendByAnyPath(clusters, routing, { ...request, stamp: undefined })
    return reply ?? attempts.conclude(replyOf(failure('dc.unreachable')))
  }

  /** Undefined if there is no path. A neighbour gets the `original`, and routes it like one of its own. */
  async #sendByAnyPath(
    clusters: readonly Cluster[],
    routing: Routing,
    original: ClassifiedRequest,
  ): Promise<ApiReply | undefined> {
    const { detours } = this.#parts
    const { datacenter } = routing
    const known = detours.via(datacenter)
    const detoured = known && (await this.#sendThrough(known, original, routing))
    if (detoured) return detoured
    // Searching meanwhile keeps the error from taking twice as long if the whole datacenter is down.
    const search = this.isUnreachable(datacenter) ? detours.find(datacenter) : undefined
    routing.onDoubt = () => void detours.ask(datacenter)
    const reply = await this.#sendDirectly(clusters, routing)
    if (reply) return reply
    const finding = search ?? detours.find(datacenter)
    const neighbour = mayChangePath(routing) ? await finding : undefined
    return neighbour && this.#sendThrough(neighbour, original, routing)
  }

  /** Undefined if the neighbour is of no help, and the request may take another path. */
  async #sendThrough(
    neighbour: ServerMember,
    original: ClassifiedRequest,
    routing: Routing,
  ): Promise<ApiReply | undefined> {
    const { link, detours } = this.#parts
    const { datacenter } = routing
    const request = { ...original, headers: { ...original.headers, [detourHeader]: datacenter } }
    let reply: ApiReply
    try {
      reply = await link.request(neighbour.address, this.#withRemainingWait(request, routing))
      if (codeOf(reply) !== 'dc.unreachable') return reply
      routing.isUnanswered = true
    } catch (error) {
      reply = replyOf(error)
      if (!(error instanceof LinkLost)) return reply
      if (!error.unsent) routing.isUnanswered = true
    }
    detours.forget(datacenter, neighbour)
    return mayChangePath(routing) ? undefined : reply
  }

  /** Undefined if this server reaches none there. */
  async #sendDirectly(clusters: readonly Cluster[], routing: Routing): Promise<ApiReply | undefined> {
    const { datacenters } = this.#parts
    const { datacenter, request, attempts } = routing
    for (const { id, servers } of clusters) {
      const reply = await this.#ask(servers, routing)
      if (!reply) continue
      if (reply.commit) this.#commits.set(datacenter, reply.commit)
      const isAnswer = !hadNoEffect(reply) && !request.cancellation.cancelled
      if (isAnswer) datacenters.noteAnswer(datacenter, id, (clusters[0] as Cluster).id)
      return attempts.conclude(reply)
    }
    return undefined
  }

  #stampsFor(datacenter: string): Stamps {
    return this.#stamps.getOrInsertComputed(datacenter, () => new Stamps(() => this.#commits.get(datacenter)))
  }

  /**
   * A server accepts requests before its gossip starts, and a single server has caught up by then. Agents
   * reconnect at once, and would be told that their other datacenters do not exist.
   */
  async #untilOpen({ cancellation }: ClassifiedRequest): Promise<void> {
    const { datacenters, clock } = this.#parts
    const deadlineMs = clock.nowMs() + openingMsMax
    while (datacenters.isOpening && !cancellation.cancelled && clock.nowMs() < deadlineMs)
      await pause(clock, openingPollMs, cancellation)
  }

  /** True if none of its servers responded recently. Callers with a choice should try other datacenters first. */
  isUnreachable(datacenter: string): boolean {
    const { datacenters, reachability, detours } = this.#parts
    if (detours.via(datacenter)) return false
    const [first] = datacenters.clusters(datacenter) ?? []
    return first?.servers.every(({ address }) => reachability.lost.has(address)) ?? true
  }

  /** As in Consul, a local token counts as anonymous in another datacenter. */
  #headersFor({ headers, route }: ClassifiedRequest): ClassifiedRequest['headers'] {
    // The sender expected the cluster of this datacenter.
    const { [clusterHeader]: _, [detourHeader]: __, 'x-consul-token': secret, ...others } = headers
    const isSent = secret !== undefined && (route.isAboutToken || !this.#parts.isLocalToken(secret))
    // An anonymous caller is not told of hidden keys, but this one expects to be. It would take them for
    // absent, and a sync would prune them from its target.
    const reportsOmissions = secret !== undefined && !isSent && route.consumes?.kind === 'key'
    return {
      ...others,
      ...(isSent && { 'x-consul-token': secret }),
      ...(reportsOmissions && { [omissionsHeader]: '1' }),
      [routedHeader]: '1',
    }
  }

  /** Undefined if none of these servers can be reached. */
  async #ask(servers: readonly ServerMember[], routing: Routing): Promise<ApiReply | undefined> {
    const { clock, reachability, defaultWaitMs } = this.#parts
    const { datacenter, request, attempts } = routing
    let left = [...servers]
    let isLost = false
    let better: ServerMember | undefined
    while (left.length > 0) {
      const trusted = isLost ? undefined : left.find(({ address }) => !reachability.lost.has(address))
      // Checking first costs a round trip, but avoids waiting for a dead server, and writes that it may have
      // received.
      const server = better ?? trusted ?? (await reachability.firstOf(left, datacenter))
      if (!server) return undefined
      left = left.filter((other) => other !== server)
      better = undefined
      const others = servers.filter((other) => other !== server)
      const askedAtMs = clock.nowMs()
      const canBlock = hasRemainingWait(
        request,
        askedAtMs - (routing.firstSentAtMs ?? askedAtMs),
        defaultWaitMs,
      )
      // A blocking query can outlast several incidents, so the servers that it left long ago count again.
      const candidates = (): ServerMember[] =>
        canBlock && clock.nowMs() - askedAtMs >= longHoldMs ? others : left
      const suspicion: Suspicion = (leave) => {
        const onBetter = (other: ServerMember): void => {
          reachability.lost.add(server.address)
          if (!candidates().includes(other)) return
          better = other
          leave()
        }
        return reachability.watch(server, candidates, datacenter, onBetter, () => routing.onDoubt?.())
      }
      try {
        const cluster = server.expect === 1 && servers.length > 1 ? server.cluster : undefined
        const reply = await attempts.send(
          (each) => this.#sendTo(server, forCluster(each, cluster), routing),
          suspicion,
        )
        if (!reply) {
          routing.isUnanswered = true
          continue
        }
        // A caller that gives up early reveals nothing about the server, and may do so every time.
        if (request.cancellation.cancelled) reachability.look(server, datacenter)
        // Maybe only this server is cut off from its leader. The next request should not wait for it too.
        else if (hadNoEffect(reply) || isLagging(reply)) reachability.lost.add(server.address)
        else reachability.lost.delete(server.address)
        return reply
      } catch (error) {
        if (!(error instanceof LinkLost)) return replyOf(error)
        reachability.lost.add(server.address)
        if (!error.unsent) routing.isUnanswered = true
        if (!attempts.survives(error)) return replyOf(error)
        // The agent that the file came from may be able to send it again.
        if (request.stream?.isSpent) return replyOf(failure('raft.not-leader'))
        isLost = true
      } finally {
        left = candidates()
      }
    }
    return undefined
  }

  #sendTo({ address }: ServerMember, attempt: ClassifiedRequest, routing: Routing): Promise<ApiReply> {
    return this.#parts.link.request(address, this.#withRemainingWait(attempt, routing), routing.datacenter)
  }

  #withRemainingWait(attempt: ClassifiedRequest, routing: Routing): ClassifiedRequest {
    const { clock, defaultWaitMs } = this.#parts
    const nowMs = clock.nowMs()
    const elapsedMs = nowMs - (routing.firstSentAtMs ??= nowMs)
    return elapsedMs === 0 ? attempt : withRemainingWait(attempt, elapsedMs, defaultWaitMs)
  }
}

/** Each path stamps a write anew, so one that may have arrived could run twice. */
function mayChangePath({ request, isUnanswered }: Routing): boolean {
  const mayHaveEffect = request.route.isWrite && isUnanswered
  return !mayHaveEffect && !request.stream?.isSpent && !request.cancellation.cancelled
}
