/**
 * Keeps silent addresses from delaying the others. A peer lists both its LAN and its WAN addresses, and often only one
 * kind is reachable. Waiting 5 s for each of the other kind would stretch every election there to a long outage.
 */
import type { Clock } from '../../../base/clock.ts'
import { withTimeout } from '../../../base/timeout.ts'
import type { Channel } from '../protocol/channel.ts'
import { success } from '../protocol/peer-error.ts'

/** How long an address has to connect, before the next one gets its turn. */
export const listedWaitMs = 500

interface Patience {
  /** With 0, nobody waits for the connection. */
  readonly waitMs: number
  readonly onLateFailure: (error: unknown) => void
}

export class SlowAddresses {
  readonly #clock: Clock
  readonly #connect: (address: string) => Promise<Channel>
  /** Nobody waits for these connections anymore. */
  readonly #connecting = new Set<string>()
  /** These have answered late, and get the full time until they fail. */
  readonly #answering = new Set<string>()

  constructor(clock: Clock, connect: (address: string) => Promise<Channel>) {
    this.#clock = clock
    this.#connect = connect
  }

  /** Resolves with undefined if the attempt continues in the background. */
  async connect(address: string, { waitMs, onLateFailure }: Patience): Promise<Channel | undefined> {
    if (this.#connecting.has(address)) return undefined
    const attempt = this.#connect(address)
    if (this.#answering.delete(address)) {
      const channel = await attempt
      this.#answering.add(address)
      return channel
    }
    const channel = waitMs > 0 ? await withTimeout(this.#clock, waitMs, attempt) : undefined
    if (channel) return channel
    this.#connecting.add(address)
    // Another address may have the stream by then, so a late connection only shows that its address answers.
    const noteAnswer = ({ call }: Channel): void => {
      call.close(success)
      this.#answering.add(address)
    }
    void attempt.then(noteAnswer, onLateFailure).finally(() => this.#connecting.delete(address))
    return undefined
  }

  /** Forgets the answers of all other addresses. */
  keepOnly(addresses: ReadonlySet<string>): void {
    for (const address of this.#answering) if (!addresses.has(address)) this.#answering.delete(address)
  }
}
