/** Takes a connection's ordinary requests from its parser, one at a time. See DESIGN.md. */
import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import {
  intercept,
  isResponding,
  replay,
  type Interceptor,
  type RequestHead,
} from '../../../base/node-internals/parser-events.ts'
import { endHead } from '../arriving-heads.ts'
import type { InFlightRequests } from '../connections.ts'
import type { Responder } from '../responder.ts'
import { LeanExchange, type LeanOwner } from './exchange.ts'
import { ordinaryHeaders } from './heads.ts'

export class LeanConnection implements Interceptor, LeanOwner {
  readonly socket: Socket
  readonly inFlight: InFlightRequests
  readonly server: Server
  readonly #responder: Responder
  /** The request that Node.js does not know of. */
  withheld: LeanExchange | undefined
  /** Set while Node.js emits a request whose handler has already started, and must not run again. */
  replaying: LeanExchange | undefined
  #hasIdleTimer = false

  constructor(socket: Socket, inFlight: InFlightRequests, server: Server, responder: Responder) {
    this.socket = socket
    this.inFlight = inFlight
    this.server = server
    this.#responder = responder
    intercept(socket, this)
    // Without a request that it knows of, Node.js would close a half-closed connection before the response.
    socket.prependListener('end', () => this.fallBack())
  }

  takeHead(head: RequestHead | undefined): boolean {
    const { socket } = this
    const isIdle = !this.withheld && !isResponding(socket) && socket.writable
    const headers = isIdle && !this.#responder.isStopping && head && ordinaryHeaders(head)
    if (headers && endHead(socket)) {
      this.withheld = new LeanExchange(this, head, headers)
      return true
    }
    this.fallBack()
    this.#stopIdleTimer()
    return false
  }

  takeBody(bytes: Buffer): boolean {
    // A body that takes more than one read falls back after the first, so there is only one part.
    if (this.withheld) this.withheld.wholeBody = bytes
    return this.withheld !== undefined
  }

  takeEnd(): boolean {
    const { withheld } = this
    if (!withheld) return false
    withheld.isBodyComplete = true
    this.#responder.answer(withheld)
    return true
  }

  afterRead(): void {
    if (this.withheld?.isBodyComplete === false) this.fallBack()
  }

  /** Hands the withheld request to Node.js. Returns false if there is none. */
  fallBack(): boolean {
    const { withheld } = this
    if (!withheld) return false
    this.withheld = undefined
    this.#stopIdleTimer()
    this.replaying = withheld.isBodyComplete ? withheld : undefined
    replay(this.socket, withheld.head, withheld.wholeBody, withheld.isBodyComplete)
    this.replaying = undefined
    return true
  }

  /**
   * Node.js creates a timer after each response, and deletes it at the next request. This one stays, because
   * every read and write restarts it. If it fires during a request, the listener falls back instead of closing.
   */
  noteSent(): void {
    const { keepAliveTimeout, keepAliveTimeoutBuffer } = this.server
    this.withheld = undefined
    if (!this.#hasIdleTimer) this.socket.setTimeout(keepAliveTimeout + keepAliveTimeoutBuffer)
    this.#hasIdleTimer = true
  }

  #stopIdleTimer(): void {
    if (this.#hasIdleTimer) this.socket.setTimeout(0)
    this.#hasIdleTimer = false
  }
}
