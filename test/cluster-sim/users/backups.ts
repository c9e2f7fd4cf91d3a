/** The operator's latest backup, and what the cluster may lose when it goes back to an earlier state. */
import type { Host } from '../cluster/host.ts'
import { describeReply } from '../cluster/http.ts'
import type { Undo } from '../host/world.ts'
import type { Run } from '../run.ts'
import type { Fact } from '../truth/fact.ts'
import type { Instance } from '../truth/instance.ts'

type KeyFact = Fact<number | 'absent'>

/** What each key may have been in an earlier state. */
export type Past = ReadonlyMap<KeyFact, readonly (number | 'absent')[]>

export interface Rewind {
  /** The cluster certainly has that state now. */
  confirm(): void
  readonly end: Undo
}

export class Backups {
  latest: { readonly bytes: Buffer; readonly past: Past; readonly healthy: readonly Instance[] } | undefined
  /** When the cluster last went back, or `Infinity` while it does. Sessions and tokens from before may have ended or returned. */
  rewoundMs = -Infinity
  readonly #run: Run

  constructor(run: Run) {
    this.#run = run
  }

  get mayRewind(): boolean {
    return this.rewoundMs === Infinity
  }

  pastSince(oldestMs: number): Past {
    return new Map([...this.#run.keys.facts.values()].map((fact) => [fact, fact.since(oldestMs)]))
  }

  async take(host: Host): Promise<void> {
    const askedMs = this.#run.world.nowMs
    const reply = await host.ask('GET /v1/snapshot')
    const healthy = this.#run.programs.instances.filter(
      ({ fact }) => fact.since(askedMs).join() === 'healthy',
    )
    if (reply.status === 200) this.latest = { bytes: reply.body, past: this.pastSince(askedMs), healthy }
    else this.#run.tell(`the backup fails with ${describeReply(reply)}`)
  }

  /** Until agents have corrected it, the catalog may show each instance as it ever was. */
  rewind(past: Past): Rewind {
    const { programs, disruptions, world } = this.#run
    this.#run.store.judge()
    const proposals = [...past].map(([fact, values]) => fact.propose(...values))
    const end = disruptions.begin(['all'], { aftermathMs: 20_000, mayShow: ['absent', 'failing', 'healthy'] })
    for (const instance of programs.instances) instance.noteRewind()
    this.rewoundMs = Infinity
    return {
      confirm: () => proposals.forEach(({ confirm }) => confirm()),
      end: () => {
        this.rewoundMs = world.nowMs
        programs.bereft.clear()
        programs.crashLooping.clear()
        this.#run.database.afterRewind()
        end()
      },
    }
  }
}
