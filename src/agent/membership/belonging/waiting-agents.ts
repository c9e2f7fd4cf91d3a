/** An agent that waits for its lost cluster cannot report to a leader. So the servers that it asks to join speak for it. */
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import { counted } from '../../../base/counted.ts'
import { isShortId, shortId } from '../tags.ts'

/** Several times `retry_interval`. */
const rememberedMs = 180_000
/** A healthy agent also asks once when it starts, if one of its join addresses is outdated. */
const askingMsMin = 5_000
const clustersMax = 8
const hostsMax = 10_000

interface Asking {
  readonly firstMs: number
  readonly lastMs: number
}

export class WaitingAgents {
  readonly #clock: Pick<Clock, 'nowMs'>
  /** By their cluster's mark and their address: in the order in which they have last asked. */
  readonly #asked = new Map<string, Map<string, Asking>>()

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock
  }

  note(mark: string, host: string): void {
    this.#expire()
    const hosts = this.#asked.get(mark) ?? new Map<string, Asking>()
    const lastMs = this.#clock.nowMs()
    const asking = { firstMs: hosts.get(host)?.firstMs ?? lastMs, lastMs }
    const fits = hosts.size > 0 ? hosts.delete(host) || hosts.size < hostsMax : this.#asked.size < clustersMax
    if (fits && isShortId(mark)) this.#asked.set(mark, hosts.set(host, asking))
  }

  /** Call when an agent at this address has joined. */
  forget(host: string): void {
    for (const hosts of this.#asked.values()) hosts.delete(host)
  }

  /** The agents of `adopted` clusters are on their way. */
  conditions(own: string, adopted: readonly string[]): Condition[] {
    this.#expire()
    const sentences = [...this.#asked].flatMap(([mark, all]) => {
      const hosts = [...all].filter(([, { firstMs, lastMs }]) => lastMs - firstMs >= askingMsMin)
      if (!hosts[0] || adopted.includes(mark)) return []
      return (
        `${counted(hosts.length, 'agent')} of cluster ${mark} without servers, such as ${hosts[0][0]}, ` +
        `asked to join cluster ${shortId(own)}; to accept them, run "proconsul operator adopt ${mark}"`
      )
    })
    return sentences.length > 0 ? [{ code: 'agents-waiting', message: sentences.join('. ') }] : []
  }

  #expire(): void {
    const oldestMs = this.#clock.nowMs() - rememberedMs
    for (const [mark, hosts] of this.#asked) {
      for (const [host, { lastMs }] of hosts) {
        if (lastMs > oldestMs) break
        hosts.delete(host)
      }
      if (hosts.size === 0) this.#asked.delete(mark)
    }
  }
}
