/** A client agent and its application, which follows one service with a blocking query, and looks up another in DNS each second. */
import { Resolver } from 'node:dns/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../../test/support/eventually.ts'
import type { BenchAgent, BenchCluster } from '../clusters.ts'
import { serviceOf } from './secured-product.ts'

const lookupEveryMs = 1_000
const retryMs = 250
/** What a working host does each second, in addition. */
const [lookupsPerSecond, readsPerSecond] = [10, 2]

export class RealHost {
  readonly number: number
  /** The service of its blocking query. */
  readonly followed: string
  /** How many healthy instances that query has last returned, and when their number changed. */
  seen: { readonly healthy: number; readonly atMs: number } | undefined
  /** Whether the last DNS lookup has returned an address. */
  resolves = false
  readonly #cluster: BenchCluster
  readonly #agent: BenchAgent
  #life: AbortController | undefined
  #startedAtMs = 0
  #earlierMs = 0

  constructor(cluster: BenchCluster, number: number) {
    this.number = number
    this.followed = serviceOf(number + 3)
    this.#cluster = cluster
    this.#agent = cluster.agents[3 + number] as BenchAgent
  }

  get isRunning(): boolean {
    return this.#life !== undefined
  }

  /** How long it has run, in all its lives. */
  get runningMs(): number {
    return this.#earlierMs + (this.#life ? performance.now() - this.#startedAtMs : 0)
  }

  /** Resolves when the application has its first answer. */
  async start(): Promise<void> {
    const { signal } = (this.#life = new AbortController())
    this.#startedAtMs = performance.now()
    this.seen = undefined
    this.#cluster.startAgent(this.#agent)
    void this.#follow(signal)
    void this.#lookUp(signal)
    await eventually(
      `host ${this.number} answers; see ${this.#agent.process?.spawnargs.join(' ')}`,
      () => this.seen,
    )
  }

  kill(): Promise<void> {
    this.#earlierMs = this.runningMs
    this.#life?.abort()
    this.#life = undefined
    return this.#cluster.kill(this.#agent)
  }

  async setHealth(service: string, status: 'pass' | 'fail'): Promise<void> {
    const path = `/v1/agent/check/${status}/service:${service}`
    const reply = await this.#agent.api.request('PUT', path)
    if (reply.status !== 200) throw new Error(`${path} answered ${reply.status}: ${reply.body.toString()}`)
  }

  /** Looks up these services, and reads their health with the default consistency. Rejects if one has no instance. */
  async work(services: readonly string[], forMs: number): Promise<void> {
    const resolver = this.#resolver()
    const lookUp = (service: string) => resolver.resolve4(`${service}.service.consul`)
    const read = async (service: string): Promise<void> => {
      const path = `/v1/health/service/${service}`
      const { status, body } = await this.#agent.api.request('GET', path, { query: 'passing' })
      if (status !== 200 || !body.includes('"Service"'))
        throw new Error(`${path} answered ${status}: ${body.toString()}`)
    }
    const endMs = performance.now() + forMs
    // Random gaps, so that hosts are not in step. A late answer does not lower the rate.
    const repeat = async (perSecond: number, ask: (service: string) => Promise<unknown>): Promise<void> => {
      const gapMs = (): number => (-Math.log(1 - Math.random()) * 1_000) / perSecond
      for (let [count, dueMs] = [0, performance.now() + gapMs()]; dueMs < endMs; dueMs += gapMs()) {
        await sleep(Math.max(0, dueMs - performance.now()))
        await ask(services[count++ % services.length] as string)
      }
    }
    await Promise.all([repeat(lookupsPerSecond, lookUp), repeat(readsPerSecond, read), sleep(forMs)])
  }

  #resolver(): Resolver {
    const resolver = new Resolver({ timeout: 2_000, tries: 1 })
    resolver.setServers([`${this.#agent.host}:8600`])
    return resolver
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const path = `/v1/health/service/${this.followed}`
    for (let index = 0; !signal.aborted;) {
      const query = `passing&cached&index=${index}`
      const reply = await this.#agent.api.request('GET', path, { query, signal }).catch(() => undefined)
      if (reply?.status !== 200) {
        await sleep(retryMs)
        continue
      }
      const next = Number(reply.headers['x-consul-index'])
      index = next < index ? 0 : Math.max(1, next)
      const { length: healthy } = JSON.parse(reply.body.toString()) as unknown[]
      if (healthy !== this.seen?.healthy) this.seen = { healthy, atMs: performance.now() }
    }
  }

  async #lookUp(signal: AbortSignal): Promise<void> {
    const resolver = this.#resolver()
    const name = `${serviceOf(this.number + 4)}.service.consul`
    while (!signal.aborted) {
      this.resolves = (await resolver.resolve4(name).catch(() => [])).length > 0
      await sleep(lookupEveryMs)
    }
  }
}
