/** Compares the state of this server with that of the others in the background, and replaces it if they outvote it. */
import type { ServerDirectory } from '../../../agent/membership/server-directory.ts'
import { exponentialBackoff } from '../../../base/backoff.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import { poll } from '../../../base/poll.ts'
import type { Stop } from '../../../base/stop.ts'
import type { RaftServer, ServerId } from '../../../raft/index.ts'
import type { Peers, Sample } from './peers.ts'
import { verdictOn, type Verdict } from './verdict.ts'

const lookEveryMs = 1_000
const compareEveryMs = 30_000
/** After an attempt that left out a server, the delay doubles from here up to the usual one. */
const retryMsMin = 2_000
const retryDelayMs = exponentialBackoff({ min: retryMsMin, max: compareEveryMs })
/** A server that differs again so soon would do so after each repair, and fill its disk with copies. */
const replaceEveryMsMin = 3_600_000

export interface StateCheckParts {
  readonly raft: Pick<RaftServer, 'status' | 'discardState' | 'transferLeadership'>
  readonly peers: Pick<Peers, 'ask' | 'onSample'>
  readonly servers: Pick<ServerDirectory, 'addressOf' | 'nameOf'>
  readonly samples: () => readonly Sample[]
  /** Since this server last set its data aside. */
  readonly sinceSetAsideMs: () => number
  /** Called in the turn in which `isOutvoted` becomes true. */
  readonly onOutvoted: () => void
  readonly clock: Clock
}

export class StateCheck {
  readonly #parts: StateCheckParts
  readonly #stopPolling: Stop
  #verdict: Verdict | undefined
  /** The hash that all servers had at the last comparison. While it is unchanged, there is nothing to compare. */
  #sharedHash: string | undefined
  #dueMs = 0
  #failures = 0
  #isStopped = false

  constructor(parts: StateCheckParts) {
    this.#parts = parts
    this.#stopPolling = poll(parts.clock, lookEveryMs, () => this.#compareIfDue())
    parts.peers.onSample = ([index, hash]) => {
      const own = parts.samples().find((sample) => sample[0] === index)
      if (!own || (own[1] !== hash) === (this.#verdict?.is === 'disputed')) return
      // A dispute has begun or ended.
      this.#sharedHash = undefined
      this.#dueMs = Math.min(this.#dueMs, parts.clock.nowMs() + retryMsMin)
    }
  }

  /** True if the state is known to be wrong, and must not be served. */
  get isOutvoted(): boolean {
    return this.#verdict?.is === 'outvoted'
  }

  conditions(): readonly Condition[] {
    const verdict = this.#verdict
    if (!verdict || verdict.is === 'agreed') return []
    const outcome = this.isOutvoted
      ? 'they are a majority, so it serves nothing from its state; it replaces its state at most once an hour; check its memory and its release'
      : 'no majority agrees, so nothing is changed; start all servers, and see "Diverged servers" in docs/recovery.md'
    return [{ code: 'state-differs', message: `${this.#describe(verdict)}; ${outcome}` }]
  }

  stop(): void {
    this.#isStopped = true
    this.#stopPolling()
  }

  async #compareIfDue(): Promise<void> {
    const { raft, clock, samples } = this.#parts
    const { id, leader, configuration } = raft.status()
    if (leader === undefined || configuration.servers.length < 2 || clock.nowMs() < this.#dueMs) return
    const own = samples()
    const [newest] = own
    if (!newest || newest[1] === this.#sharedHash) return
    const verdict = verdictOn(id, new Map([...(await this.#askOthers(newest)), [id, own]]), configuration)
    if (this.#isStopped) return
    const isShared =
      verdict?.compared.length === configuration.servers.length && verdict.differing.length === 0
    this.#sharedHash = isShared ? own.find(([index]) => index === verdict.index)?.[1] : undefined
    this.#failures = isShared ? 0 : this.#failures + 1
    this.#dueMs = clock.nowMs() + (isShared ? compareEveryMs : retryDelayMs(this.#failures))
    // Servers that are absent now do not make a wrong state right.
    if (verdict && (!this.isOutvoted || verdict.is === 'agreed')) this.#verdict = verdict
    if (verdict?.is === 'outvoted') this.#giveIn(verdict)
  }

  #askOthers(newest: Sample): Promise<readonly (readonly [ServerId, readonly Sample[]])[]> {
    const { raft, peers, servers } = this.#parts
    const { id: self, configuration } = raft.status()
    return Promise.all(
      configuration.servers
        .filter(({ id }) => id !== self)
        .map(async ({ id, address }) => {
          const report = await peers.ask(id, servers.addressOf(id, address), newest)
          return [id, report?.samples ?? []] as const
        }),
    )
  }

  #giveIn(verdict: Verdict): void {
    const { raft, sinceSetAsideMs, onOutvoted } = this.#parts
    onOutvoted()
    if (sinceSetAsideMs() >= replaceEveryMsMin) raft.discardState(this.#describe(verdict))
    // The next comparison tries again.
    else if (raft.status().role === 'leader') raft.transferLeadership().catch(() => {})
  }

  #describe({ index, differing }: Verdict): string {
    const names = differing.map((id) => this.#parts.servers.nameOf(id) ?? id).join(', ')
    return `after entry ${index}, the state of this server differs from that of ${names}`
  }
}
