/** Gives each lookup a thread: in this process, or in resolver processes while those are busy. See DESIGN.md. */
import type { ResolverProcess } from './resolver-process.ts'
import type { LookupQuestion } from './serve-lookups.ts'

interface Resolvers {
  /** Looks up in this process, at most `capacity` names at a time. */
  readonly ask: ResolverProcess['ask']
  readonly capacity: number
  readonly start: (capacity: number) => Promise<ResolverProcess>
  readonly onFailure: (error: unknown) => void
}

interface Job extends PromiseWithResolvers<readonly string[]> {
  readonly question: LookupQuestion
  readonly queuedAtMs: number
}

interface Pool extends Pick<Resolvers, 'ask' | 'capacity'> {
  readonly running: Set<Job>
  readonly idle?: NodeJS.Timeout
}

/** All threads start at once, so the first process is small. The last two have libuv's maximum. */
const capacities = [64, 256, 512, 512]
/** A burst of fast lookups needs no process. */
const queuedMsMax = 200
const idleMs = 60_000
const restartMs = 5_000
/** A start that fails briefly takes all threads that the system allows us. */
const retryMs = 60_000
const namesMax = 16_384

export class LookupQueue {
  readonly #start: Resolvers['start']
  readonly #onFailure: Resolvers['onFailure']
  readonly #pools: Set<Pool>
  readonly #jobs = new Map<string, Job>()
  #queued = new Set<Job>()
  #isGrowing = false
  #retryAtMs = -Infinity

  constructor({ ask, capacity, start, onFailure }: Resolvers) {
    this.#onFailure = onFailure
    this.#start = start
    this.#pools = new Set([{ ask, capacity, running: new Set() }])
  }

  /** Concurrent lookups of a name share one call. */
  async find(question: LookupQuestion): Promise<readonly string[]> {
    const { name } = question
    const shared = this.#jobs.get(name)
    if (shared) return shared.promise
    if (this.#jobs.size >= namesMax)
      throw new Error(`lookup ${name}: ${namesMax} other lookups are in flight`)
    const job = { ...Promise.withResolvers<readonly string[]>(), question, queuedAtMs: performance.now() }
    this.#jobs.set(name, job)
    this.#queued.add(job)
    this.#dispatch()
    return job.promise
  }

  /** Prefers the oldest pool, so that the others become idle. */
  #dispatch(): void {
    for (const job of this.#queued) {
      const pool = this.#pools.values().find(({ running, capacity }) => running.size < capacity)
      if (!pool) return this.#growFor(job)
      this.#queued.delete(job)
      pool.running.add(job)
      const release = (): void => {
        // The last answer of a process may arrive after its exit.
        if (!pool.running.delete(job)) return
        this.#jobs.delete(job.question.name)
        pool.idle?.refresh()
        this.#dispatch()
      }
      pool.ask(job.question).finally(release).then(job.resolve, job.reject)
    }
  }

  #growFor(oldest: Job): void {
    const capacity = capacities[this.#pools.size - 1]
    if (this.#isGrowing || capacity === undefined) return
    this.#isGrowing = true
    const grow = async (): Promise<void> => {
      try {
        if (this.#queued.has(oldest)) this.#add(await this.#start(capacity), capacity)
      } catch (error) {
        this.#onFailure(error)
        this.#retryAtMs = performance.now() + retryMs
      }
      this.#isGrowing = false
      this.#dispatch()
    }
    const dueAtMs = Math.max(oldest.queuedAtMs + queuedMsMax, this.#retryAtMs)
    setTimeout(() => void grow(), Math.max(0, dueAtMs - performance.now())).unref()
  }

  #add(resolver: ResolverProcess, capacity: number): void {
    const running = new Set<Job>()
    const idle = setTimeout(() => {
      if (running.size === 0 && this.#pools.delete(pool)) resolver.stop()
    }, idleMs).unref()
    const pool: Pool = { ask: (question) => resolver.ask(question), capacity, running, idle }
    this.#pools.add(pool)
    void resolver.exited.then(() => this.#requeue(pool))
  }

  #requeue(lost: Pool): void {
    clearTimeout(lost.idle)
    if (!this.#pools.delete(lost)) return
    this.#onFailure(new Error('the resolver process exited'))
    this.#retryAtMs = performance.now() + restartMs
    this.#queued = new Set([...lost.running, ...this.#queued])
    lost.running.clear()
    this.#dispatch()
  }
}
