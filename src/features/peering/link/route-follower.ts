/** A dialer trusts the acceptor's newest roots and tries its newest addresses, so that the link survives their rotation. */
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { sameContent } from '../../../state/tables/same-content.ts'
import { areAddresses, areRoots } from '../core/token.ts'
import { decode, resourceTypes } from '../protocol/messages.ts'
import type { PeeringPatch } from '../state/peerings.ts'
import type { LinkRecord } from './store.ts'

/** Parsing certificates is slow, and each write wakes all readers of the peer. */
const pauseMs = 1_000

export class RouteFollower {
  readonly #record: LinkRecord
  readonly #onDropped: (addresses: readonly string[]) => void
  #roots: readonly string[] = []
  #addresses: readonly string[] = []
  #wake = (): void => {}

  constructor(record: LinkRecord, onDropped: (addresses: readonly string[]) => void) {
    this.#onDropped = onDropped
    this.#record = record
  }

  task(): LeaderTask {
    return {
      purpose: `store the addresses of the peer ${this.#record.opened.name}`,
      pauseMs,
      start: (wake) => {
        this.#wake = wake
        return () => {}
      },
      run: () => this.#store(),
    }
  }

  /** Throws a `PeerError`. */
  take(type: string, content: Buffer): void {
    if (type === resourceTypes.roots) this.#roots = decode('TrustBundle', content).roots ?? []
    else this.#addresses = decode('Names', content).names ?? []
    this.#wake()
  }

  /** An unusable list is ignored, because storing it would end the link at its next reconnection. */
  async #store(): Promise<void> {
    const roots = this.#roots
    const addresses = this.#addresses
    const patch: PeeringPatch = {
      ...(areRoots(roots) && { roots }),
      ...(addresses.length > 0 && areAddresses(addresses) && { addresses }),
    }
    const stored = this.#record.current()
    if (!stored || sameContent(stored, { ...stored, ...patch })) return
    if (patch.addresses) this.#onDropped(stored.addresses.filter((each) => !addresses.includes(each)))
    await this.#record.change(patch)
  }
}
