/** The port for peers. Until a caller has presented a secret, it is a stranger, and may use little for a short time. */
import { createServer, type Server, type Socket } from 'node:net'
import type { Clock } from '../../../base/clock.ts'
import type { Condition } from '../../../domain/condition.ts'
import { formatAddress, type Address } from '../../../base/address.ts'
import { TurnQueue } from '../../../base/steps.ts'
import type { Stop } from '../../../base/stop.ts'

const strangerMs = 10_000
/** Twice the peerings that can reconnect at once. */
const strangersMax = 512
const retryMs = 5_000

/** Calls `onAdmitted` when the caller is no stranger anymore. */
export type ConnectionHandler = (socket: Socket, onAdmitted: () => void) => void

interface ListenerParts {
  readonly address: Address
  readonly clock: Clock
  /** Its code loads with the first connection. */
  readonly loadHandler: () => Promise<ConnectionHandler>
}

export class Listener {
  readonly #parts: ListenerParts
  /** The oldest first, each with the end of its timer. */
  readonly #strangers = new Map<Socket, Stop>()
  /** A handshake takes a millisecond, and a flood of them must not delay heartbeats. */
  readonly #turns = new TurnQueue(0)
  #server: Server | undefined
  #problem: string | undefined
  #cancelRetry: Stop = () => {}

  constructor(parts: ListenerParts) {
    this.#parts = parts
  }

  conditions(): readonly Condition[] {
    return this.#problem === undefined ? [] : [{ code: 'peering-port-closed', message: this.#problem }]
  }

  open(): void {
    if (this.#server) return
    const { address, clock } = this.#parts
    const server = createServer(
      { noDelay: true, pauseOnConnect: true },
      (socket) => void this.#accept(socket),
    )
    this.#server = server
    server.on('error', ({ message }) => {
      // A failure to accept one connection leaves the port open.
      if (server.listening || this.#server !== server) return
      this.#problem = `cannot listen for peers on ${formatAddress(address)}: ${message}; free the port, or change ports.peering or addresses.peering`
      this.#cancelRetry = clock.after(retryMs, () => {
        this.#server = undefined
        this.open()
      })
    })
    server.listen(address, () => (this.#problem = undefined))
  }

  /** Admitted streams belong to their links, which end them. */
  close(): void {
    this.#cancelRetry()
    this.#server?.close()
    this.#server = this.#problem = undefined
    for (const socket of this.#strangers.keys()) socket.destroy()
  }

  async #accept(socket: Socket): Promise<void> {
    const { clock, loadHandler } = this.#parts
    const forget = (): void => {
      this.#strangers.get(socket)?.()
      this.#strangers.delete(socket)
    }
    // Refusing the newest instead would let idle connections lock every peer out.
    const [oldest] = this.#strangers.keys()
    if (oldest && this.#strangers.size >= strangersMax) {
      this.#strangers.get(oldest)?.()
      this.#strangers.delete(oldest.destroy())
    }
    this.#strangers.set(
      socket,
      clock.after(strangerMs, () => socket.destroy()),
    )
    socket.on('error', () => {}).once('close', forget)
    const handle = await loadHandler()
    await this.#turns.wait()
    if (!socket.destroyed) handle(socket, forget)
  }
}
