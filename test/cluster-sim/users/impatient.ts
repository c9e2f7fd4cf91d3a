/** A program on each host that gives up on a write quickly, and writes the next value to its own key. */
import type { Host } from '../cluster/host.ts'
import { secrets } from '../cluster/tokens.ts'
import type { Run } from '../run.ts'

const token = secrets.programs
const attemptsMax = 8

interface Series {
  readonly key: string
  readonly host: Host
  readonly beganMs: number
  /** The value of the write that succeeded. All before it were abandoned, or have failed. */
  readonly last: number
}

export class ImpatientWriters {
  readonly #run: Run
  readonly #ended: Series[] = []
  #count = 0

  constructor(run: Run) {
    this.#run = run
  }

  /** Call it as a fault begins. */
  async write(host: Host): Promise<void> {
    const { world } = this.#run
    const [key, beganMs] = [`order/${++this.#count}`, world.nowMs]
    for (let value = 1, timeoutMs = 100; value <= attemptsMax; value++, timeoutMs *= 2) {
      const reply = await host.ask(`PUT /v1/kv/${key}`, { body: String(value), token, timeoutMs })
      // A new process knows nothing of the writes of the last one.
      if (host.startedMs >= beganMs) return
      if (reply.status !== 200) continue
      if (value > 1) this.#ended.push({ key, host, beganMs, last: value })
      return
    }
  }

  async judge(): Promise<void> {
    const { backups, cluster } = this.#run
    for (const { key, host, beganMs, last } of this.#ended) {
      if (beganMs <= backups.rewoundMs) continue
      const stored = await cluster.anyHost().get<number>(`/v1/kv/${key}?raw&dc=${host.datacenter}`)
      if (stored !== undefined && stored < last)
        this.#run.fail(
          'ordered',
          `at ${host.name}, write ${last} to ${key} succeeded, but it has ${stored}`,
          [host],
        )
    }
  }
}
