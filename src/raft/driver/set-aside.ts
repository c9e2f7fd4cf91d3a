import { failure } from '../../base/failure.ts'
import { laterLoss } from '../core/repair.ts'
import type { Loss } from '../core/types.ts'
import type { Conditions } from './health/conditions.ts'
import type { RaftParts } from './types.ts'

const retryMs = 3_000

type Parts = Pick<RaftParts, 'store' | 'snapshots' | 'clock' | 'keepFiles' | 'onDiverged' | 'onFatal'>

/** Quarantines a log and snapshots that have diverged from the cluster's. The next start repairs the server as if it were damaged. */
export class SetAside {
  readonly #parts: Parts
  readonly #conditions: Conditions
  #work: Promise<void> | undefined
  #interruptPause: (() => void) | undefined
  #isStopped = false

  constructor(parts: Parts, conditions: Conditions) {
    this.#parts = parts
    this.#conditions = conditions
  }

  get hasBegun(): boolean {
    return this.#work !== undefined
  }

  /** `idle` resolves when nothing else uses the stores. */
  begin(loss: Loss, idle: Promise<unknown>): void {
    this.#work = idle.then(() => this.#run(loss)).catch(this.#parts.onFatal)
    this.#report(loss, 'it serves nothing from its own state, and sets its files aside')
    this.#parts.onDiverged?.()
  }

  async close(): Promise<void> {
    this.#isStopped = true
    this.#interruptPause?.()
    await this.#work
  }

  /** After a crash between two steps, the server finds the contradiction again or repairs what is missing. */
  async #run(loss: Loss): Promise<void> {
    const { store, snapshots, onFatal } = this.#parts
    if (!(await this.#keep(loss))) return
    const stored = await store.open()
    const hard = { ...stored.hard, loss: laterLoss(stored.hard.loss, loss) }
    await store.persist({ hard, commit: stored.commit, entries: [], truncateFrom: undefined })
    await snapshots.clear()
    await store.reset(0, 0, hard)
    onFatal(failure('raft.diverged', { reason: loss.reason }))
  }

  /** Nothing is removed without a copy. Resolves with false if the server stops first. */
  async #keep(loss: Loss): Promise<boolean> {
    const { clock, keepFiles } = this.#parts
    while (!this.#isStopped) {
      try {
        await keepFiles(loss.reason)
        return true
      } catch (error) {
        this.#report(loss, `it cannot set its files aside (${String(error)}); check the disk`)
        if (this.#isStopped) break
        await new Promise<void>((resolve) => {
          const cancel = clock.after(retryMs, resolve)
          this.#interruptPause = () => {
            cancel()
            resolve()
          }
        })
      }
    }
    return false
  }

  #report({ reason }: Loss, outcome: string): void {
    this.#conditions.begin(
      'diverged',
      `${reason}; its files may hold writes that the cluster lacks; ${outcome}`,
    )
  }
}
