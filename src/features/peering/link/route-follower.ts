/** A dialer trusts the acceptor's newest roots and tries its newest addresses, so that the link survives their rotation. */
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { sameContent } from '../../../state/tables/same-content.ts'
import { areAddresses, areRoots } from '../core/token.ts'
import { decode, resourceTypes } from '../protocol/messages.ts'
import type { Peering, PeeringPatch } from '../state/peerings.ts'
import type { Links } from './links.ts'

/** Parsing certificates is slow, and each write wakes all readers of the peer. */
const pauseMs = 1_000

export class RouteFollower {
  readonly #links: Links
  readonly #peering: Peering
  #roots: readonly string[] = []
  #addresses: readonly string[] = []
  #wake = (): void => {}

  constructor(links: Links, peering: Peering) {
    this.#links = links
    this.#peering = peering
  }

  task(): LeaderTask {
    return {
      purpose: `store the addresses of the peer ${this.#peering.name}`,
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
    const [roots, addresses] = [this.#roots, this.#addresses]
    const patch: PeeringPatch = {
      ...(areRoots(roots) && { roots }),
      ...(addresses.length > 0 && areAddresses(addresses) && { addresses }),
    }
    const stored = this.#links.get(this.#peering.name)
    if (stored && !sameContent(stored, { ...stored, ...patch }))
      await this.#links.changeForLink(this.#peering, patch)
  }
}
