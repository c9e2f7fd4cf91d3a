import { failure, isFailure } from '../../base/failure.ts'
import type { LogIndex } from '../core/types.ts'
import type { Chunks } from '../ports.ts'
import { RestoreStep } from './interpreter.ts'
import type { Applied } from './proposals.ts'

interface Leader {
  /** Appends a `restore` entry to the log. Resolves when it is applied. */
  readonly propose: (data: Buffer) => Promise<Applied>
  readonly isLeading: () => boolean
  readonly pause: () => Promise<void>
}

/**
 * Enough in flight to use a connection with a long round trip, but
 * little enough to delay other writes only briefly.
 */
const inFlightBytesMax = 1_048_576

/**
 * Writes a new state into the log chunk by chunk, with other writes in
 * between. Only the last step changes the state.
 */
export class UserRestore {
  readonly #leader: Leader
  #isRunning = false
  #runs = 0

  constructor(leader: Leader) {
    this.#leader = leader
  }

  /** Rejects with `raft.not-leader` if leadership was lost before the state changed. */
  async run(content: Chunks): Promise<LogIndex> {
    if (this.#isRunning) throw failure('raft.restore-refused', { reason: 'another restore is in progress' })
    this.#isRunning = true
    const run = ++this.#runs
    try {
      await this.#propose(RestoreStep.begin)
      await this.#addAll(content)
      return await this.#propose(RestoreStep.finish)
    } catch (error) {
      await this.#abandon(run)
      throw error
    } finally {
      this.#isRunning = false
    }
  }

  /** Chunks are applied in order, so waiting for the oldest is enough. */
  async #addAll(content: Chunks): Promise<void> {
    const inFlight: { readonly added: Promise<unknown>; readonly bytes: number }[] = []
    let bytes = 0
    for await (const chunk of content) {
      const added = this.#propose(RestoreStep.add, chunk)
      // Its error is reported when it is awaited below.
      added.catch(() => {})
      inFlight.push({ added, bytes: chunk.length })
      bytes += chunk.length
      while (bytes >= inFlightBytesMax) {
        const oldest = inFlight.shift()
        await oldest?.added
        bytes -= oldest?.bytes ?? bytes
      }
    }
    await Promise.all(inFlight.map(({ added }) => added))
  }

  async #propose(step: number, chunk: Buffer = Buffer.alloc(0)): Promise<LogIndex> {
    const proposed = this.#leader.propose(Buffer.concat([Buffer.of(step), chunk]))
    const { index, result } = await proposed.catch((error: unknown) => {
      const isHarmless = step !== RestoreStep.finish && isFailure(error, 'raft.outcome-unknown')
      throw isHarmless ? failure('raft.not-leader') : error
    })
    if (result instanceof Error) throw result
    return index
  }

  /** An incomplete restore prevents all servers from taking snapshots. The next leader or the next restore also discards it. */
  async #abandon(run: number): Promise<void> {
    while (this.#leader.isLeading() && run === this.#runs) {
      try {
        await this.#leader.propose(Buffer.of(RestoreStep.abandon))
        return
      } catch (error) {
        // A majority may be stalled for a long time, so the caller does not wait for this retry.
        if (isFailure(error, 'raft.cannot-write')) void this.#leader.pause().then(() => this.#abandon(run))
        if (!isFailure(error, 'raft.not-leader')) return
        // The leader may only be attempting a transfer, so try again.
        await this.#leader.pause()
      }
    }
  }
}
