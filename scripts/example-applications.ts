/** Applications that use one agent and never retry. The failover example, its benchmark and tests count what they see. */
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ApiClient } from '../src/api/client/client.ts'

export interface Observations {
  readonly calls: number
  /** The error of each failed call. */
  readonly failures: readonly string[]
  /** Writes that ran twice. */
  readonly duplicates: number
  /** Acknowledged writes that the cluster does not have. */
  readonly lost: number
  /** Sessions whose ID no caller received. */
  readonly orphans: number
  readonly longestWaitMs: number
}

interface Session {
  readonly ID: string
  readonly Name: string
}

/** Longer than Consul holds a call while its leader is silent. */
const callTimeoutMs = 40_000
const progressWithinMs = 120_000
const restAfterFailureMs = 50

export class Applications {
  /** After each successful call. */
  restMs = 2
  readonly #api: ApiClient
  /** Of the names of keys and sessions, which sets them apart from those of earlier runs. */
  readonly #prefix = `applications/${randomUUID()}/`
  readonly #keys: string[] = []
  readonly #sessionIds = new Set<string>()
  readonly #failures: string[] = []
  /** For each application, how often its work has succeeded. */
  readonly #successes: number[]
  readonly #running: readonly Promise<void>[]
  #names = 0
  #calls = 0
  #refusedKeys = 0
  #longestWaitMs = 0
  #isStopped = false

  /** Starts them. One in five creates sessions; the others create keys and read them back. */
  constructor(api: ApiClient, count = 20) {
    this.#api = api
    this.#successes = Array.from({ length: count }, () => 0)
    this.#running = this.#successes.map((_, at) => this.#run(at))
  }

  /** Causes the fault once all applications work, and stops them once all work again. */
  async observe(fault: () => unknown, successes = 5): Promise<Observations> {
    try {
      await this.#progress(successes)
      await fault()
      await this.#progress(successes)
    } finally {
      this.#isStopped = true
      await Promise.all(this.#running)
    }
    return this.#compareWithCluster()
  }

  async #progress(successes: number): Promise<void> {
    const before = [...this.#successes]
    const deadlineMs = performance.now() + progressWithinMs
    while (this.#successes.some((count, at) => count < (before[at] ?? 0) + successes)) {
      if (performance.now() > deadlineMs)
        throw new Error(`the applications make no progress; last error: ${this.#failures.at(-1) ?? 'none'}`)
      await sleep(10)
    }
  }

  async #run(at: number): Promise<void> {
    for (let successes = 0; !this.#isStopped; this.#successes[at] = successes) {
      const name = `${this.#prefix}${this.#names++}`
      if (await (at % 5 === 0 ? this.#createSession(name) : this.#createKey(name))) successes++
    }
  }

  async #createKey(key: string): Promise<boolean> {
    const reply = await this.#call('PUT', `/v1/kv/${key}?cas=0`, 'x')
    if (reply === undefined) return false
    // Nobody else writes this key, so only an earlier run of the same write can have created it.
    if (reply.trim() === 'false') this.#refusedKeys++
    this.#keys.push(key)
    return (await this.#call('GET', `/v1/kv/${key}`)) !== undefined
  }

  async #createSession(Name: string): Promise<boolean> {
    // Without checks, it outlives a false alarm about its node.
    const reply = await this.#call('PUT', '/v1/session/create', JSON.stringify({ Name, NodeChecks: [] }))
    if (reply !== undefined) this.#sessionIds.add((JSON.parse(reply) as Session).ID)
    return reply !== undefined
  }

  /** Undefined if the call fails. */
  async #call(method: string, target: string, body?: string): Promise<string | undefined> {
    const beganMs = performance.now()
    const reply = await this.#send(method, target, body).catch(
      (error: Error) => void this.#failures.push(error.message),
    )
    this.#calls++
    this.#longestWaitMs = Math.max(this.#longestWaitMs, performance.now() - beganMs)
    await sleep(reply === undefined ? restAfterFailureMs : this.restMs)
    return reply
  }

  async #send(method: string, target: string, body?: string): Promise<string> {
    const [path = '', query = ''] = target.split('?')
    const signal = AbortSignal.timeout(callTimeoutMs)
    const reply = await this.#api.request(method, path, { query, signal, ...(body && { body }) })
    if (reply.status !== 200) throw new Error(`${method}: ${reply.status} ${reply.body.toString().trim()}`)
    return reply.body.toString()
  }

  /** This is no call of an application, so it may be repeated. */
  async #list<Item>(target: string, attempts = 5): Promise<readonly Item[]> {
    try {
      return JSON.parse(await this.#send('GET', target)) as Item[]
    } catch (error) {
      if (attempts === 1) throw error
      await sleep(restAfterFailureMs)
      return this.#list(target, attempts - 1)
    }
  }

  async #compareWithCluster(): Promise<Observations> {
    const keys = await this.#list<string>(`/v1/kv/${this.#prefix}?keys&consistent`)
    const all = await this.#list<Session>('/v1/session/list?consistent')
    const sessions = all.filter(({ Name }) => Name.startsWith(this.#prefix))
    const stored = new Set([...keys, ...sessions.map(({ ID }) => ID)])
    return {
      calls: this.#calls,
      failures: this.#failures,
      duplicates: this.#refusedKeys + sessions.length - new Set(sessions.map(({ Name }) => Name)).size,
      lost: [...this.#keys, ...this.#sessionIds].filter((each) => !stored.has(each)).length,
      orphans: sessions.filter(({ ID }) => !this.#sessionIds.has(ID)).length,
      longestWaitMs: Math.round(this.#longestWaitMs),
    }
  }
}
