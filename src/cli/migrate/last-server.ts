/**
 * When a Consul server certainly has every acknowledged write, and no further ones can follow. Pure.
 *
 * A leader applies each write before it acknowledges it. So the last leader has all of them, unless others elected
 * another one without it. That takes a majority, which must therefore be found stopped before the leader steps down, or
 * right after: it may only have lost contact to them.
 */
import type { ServerStatus } from './agent-status.ts'

/** `unknown`: no response, so it may have stopped, or be unreachable from here. */
export type Presence = 'running' | 'stopped' | 'unknown'

export interface Observation {
  /** After the others were found so, and before this server was asked. */
  readonly nowMs: number
  readonly status: ServerStatus
  /** The servers of the cluster, by address. */
  readonly others: ReadonlyMap<string, Presence>
}

export type Verdict =
  | { readonly is: 'leading' }
  /** Another server leads. */
  | { readonly is: 'moved' }
  /** The state of this server is the last one of the cluster. */
  | { readonly is: 'final' }
  /** There is no leader, but these others are enough to elect one. */
  | { readonly is: 'waiting'; readonly running: readonly string[]; readonly unknown: readonly string[] }
  /** No leader can be elected, but another server may have led after this one. */
  | { readonly is: 'uncertain' }

/** Within this time, the others cannot elect a leader, write something and be stopped. */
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
    // Without it, the others can no longer elect a leader. If they start again, it gets the entries of the next one.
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
