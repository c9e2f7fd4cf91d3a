/** The streams of the caches, as the network sees them: what agents offer, what servers announce, and when they confirm. */
import type { TraceEntry } from '../host/world.ts'

export const usualIntervalMs = 1_000
/** After a change between two ticks, a server's next confirmation is up to 50 ms late. The rest is for the network. */
const jitterMs = 100

/** The time between two confirmations on one connection. */
export interface Gap {
  readonly host: string
  readonly fromMs: number
  readonly ms: number
  /** The lesser of what the first has announced, and what the agent had offered. */
  readonly agreedMs: number
}

export interface Confirmed {
  readonly server: string
  /** The agent's end of the connection. */
  readonly port: number
  readonly atMs: number
  readonly agreedMs: number
}

export const isOverdue = ({ ms, agreedMs }: Gap): boolean => ms > agreedMs + jitterMs

export class Confirmations {
  readonly gaps: Gap[] = []
  /** These maps are by the address of the client agent. */
  readonly latest = new Map<string, Confirmed>()
  readonly openings = new Map<string, number>()
  readonly #offerMs = new Map<string, number>()

  note({ atMs, data, connection }: TraceEntry): void {
    if (!connection || typeof data === 'string') return
    const { from, to } = connection
    const text = Buffer.from(data.buffer, data.byteOffset, data.length).toString('latin1')
    if (text.includes('{"subjects":')) {
      this.openings.set(from.host, (this.openings.get(from.host) ?? 0) + 1)
      this.#offerMs.set(from.host, numberIn(text, 'offerMs'))
      // It may have had no stream since the last confirmation.
      this.latest.delete(from.host)
    }
    if (!text.includes('{"confirm":')) return
    const before = this.latest.get(to.host)
    if (before?.server === from.host && before.port === to.port)
      this.gaps.push({
        host: to.host,
        fromMs: before.atMs,
        ms: atMs - before.atMs,
        agreedMs: before.agreedMs,
      })
    const agreedMs = Math.min(numberIn(text, 'intervalMs'), this.#offerMs.get(to.host) ?? usualIntervalMs)
    this.latest.set(to.host, { server: from.host, port: to.port, atMs, agreedMs })
  }

  /** The agreed intervals that have passed almost in full, without a change in between. The shortest comes first. */
  intervalsMs(host?: string, sinceMs = 0): number[] {
    const full = this.gaps.filter(
      (gap) =>
        gap.host === (host ?? gap.host) &&
        gap.fromMs >= sinceMs &&
        gap.ms > gap.agreedMs - 300 &&
        !isOverdue(gap),
    )
    return [...new Set(full.map(({ agreedMs }) => agreedMs))].toSorted((a, b) => a - b)
  }
}

function numberIn(text: string, field: 'offerMs' | 'intervalMs'): number {
  return Number(new RegExp(`"${field}":(\\d+)`).exec(text)?.[1] ?? usualIntervalMs)
}
