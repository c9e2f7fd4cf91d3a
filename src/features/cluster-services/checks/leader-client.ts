/** A probing server's requests to the leader: its presence and its results. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { pause } from '../../../base/pause.ts'
import type { Stop } from '../../../base/stop.ts'
import type { RegistryReader } from '../../../ports/registry.ts'
import { apiRequest, type ApiHandler } from '../../../ports/request.ts'
import { decodeTrusted } from '../../../records/decode.ts'
import { presencePath, resultsPath } from '../routes.ts'
import type { Contact } from './contact.ts'
import {
  readRoster,
  secretHeader,
  type FinishedRun,
  type Presence,
  type Result,
  type Roster,
} from './messages.ts'

interface LineParts {
  readonly registry: Pick<RegistryReader, 'state' | 'isCaughtUp' | 'contact'>
  readonly ask: ApiHandler
  readonly contact: Contact
  readonly nodeName: string
  readonly clock: Clock
  /** False while the cluster has nothing to probe. */
  readonly isNeeded: () => boolean
  readonly isFailing: () => boolean
  readonly onRoster: (roster: Roster) => void
  /** The leader may not have received the results of these checks. */
  readonly onLost: (keys: readonly string[]) => void
}

const presenceEveryMs = 250
const presenceTimeoutMs = 2_000
const reportTimeoutMs = 10_000
/** A server whose state is older than this does not know what to probe, and leaves its share to the other servers. */
const stateAgeMsMax = 5_000
/** The limit for one report. Outputs count according to their length. */
const resultsMax = 256
const outputLengthMax = 262_144

export class LeaderClient {
  readonly #parts: LineParts
  readonly #stopping = new Cancellation()
  /** Keyed by check, so that only the newest result of each check is queued. */
  readonly #results = new Map<string, Result>()
  #runs: FinishedRun[] = []
  #isSending = false

  constructor(parts: LineParts) {
    this.#parts = parts
  }

  start(): Stop {
    void this.#keepPresent()
    return () => this.#stopping.cancel()
  }

  /** An undefined result withdraws the queued one. */
  report(key: string, result: Result | undefined): void {
    if (!result) return void this.#results.delete(key)
    this.#results.set(key, result)
    void this.#send()
  }

  reportRun(run: FinishedRun): void {
    this.#runs.push(run)
    void this.#send()
  }

  async #keepPresent(): Promise<void> {
    const { registry, contact, nodeName, clock, isNeeded, isFailing, onRoster } = this.#parts
    while (!this.#stopping.cancelled) {
      const askedMs = clock.nowMs()
      const isCurrent = registry.isCaughtUp() && registry.contact().lastContactMs <= stateAgeMsMax
      const presence: Presence = { Server: nodeName, IsFailing: isFailing() }
      const body = isCurrent && isNeeded() && (await this.#put(presencePath, presence, presenceTimeoutMs))
      if (body && !this.#stopping.cancelled) {
        contact.noteAnswer(askedMs)
        onRoster(decodeTrusted(body, readRoster, "the leader's response is invalid"))
      }
      await pause(clock, Math.max(0, askedMs + presenceEveryMs - clock.nowMs()), this.#stopping)
    }
  }

  async #send(): Promise<void> {
    if (this.#isSending) return
    this.#isSending = true
    // Yield first, so that results confirmed by the same leader contact are sent in one batch.
    await new Promise<void>((resolve) => this.#parts.clock.soon(resolve))
    while (this.#results.size + this.#runs.length > 0 && !this.#stopping.cancelled) {
      const batch = this.#takeResults()
      // Whoever requested a run reads the catalog next, so all results must be sent before the runs.
      const runs = this.#results.size === 0 ? this.#runs.splice(0) : []
      const answer = await this.#put(
        resultsPath,
        { Server: this.#parts.nodeName, Results: [...batch.values()], Runs: runs },
        reportTimeoutMs,
      )
      if (!answer) this.#parts.onLost([...batch.keys()])
    }
    this.#isSending = false
  }

  #takeResults(): ReadonlyMap<string, Result> {
    const batch = new Map<string, Result>()
    let length = 0
    for (const [key, result] of this.#results) {
      if (batch.size >= resultsMax || length >= outputLengthMax) break
      this.#results.delete(key)
      batch.set(key, result)
      length += result.Output.length
    }
    return batch
  }

  /** Resolves with the body of the response, or with undefined after any failure. */
  async #put(path: string, body: object, timeoutMs: number): Promise<Buffer | undefined> {
    const { registry, ask, clock } = this.#parts
    const secret = registry.state.metadata('server-secret')
    if (secret === undefined) return undefined
    const request = { ...apiRequest('PUT', path, body), headers: { [secretHeader]: secret } }
    const forget = this.#stopping.onCancel(() => request.cancellation.cancel())
    const reply = await Promise.race([ask(request), pause(clock, timeoutMs, request.cancellation)])
    forget()
    request.cancellation.cancel()
    return reply?.status === 200 ? reply.body : undefined
  }
}
