/** Judges how long the requests of one kind keep failing at an agent. */
import type { Host } from '../cluster/host.ts'
import type { Reply } from '../cluster/http.ts'
import type { Run } from '../run.ts'

/** Longer than an election, or the move to another server. */
const outageMsMax = 20_000
/** A condition is raised after 30 s at most. */
const conditionMs = 45_000

export class Availability {
  readonly #run: Run
  readonly #host: Host
  readonly #repeat: () => Promise<Reply>
  readonly #failingSinceMs = new Map<string, number>()

  /** `repeat` shows whether the agent still fails after it has reported its conditions. */
  constructor(run: Run, host: Host, repeat = (): Promise<Reply> => host.ask('GET /v1/catalog/nodes')) {
    this.#repeat = repeat
    this.#run = run
    this.#host = host
  }

  /** `failure` is undefined for a request that has succeeded. */
  note(kind: string, askedMs: number, failure: string | undefined): void {
    if (failure === undefined) return void this.#failingSinceMs.delete(kind)
    const { runningSinceMs, readySinceMs } = this.#host
    const sinceMs = Math.max(this.#failingSinceMs.get(kind) ?? askedMs, runningSinceMs, readySinceMs)
    if (sinceMs === Infinity) return void this.#failingSinceMs.delete(kind)
    this.#failingSinceMs.set(kind, sinceMs)
    const forMs = askedMs - sinceMs
    const text = `at ${this.#host.name}, ${kind} have failed for ${Math.round(forMs / 1_000)} s, last with ${failure}`
    const calmMs = outageMsMax + this.#run.world.nowMs - askedMs
    if (forMs > outageMsMax && this.#run.disruptions.isConnected(this.#host, calmMs))
      this.#run.fail('available', text, [this.#host])
    else if (forMs > conditionMs) void this.#expectCondition(kind, text)
  }

  /** The lack of a leader has its own endpoint, which the manual says to monitor. */
  async #expectCondition(kind: string, text: string): Promise<void> {
    const [conditions, leader] = await Promise.all([
      this.#host.conditions(),
      this.#host.get<string>('/v1/status/leader'),
    ])
    const { status } = await this.#repeat()
    const isSilent = conditions && Object.keys(conditions).length === 0 && leader
    const stillFails = kind === 'DNS' ? this.#failingSinceMs.has(kind) && status === 200 : status !== 200
    const { disruptions } = this.#run
    // Between two faults, the agent may have worked too briefly for a reader to notice.
    const isNew = disruptions.hasBegun([this.#host], conditionMs)
    if (isSilent && stillFails && !isNew && disruptions.hasQuorum(this.#host.datacenter, conditionMs))
      this.#run.fail('has-condition', `${text}, and it has no condition`, [this.#host])
  }
}
