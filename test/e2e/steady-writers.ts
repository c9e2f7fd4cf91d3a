import { setTimeout as sleep } from 'node:timers/promises'
import type { AgentProcess } from '../support/agent-process.ts'

interface Write {
  readonly key: string
  readonly endedMs: number
}

const prefix = 'steady/'

/** Writers that never stop, each one key after the other, and that remember what was acknowledged. */
export class SteadyWriters {
  readonly #agent: AgentProcess
  #acknowledged: Write[] = []
  #count = 0
  #restoredMs = -Infinity
  #lastMs = performance.now()
  /** The longest time in which no write was acknowledged. */
  longestPauseMs = 0
  /** What the cluster did not take; the writer goes on with the next key. */
  readonly refusals: string[] = []
  /** After each acknowledged write. It leaves the processors to others while nothing endangers a write. */
  restMs = 0
  #isOver = false
  readonly #writerCount: number
  #writers: readonly Promise<void>[] = []

  constructor(agent: AgentProcess, writers = 4) {
    this.#agent = agent
    this.#writerCount = writers
    this.start()
  }

  /** Only needed after `stop`. */
  start(): void {
    this.#isOver = false
    this.#lastMs = performance.now()
    this.#writers = Array.from({ length: this.#writerCount }, () => this.#write())
  }

  get acknowledged(): number {
    return this.#acknowledged.length
  }

  async #write(): Promise<void> {
    while (!this.#isOver) {
      const key = `${prefix}${this.#count++}`
      const beganMs = performance.now()
      try {
        await this.#agent.put(`/v1/kv/${key}`, key)
      } catch (error) {
        this.refusals.push(String(error))
        continue
      }
      const endedMs = performance.now()
      this.longestPauseMs = Math.max(this.longestPauseMs, endedMs - this.#lastMs)
      this.#lastMs = endedMs
      // A write may be applied just before a restore, and its reply arrive just after that of the restore.
      if (beganMs > this.#restoredMs) this.#acknowledged.push({ key, endedMs })
      if (this.restMs > 0) await sleep(this.restMs)
    }
  }

  /** Takes the cluster back to an earlier state: what was written since `sinceMs` may be gone, and nothing else. */
  async during<T>(sinceMs: number, restore: () => Promise<T>): Promise<T> {
    const restored = await restore()
    this.#restoredMs = performance.now()
    this.#acknowledged = this.#acknowledged.filter(({ endedMs }) => endedMs < sinceMs)
    return restored
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#writers)
  }

  /** Acknowledged keys that a server does not have. */
  async lost(server: AgentProcess): Promise<string[]> {
    const there = new Set(await server.get<string[]>(`/v1/kv/${prefix}?keys`))
    return this.#acknowledged.map(({ key }) => key).filter((key) => !there.has(key))
  }
}
