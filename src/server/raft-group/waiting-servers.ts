/** Notices servers that run, but do not get their vote. */
import type { Condition } from '../../domain/condition.ts'
import type { ServerId } from '../../raft/index.ts'
import type { ServerMember } from '../../agent/membership/tags.ts'

/** Beyond the stabilization time. A new server needs some of it to receive the state. */
const graceMs = 60_000

export class WaitingServers {
  #waiting: ReadonlyMap<ServerId, { readonly node: string; readonly sinceMs: number }> = new Map()

  update(nonVoters: readonly Pick<ServerMember, 'id' | 'node'>[], nowMs: number): void {
    this.#waiting = new Map(
      nonVoters.map(({ id, node }) => [id, this.#waiting.get(id) ?? { node, sinceMs: nowMs }]),
    )
  }

  conditions(nowMs: number, stabilizationMs: number): readonly Condition[] {
    const overdue = [...this.#waiting.values()].filter(
      ({ sinceMs }) => nowMs - sinceMs > stabilizationMs + graceMs,
    )
    if (overdue.length === 0) return []
    const names = overdue.map(({ node }) => node).toSorted()
    const message =
      `still without a vote: ${names.join(', ')}; a server gets one when it stays healthy, so check ` +
      "'proconsul operator autopilot state', and its disk, network and format_level"
    return [{ code: 'server-without-vote', message }]
  }
}
