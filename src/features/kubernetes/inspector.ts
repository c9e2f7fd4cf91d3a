/** Fetches individual pods, because a slice does not show why a pod is not ready or has left. */
import type { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import type { Ending } from '../../domain/ending.ts'
import { isRefusal, type ApiServer } from './api-server.ts'
import type { Pod } from './difference.ts'
import { endingOf, stopped, notReadyReasonOf, type RawPod } from './pods.ts'

interface Departure {
  readonly pod: Pod
  /** After this time, the pod counts as stopped unless more is known. */
  untilMs: number
  isAsked: boolean
  ending?: Ending
}

export interface InspectorParts {
  readonly server: ApiServer
  readonly clock: Clock
  readonly cancellation: Cancellation
  /** Called when there is new information. */
  readonly wake: () => void
}

/** The longest time for which a removal waits for the API server. */
const answerMs = 2_000
/** A pod that is still running may be moving from one slice to another. */
const moveMs = 500
const unreadyEveryMs = 10_000
const requestsMax = 8
/** Rate limit for requests about pods that are not ready, so that a large outage adds little load. */
const unreadyPerSecond = 10

export class Inspector {
  /** Why a pod is not ready, by its UID. */
  readonly notReadyReasons = new Map<string, string>()
  problem: string | undefined
  readonly #parts: InspectorParts
  #departures = new Map<string, Departure>()
  /** Pods that are not ready, in the order in which they are fetched. */
  readonly #unready = new Map<string, { readonly pod: Pod; readonly dueMs: number }>()
  #requests = 0
  #second = { startMs: 0, requests: 0 }

  constructor(parts: InspectorParts) {
    this.#parts = parts
  }

  /** Replaces the set of tracked pods. `failing` pods are those that were ready before. */
  follow(pods: Readonly<Record<'departed' | 'failing' | 'starting', readonly Pod[]>>): void {
    const nowMs = this.#parts.clock.nowMs()
    const fresh = (pod: Pod): Departure => ({ pod, untilMs: nowMs + answerMs, isAsked: false })
    this.#departures = new Map(
      pods.departed.map((pod) => [idOf(pod), this.#departures.get(idOf(pod)) ?? fresh(pod)]),
    )
    const uids = new Set([...pods.failing, ...pods.starting].map(({ uid }) => uid))
    for (const uid of [...this.#unready.keys()].filter((each) => !uids.has(each))) {
      this.#unready.delete(uid)
      this.notReadyReasons.delete(uid)
    }
    const add = (pod: Pod, dueMs: number): unknown =>
      this.#unready.has(pod.uid) || this.#unready.set(pod.uid, { pod, dueMs })
    for (const pod of pods.failing) add(pod, nowMs)
    for (const pod of pods.starting) add(pod, nowMs + unreadyEveryMs)
    this.ask()
  }

  /** Returns how a `departed` pod ended, or undefined while that is still unknown. */
  endingOf(pod: Pod): Ending | undefined {
    const departure = this.#departures.get(idOf(pod))
    if (!departure) return stopped
    return departure.ending ?? (this.#parts.clock.nowMs() >= departure.untilMs ? stopped : undefined)
  }

  /** Starts the requests that are due. Call it at least every second. */
  ask(): void {
    const { clock, cancellation } = this.#parts
    const nowMs = clock.nowMs()
    if (cancellation.cancelled) return
    for (const departure of this.#departures.values()) {
      if (this.#requests < requestsMax && !departure.isAsked) void this.#askDeparted(departure)
    }
    if (nowMs - this.#second.startMs >= 1_000) this.#second = { startMs: nowMs, requests: 0 }
    for (const { pod } of [...this.#unready.values()].filter(({ dueMs }) => dueMs <= nowMs)) {
      if (this.#requests >= requestsMax / 2 || this.#second.requests >= unreadyPerSecond) return
      void this.#askUnready(pod)
    }
  }

  async #askDeparted(departure: Departure): Promise<void> {
    const { clock, wake } = this.#parts
    const { pod } = departure
    departure.isAsked = true
    const ending = endingOf(`${pod.namespace}/${pod.name}`, await this.#read(pod))
    if (ending) departure.ending = ending
    else departure.untilMs = Math.min(departure.untilMs, clock.nowMs() + moveMs)
    wake()
    this.ask()
  }

  async #askUnready(pod: Pod): Promise<void> {
    const { clock, wake } = this.#parts
    this.#second.requests += 1
    this.#unready.delete(pod.uid)
    this.#unready.set(pod.uid, { pod, dueMs: clock.nowMs() + unreadyEveryMs })
    const { problem } = this
    const found = await this.#read(pod)
    const notReadyReason = found && !found.metadata?.deletionTimestamp ? notReadyReasonOf(found) : undefined
    const isNew =
      notReadyReason !== undefined &&
      this.#unready.has(pod.uid) &&
      notReadyReason !== this.notReadyReasons.get(pod.uid)
    if (isNew) this.notReadyReasons.set(pod.uid, notReadyReason)
    if (isNew || problem !== this.problem) wake()
    this.ask()
  }

  /** Resolves with undefined if the pod is gone or unreadable. */
  async #read({ namespace, name, uid }: Pod): Promise<RawPod | undefined> {
    const { server, cancellation } = this.#parts
    const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(name)}`
    this.#requests += 1
    try {
      const pod = await server.ask<RawPod>(path, { timeoutMs: answerMs, cancellation })
      this.problem = undefined
      return uid === '' || pod.metadata?.uid === uid ? pod : undefined
    } catch (error) {
      if (isRefusal(error, 404)) this.problem = undefined
      if (isRefusal(error, 403))
        this.problem ??= `Pod ${namespace}/${name}: the agent is not allowed to read it, and so cannot tell a crash from a stop; add get on pods to its ClusterRole`
      return undefined
    } finally {
      this.#requests -= 1
    }
  }
}

const idOf = ({ namespace, name, uid }: Pod): string => uid || `${namespace}/${name}`
