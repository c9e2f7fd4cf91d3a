/** Records the state hash at some recent indexes, because busy servers are never at the same index. */
import { floorLevel } from '../../../domain/format-level.ts'
import type { LogIndex, StateMachine } from '../../../raft/index.ts'
import { type StateStore } from '../../../state/index.ts'
import type { Sample } from './peers.ts'

/** All servers sample the first command in each block of this many entries. */
const blockEntries = 64
const samplesMax = 256

export class HashSamples {
  readonly #state: Pick<StateStore, 'hash' | 'formatLevel'>
  #samples: Sample[] = []
  #block = -1

  constructor(state: Pick<StateStore, 'hash' | 'formatLevel'>) {
    this.#state = state
  }

  /** Newest first. Empty while hashes may differ without a fault. */
  upTo(applied: LogIndex): readonly Sample[] {
    return this.#isComparable ? [[applied, this.#state.hash()], ...this.#samples.toReversed()] : []
  }

  watching(machine: StateMachine): StateMachine {
    return {
      ...machine,
      apply: (index, data) => {
        const result = machine.apply(index, data)
        this.#applied(index)
        return result
      },
      restore: (origin) => {
        const restore = machine.restore(origin)
        return {
          add: (chunk) => restore.add(chunk),
          finish: (index) => {
            restore.finish(index)
            this.#samples = []
          },
        }
      },
    }
  }

  #applied(index: LogIndex): void {
    const block = Math.floor(index / blockEntries)
    if (block === this.#block || !this.#isComparable) return
    this.#block = block
    if (this.#samples.push([index, this.#state.hash()]) > samplesMax) this.#samples.shift()
  }

  get #isComparable(): boolean {
    return this.#state.formatLevel >= floorLevel
  }
}
