/**
 * Decides when a Consul server is certain to have every acknowledged write, and no more can follow. Pure.
 *
 * A leader applies each write before acknowledging it, so the last leader has them all, unless the others elected a new leader without
 * it. That requires a majority, so a majority must be observed to be stopped before the leader steps down, or right after: the leader may
 * merely have lost contact with them.
 */
import type { ServerStatus } from './agent-status.ts'

/** `unknown`: no response, so it may have stopped, or be unreachable from here. */
export type Presence = 'running' | 'stopped' | 'unknown'

export interface Observation {
  /** Taken after the other servers were probed, and before this server was queried. */
  readonly nowMs: number
  readonly status: ServerStatus
  /** The servers of the cluster, by address. */
  readonly others: ReadonlyMap<string, Presence>
}

export type Verdict =
  | { readonly is: 'leading' }
  /** Another server is the leader. */
  | { readonly is: 'moved' }
  /** This server holds the cluster's final state. */
  | { readonly is: 'final' }
  /** There is no leader, but these others are enough to elect one. */
  | { readonly is: 'waiting'; readonly running: readonly string[]; readonly unknown: readonly string[] }
  /** No leader can be elected, but another server may have led after this one. */
  | { readonly is: 'uncertain' }

/** This is too short for the others to elect a leader, commit a write and be stopped. */
const gapMsMax = 2_500

export class LastServer {
  /** The observed leader, until others may have replaced it unnoticed. */
  #led: { readonly id: string; readonly term: number; readonly untilMs: number } | undefined

  observe({ nowMs, status, others }: Observation): Verdict {
    const { id, lastTerm: term, leads, leaderAddress, servers } = status
    const found = (wanted: Presence): readonly string[] =>
      servers
        .filter((server) => server.id !== id && (others.get(server.address) ?? 'unknown') === wanted)
        .map(({ address }) => address)
    const [running, unknown] = [found('running'), found('unknown')]
    const active = running.length + unknown.length
    const majority = Math.floor(servers.length / 2) + 1
    const isNeeded = active < majority
    // Without this server, the others cannot elect a leader. If they restart, it receives the next leader's entries.
    const untilMs = isNeeded ? Infinity : nowMs + gapMsMax
    if (leads) {
      this.#led = { id, term, untilMs }
      return { is: 'leading' }
    }
    if (leaderAddress !== '') {
      this.#led = undefined
      return { is: 'moved' }
    }
    const led = this.#led
    const isLast = isNeeded && led?.id === id && led.term === term && nowMs <= led.untilMs
    this.#led = isLast ? { id, term, untilMs } : undefined
    if (active + 1 >= majority) return { is: 'waiting', running, unknown }
    return { is: isLast ? 'final' : 'uncertain' }
  }
}
