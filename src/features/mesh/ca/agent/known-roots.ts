/** The agent's copy of the roots. It follows the servers from the first request on, and answers without them. */
import { Cancellation } from '../../../../base/cancellation.ts'
import { Listeners } from '../../../../base/listeners.ts'
import { createFollow, decodeJson, exponentialBackoff } from '../../../../follow/follow.ts'
import { apiRequest, type ApiHandler, type ApiReply } from '../../../../ports/request.ts'
import type { Tools } from '../../../../ports/tools.ts'
import { roots, type Roots } from '../records.ts'
import { agentRootsPath } from '../routes.ts'

export interface RootsCopy {
  readonly index: number
  readonly roots: Roots
  readonly reply: ApiReply
}

/** Short, because a proxy with old roots refuses the leaves of a root that was not cross-signed. */
const retryDelayMs = exponentialBackoff({ min: 250, max: 5_000 })

export class KnownRoots {
  readonly changes = new Listeners()
  readonly #ask: ApiHandler
  readonly #tools: Pick<Tools, 'clock' | 'random' | 'log'>
  readonly #running = new Cancellation()
  #copy: RootsCopy | undefined
  #fetching: Promise<ApiReply> | undefined

  constructor(ask: ApiHandler, tools: Pick<Tools, 'clock' | 'random' | 'log'>) {
    this.#ask = ask
    this.#tools = tools
  }

  get copy(): RootsCopy | undefined {
    return this.#copy
  }

  /** Asks the servers now. Resolves with their reply, which may be an error. */
  fetch(): Promise<ApiReply> {
    return (this.#fetching ??= this.#fetch().finally(() => (this.#fetching = undefined)))
  }

  stop(): void {
    this.#running.cancel()
  }

  async #fetch(): Promise<ApiReply> {
    const reply = await this.#ask(apiRequest('GET', agentRootsPath))
    if (reply.status !== 200) return reply
    const [before, copy] = [this.#copy, copyOf(reply)]
    if (!before || copy.index > before.index) this.#take(copy)
    if (!before) void this.#follow()
    return reply
  }

  async #follow(): Promise<void> {
    const { clock, random, log } = this.#tools
    const onFailure = (error: Error): void =>
      log.debug('could not follow the roots of the service mesh', { error: error.message })
    const request = {
      // Any server may say that there are newer roots.
      target: () => `${agentRootsPath}?stale`,
      knownIndex: () => this.#copy?.index ?? 0,
      retry: { delayMs: retryDelayMs, onFailure },
      cancellation: this.#running,
    }
    for await (const copy of createFollow({ handler: this.#ask, clock, random })(request, copyOf)) {
      if (copy.index >= request.knownIndex()) this.#take(copy)
      else await this.#takeIfCurrent()
    }
  }

  /** A lower index comes from a server that is behind, or from a cluster that was rebuilt. The leader knows which. */
  async #takeIfCurrent(): Promise<void> {
    const before = this.#copy
    const reply = await this.#ask(apiRequest('GET', agentRootsPath))
    if (reply.status === 200 && this.#copy === before) this.#take(copyOf(reply))
  }

  #take(copy: RootsCopy): void {
    if (copy.index === this.#copy?.index && copy.reply.body.equals(this.#copy.reply.body)) return
    this.#copy = copy
    this.changes.notify()
  }
}

function copyOf(reply: ApiReply): RootsCopy {
  return {
    index: Number(reply.headers['X-Consul-Index']) || 1,
    roots: roots.fromJson(decodeJson(reply)),
    reply,
  }
}
