/** The layers of a client agent and a server, around a model of the server with one piece of data. */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { shareReads } from '../../../../src/agent/client/sharing/share-reads.ts'
import { omitUnchanged } from '../../../../src/agent/client/sharing/unchanged.ts'
import type { Cancellation } from '../../../../src/base/cancellation.ts'
import { parseDurationMs } from '../../../../src/base/duration.ts'
import { silentMetrics } from '../../../../src/domain/metrics.ts'
import { seededRandom } from '../../../../src/base/random.ts'
import { apiRequest, type ApiReply, type ApiRequest } from '../../../../src/ports/request.ts'
import type { ClassifiedHandler } from '../../../../src/ports/route.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { classify } from '../../../support/routes.ts'

export const waits = { defaultWaitMs: 20_000, waitMsMax: 40_000 }
const noBody = Buffer.alloc(0)

export interface Program {
  readonly token: string
  readonly arrivedAtMs: number
  /** The number of questions that were sent before it arrived. */
  readonly sentBefore: number
  readonly cancellation: Cancellation
  reply?: ApiReply
  answeredAtMs?: number
}

export class World {
  readonly clock = new ManualClock()
  /** All that the client agent has sent. A reply names the place of its question in the header `Question`. */
  readonly questions: ApiRequest[] = []
  /** The bodies that the server has sent. */
  readonly bodies: Buffer[] = []
  readonly revoked = new Set<string>()
  index = 1
  /** A restore changes it without the index. */
  version = 1
  bodyBytes = 2_000
  /** For each direction. */
  delayMs = (): number => 0
  /** The server streams its bodies, as it does with long ones. */
  streams: 'no' | 'yes' | 'broken once' = 'no'
  readonly #waiting = new Set<(status?: number) => void>()
  readonly #handle: ClassifiedHandler

  constructor(seed = 1) {
    const tools = { clock: this.clock, random: seededRandom(seed), metrics: silentMetrics }
    this.#handle = shareReads(this.#forward, tools, waits)
  }

  get waiting(): number {
    return this.#waiting.size
  }

  ask(target: string, token = 'a', more: Partial<ApiRequest> = {}): Program {
    const request = {
      ...apiRequest('GET', target),
      headers: { 'x-consul-token': token },
      caller: {},
      ...more,
    }
    const { cancellation } = request
    const sentBefore = this.questions.length
    const program: Program = { token, cancellation, sentBefore, arrivedAtMs: this.clock.nowMs() }
    void this.#handle(classify(request)).then((reply) =>
      Object.assign(program, { reply, answeredAtMs: this.clock.nowMs() }),
    )
    return program
  }

  write(): void {
    this.index++
    this.restore()
  }

  restore(): void {
    this.version++
    for (const wake of this.#waiting) wake()
  }

  loseLeader(): void {
    for (const wake of this.#waiting) wake(500)
  }

  /** Each token sees other data. All versions have the same length. */
  bodyFor(token: string, version = this.version): Buffer {
    return Buffer.from(`${token} ${version}`.padEnd(this.bodyBytes))
  }

  /** Lets time pass in steps, and everything happen that needs no time. */
  async pass(ms = 0, stepMs = 10): Promise<void> {
    for (let leftMs = ms; leftMs >= 0; leftMs -= stepMs) {
      for (let turn = 0; turn < 3; turn++) await nextTurn()
      if (leftMs > 0) this.clock.advance(stepMs)
    }
  }

  readonly #forward: ClassifiedHandler = async (request) => {
    const place = this.questions.push(request) - 1
    await this.#travel()
    const reply = await omitUnchanged(this.#serve)(request)
    await this.#travel()
    if (request.cancellation.cancelled) return { status: 499, headers: {}, body: noBody }
    const headers = { ...reply.headers, Question: String(place) }
    if (reply.body.length > 0) this.bodies.push(reply.body)
    if (this.streams === 'no' || reply.body.length === 0) return { ...reply, headers }
    const stream = pieces(reply.body, this.streams === 'broken once')
    if (this.streams === 'broken once') this.streams = 'no'
    return {
      ...reply,
      headers: { ...headers, 'Content-Length': `${reply.body.length}` },
      body: noBody,
      stream,
    }
  }

  async #travel(): Promise<void> {
    const delayMs = this.delayMs()
    if (delayMs > 0) await new Promise<void>((resolve) => this.clock.after(delayMs, resolve))
  }

  readonly #serve: ClassifiedHandler = async ({ query, headers, cancellation }) => {
    const token = headers['x-consul-token'] ?? ''
    const parameters = new URLSearchParams(query)
    const waitMs = Math.min(
      parseDurationMs(parameters.get('wait') ?? '') || waits.defaultWaitMs,
      waits.waitMsMax,
    )
    const mustWait = !this.revoked.has(token) && Number(parameters.get('index')) >= this.index
    const failed = mustWait && !cancellation.cancelled && (await this.#wait(waitMs, cancellation))
    if (failed || this.revoked.has(token)) return { status: failed || 403, headers: {}, body: noBody }
    const head = { 'X-Consul-Index': String(this.index), Version: String(this.version) }
    return { status: 200, headers: head, body: this.bodyFor(token) }
  }

  #wait(waitMs: number, cancellation: Cancellation): Promise<number | undefined> {
    return new Promise((resolve) => {
      const wake = (status?: number): void => {
        this.#waiting.delete(wake)
        stop()
        resolve(status)
      }
      const stop = this.clock.after(waitMs, wake)
      this.#waiting.add(wake)
      cancellation.onCancel(wake)
    })
  }
}

async function* pieces(body: Buffer, breaks: boolean): AsyncGenerator<Buffer> {
  yield body.subarray(0, 10)
  if (breaks) throw new Error('the server is lost')
  yield body.subarray(10)
}
