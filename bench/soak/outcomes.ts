/** Tells the failures that a kill explains from the others. All times are since the load began. */

/** From the kill of an agent until all agents serve again. */
export interface Outage {
  readonly agent: string
  readonly role: 'leader' | 'follower' | 'client'
  readonly fromMs: number
  /** Infinity while it lasts. */
  untilMs: number
}

export interface Failure {
  readonly operation: string
  /** The one whose request failed. Undefined if the error is the soak's own. */
  readonly agent: { readonly name: string; readonly isServer: boolean } | undefined
  readonly fromMs: number
  readonly untilMs: number
  readonly error: string
}

export interface Tally {
  done: number
  expected: number
  unexplained: number
}

export function explains(outage: Outage, { agent, fromMs, untilMs }: Failure): boolean {
  if (!agent || untilMs < outage.fromMs || fromMs > outage.untilMs) return false
  // A server forwards only to the leader, and a client agent to any server.
  const mayHaveForwarded = outage.role === 'leader' || (outage.role === 'follower' && !agent.isServer)
  return agent.name === outage.agent || mayHaveForwarded
}

export class Outcomes {
  readonly outages: Outage[] = []
  readonly unexplained: Failure[] = []
  /** By operation. */
  readonly tallies = new Map<string, Tally>()

  noteDone(operation: string): void {
    this.#tallyOf(operation).done += 1
  }

  /** Returns whether a kill explains it. */
  noteFailure(failure: Failure): boolean {
    const isExpected = this.outages.some((outage) => explains(outage, failure))
    this.#tallyOf(failure.operation)[isExpected ? 'expected' : 'unexplained'] += 1
    if (!isExpected) this.unexplained.push(failure)
    return isExpected
  }

  #tallyOf(operation: string): Tally {
    const tally = this.tallies.get(operation) ?? { done: 0, expected: 0, unexplained: 0 }
    this.tallies.set(operation, tally)
    return tally
  }
}
