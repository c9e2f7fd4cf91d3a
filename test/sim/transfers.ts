import type { Chunks, IncomingSnapshot, PeerTransport } from '../../src/raft/ports.ts'
import type { Host } from './host.ts'
import type { World } from './world.ts'

type Install = Parameters<PeerTransport['start']>[0]['onSnapshot']

interface Path {
  readonly from: Host
  readonly to: Host
  readonly extraMs: number
}

interface Transfer extends Path {
  readonly fail: (error: Error) => void
  isBroken: boolean
}

/**
 * Snapshot transfers. Each has its own connection, which breaks with either host or the path between them.
 */
export class Transfers {
  readonly #world: World
  readonly #inFlight = new Set<Transfer>()

  constructor(world: World) {
    this.#world = world
  }

  async begin(path: Path, snapshot: IncomingSnapshot, install: Install): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const transfer = { ...path, fail: reject, isBroken: false }
    const { from, to } = path
    this.#inFlight.add(transfer)
    const content = this.#carry(transfer, snapshot.content)
    to.later(this.#delayMs(path), () => {
      const answer = (tell: () => void) => from.later(this.#delayMs(path), () => !transfer.isBroken && tell())
      install(from.id, { ...snapshot, content }).then(
        () => {
          // A process that has ended in the meantime reports nothing.
          if (!transfer.isBroken) this.#world.witness.installed(to, snapshot.snapshot)
          answer(resolve)
        },
        (error: Error) => answer(() => reject(error)),
      )
    })
    await promise.finally(() => this.#inFlight.delete(transfer))
  }

  /** Breaks the transfers of this host, or only those between the two. */
  break(host: Host, peer?: Host): void {
    for (const transfer of this.#inFlight) {
      const ends = [transfer.from, transfer.to]
      if (!ends.includes(host) || (peer && !ends.includes(peer))) continue
      transfer.isBroken = true
      transfer.fail(new Error('the connection broke'))
    }
  }

  async *#carry(transfer: Transfer, content: Chunks): Chunks {
    for await (const chunk of content) {
      await new Promise<void>((resolve) => void transfer.to.later(this.#delayMs(transfer), resolve, 'input'))
      if (transfer.isBroken) throw new Error('the connection broke')
      yield chunk
    }
  }

  #delayMs({ extraMs }: Path): number {
    const { random, scenario } = this.#world
    return extraMs + 2 * scenario.delayMs * random.next()
  }
}
