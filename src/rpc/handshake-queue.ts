/**
 * Paces the new connections of a port. A TLS handshake and the setup of HTTP/2 take milliseconds of the event loop, and
 * thousands of them in one turn would delay Raft's heartbeats until the followers elect another leader.
 */
import type { Socket } from 'node:net'
import { paceClose } from './paced-close.ts'
import { rawSocketOf } from '../system/node-internals/sockets.ts'

export interface HandshakeLimits {
  /** Handshakes in progress. Their peers may all respond at the same moment, so this bounds the work of one turn. */
  readonly activeMax: number
  /** A handshake that takes longer is closed if another needs its slot, so that silent peers cannot block the port. */
  readonly activeMs: number
  readonly waitingMax: number
}

export const handshakeLimits: HandshakeLimits = { activeMax: 64, activeMs: 2_000, waitingMax: 8_192 }

/**
 * Node.js accepts one connection per turn. While connections keep arriving, steps are this far apart, so that the turns between
 * them empty the kernel's queue, in which a server cannot be distinguished from other callers.
 */
const acceptMs = 5

export interface Handshake {
  readonly socket: Socket
  /** Servers go first and are exempt from the limits. */
  readonly isServer: boolean
  /** Begins the handshake. Not called if the socket closes first. */
  readonly start: () => void
}

export class HandshakeQueue {
  readonly #limits: HandshakeLimits
  readonly #close: (socket: Socket) => void
  /** Steps that need no free slot: those of servers, and the last step of each connection. */
  readonly #urgent: (() => void)[] = []
  /** The newest starts first: in an overload, the callers of the oldest are about to give up. */
  readonly #waiting: Handshake[] = []
  readonly #active = new Map<Socket, NodeJS.Timeout>()
  /** The active handshakes that have taken too long, oldest first. */
  readonly #overdue = new Set<Socket>()
  #isScheduled = false
  #hasArrivals = false
  #steppedAtMs = -Infinity

  /** `close` is called for connections that must give way to newer ones. */
  constructor(close: (socket: Socket) => void, limits: HandshakeLimits = handshakeLimits) {
    this.#close = close
    this.#limits = limits
  }

  add(handshake: Handshake): void {
    const { socket, isServer, start } = handshake
    if (isServer) this.#urgent.push(() => socket.destroyed || start())
    else if (this.#waiting.push(handshake) > this.#limits.waitingMax) {
      const oldest = (this.#waiting.shift() as Handshake).socket
      if (!oldest.destroyed) this.#close(oldest)
    }
    this.#hasArrivals = this.#waiting.length > 1
    this.#schedule()
  }

  /**
   * The handshake on this socket has succeeded. `serve` runs in a turn of its own, unless the socket closes first.
   * `socket` is the one that was added, or the TLS socket on top of it.
   */
  finish(socket: Socket, serve: () => void): void {
    const raw = rawSocketOf(socket)
    clearTimeout(this.#active.get(raw))
    this.#overdue.delete(raw)
    paceClose(socket)
    this.#urgent.push(() => {
      this.#release(raw)
      if (!socket.destroyed) serve()
    })
    this.#schedule()
  }

  /** For a protocol that does not report the end of its handshake: the slot becomes free after `afterMs`. */
  assumeFinished(socket: Socket, afterMs: number): void {
    if (!this.#active.has(socket)) return
    clearTimeout(this.#active.get(socket))
    this.#active.set(socket, setTimeout(() => this.#release(socket), afterMs).unref())
  }

  get #hasRoom(): boolean {
    return this.#active.size < this.#limits.activeMax
  }

  #schedule(): void {
    const canStart = this.#waiting.length > 0 && (this.#hasRoom || this.#overdue.size > 0)
    if (this.#isScheduled || !(canStart || this.#urgent.length > 0)) return
    this.#isScheduled = true
    setImmediate(this.#turn)
  }

  /** Timers and messages run between any two turns. */
  readonly #turn = (): void => {
    this.#isScheduled = false
    const yields = this.#hasArrivals && performance.now() < this.#steppedAtMs + acceptMs
    this.#hasArrivals = false
    if (!yields) {
      this.#urgent.shift()?.()
      // Both in one turn, or a busy agent would serve only half as many connections as it accepts.
      if (this.#urgent.length === 0) this.#startNewest()
      this.#steppedAtMs = performance.now()
    }
    this.#schedule()
  }

  #startNewest(): void {
    while (this.#waiting.at(-1)?.socket.destroyed) this.#waiting.pop()
    if (this.#waiting.length === 0 || !this.#makeRoom()) return
    const { socket, start } = this.#waiting.pop() as Handshake
    const expire = (): void => {
      this.#overdue.add(socket)
      this.#schedule()
    }
    this.#active.set(socket, setTimeout(expire, this.#limits.activeMs).unref())
    socket.once('close', () => this.#release(socket))
    start()
  }

  #makeRoom(): boolean {
    const [oldest] = this.#overdue
    if (!this.#hasRoom && oldest) {
      this.#release(oldest)
      this.#close(oldest)
    }
    return this.#hasRoom
  }

  #release(socket: Socket): void {
    clearTimeout(this.#active.get(socket))
    this.#active.delete(socket)
    this.#overdue.delete(socket)
    this.#schedule()
  }
}
