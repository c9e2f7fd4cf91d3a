/** A server's HTTP threads. The pool hands each new connection to one of them, and replaces threads that exit. */
import { randomBytes } from 'node:crypto'
import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { failure } from '../../../base/failure.ts'
import { descriptors } from '../../../system/files/descriptors.ts'
import type { Metrics } from '../../../domain/metrics.ts'
import type { ClientConnections } from '../../../net/client-connections.ts'
import type { Stop } from '../../../base/stop.ts'
import type { TlsSource } from '../../../ports/tls.ts'
import type { RouteTable } from '../../routing/route-table.ts'
import { admit } from '../connections.ts'
import { HttpThread, type ThreadParts } from './http-thread.ts'
import type { ThreadSettings } from './thread.ts'

export interface PoolParts extends Omit<ThreadParts, 'repeated'> {
  readonly routes: RouteTable
  readonly clients: ClientConnections
  readonly tls: TlsSource
  readonly metrics: Metrics
}

export interface PoolSettings extends Pick<ThreadSettings, 'ui' | 'listener' | 'handshakeMs'> {
  readonly count: number
}

const restartMs = 1_000
const ticketKeyBytes = 48
/** Connections that wait to learn whether their client is still at its limit. Further ones are rejected immediately. */
const waitingMax = 256
const waitingMsMax = 1_000

export class HttpThreads {
  readonly #parts: PoolParts & ThreadParts
  readonly #settings: ThreadSettings
  readonly #threads = new Set<HttpThread>()
  readonly #restarts = new Set<Stop>()
  readonly #forgetTls: Stop
  /** The client of each connection that waits. */
  readonly #waiting: string[] = []
  /** The same in all threads, so that each resumes the sessions of the others. */
  #ticketKeys = randomBytes(ticketKeyBytes)
  #hasWarned = false
  #stopping: Promise<void> | undefined

  private constructor(parts: PoolParts, { count, listener, ...settings }: PoolSettings) {
    // With an audit log, threads cache nothing: a thread that exits would lose the audit records of its last responses.
    const leases = parts.audit ? undefined : parts.leases
    this.#parts = { ...parts, leases, repeated: parts.metrics.meter('api.repeated') }
    this.#settings = {
      ...settings,
      listener,
      threads: count,
      routes: JSON.parse(JSON.stringify(parts.routes.all)) as ThreadSettings['routes'],
      isAudited: parts.audit !== undefined,
      hasLeases: leases !== undefined,
    }
    this.#forgetTls = parts.tls.onChange(() => {
      this.#ticketKeys = randomBytes(ticketKeyBytes)
      for (const thread of this.#threads) thread.setTls(parts.tls.current, this.#ticketKeys)
    })
  }

  /** Rejects with `agent.cannot-start`. */
  static async start(parts: PoolParts, settings: PoolSettings): Promise<HttpThreads> {
    const pool = new HttpThreads(parts, settings)
    try {
      const threads = Array.from({ length: settings.count }, () => pool.#add())
      for (const thread of threads) if (!(await thread.ready)) throw new Error(await thread.ended)
    } catch (error) {
      await pool.stop()
      const { message } = error as Error
      const reason = `an HTTP thread cannot start; lower performance.http_threads: ${message}`
      throw failure('agent.cannot-start', { reason })
    }
    return pool
  }

  /** False if the listener must serve or reject the connection itself. */
  handOver(socket: Socket, isTls: boolean): boolean | Promise<boolean> {
    const client = socket.remoteAddress ?? ''
    // The client may have closed a connection that its thread has not reported yet. Its later ones must not take that place.
    const mustWait = this.#parts.clients.isAtLimit(client) || this.#waiting.includes(client)
    if (!mustWait || this.#waiting.length >= waitingMax || descriptors.shortage())
      return this.#move(socket, isTls)
    return this.#awaitCloses(client).then(() => this.#move(socket, isTls))
  }

  /** A thread that is stuck delays only `waitingMax` connections, each for a limited time. */
  #awaitCloses(client: string): Promise<void> {
    const standIn = new EventEmitter()
    descriptors.admit(standIn, 'http')
    this.#waiting.push(client)
    const { promise, resolve } = Promise.withResolvers<void>()
    const cancelTimer = this.#parts.clock.after(waitingMsMax, resolve)
    const serving = [...this.#threads].filter((thread) => thread.isReady)
    void Promise.all(serving.map((thread) => thread.reportCloses())).then(() => {
      this.#waiting.splice(this.#waiting.indexOf(client), 1)
      cancelTimer()
      resolve()
    })
    return promise.then(() => void standIn.emit('close'))
  }

  #move(socket: Socket, isTls: boolean): boolean {
    const thread = this.#leastBusy()
    if (!thread || descriptors.shortage()) return false
    // The socket itself closes here as soon as it has moved.
    const standIn = Object.assign(new EventEmitter(), { remoteAddress: socket.remoteAddress })
    if (admit(standIn, this.#parts.clients)) return false
    try {
      thread.adopt(socket, isTls, standIn)
      return true
    } catch (error) {
      standIn.emit('close')
      this.#warnOnce(error)
      return socket.destroyed
    }
  }

  /** Like `stop` of a listener. */
  stop(): Promise<void> {
    return (this.#stopping ??= this.#stop())
  }

  async #stop(): Promise<void> {
    this.#forgetTls()
    for (const cancel of this.#restarts) cancel()
    await Promise.all([...this.#threads].map((thread) => thread.stop()))
  }

  #leastBusy(): HttpThread | undefined {
    if (this.#stopping) return undefined
    let best: HttpThread | undefined
    for (const thread of this.#threads) {
      if (thread.isReady && (!best || thread.connections < best.connections)) best = thread
    }
    return best
  }

  #add(): HttpThread {
    const thread = new HttpThread(this.#parts, this.#settings)
    thread.setTls(this.#parts.tls.current, this.#ticketKeys)
    this.#threads.add(thread)
    void thread.ended.then((reason) => {
      this.#threads.delete(thread)
      if (!this.#stopping) this.#replaceSoon(reason)
    })
    return thread
  }

  #replaceSoon(reason: string): void {
    const { clock, log } = this.#parts
    log.error('an HTTP thread exited and its connections were closed; starting a replacement', {
      error: reason,
    })
    const cancel = clock.after(restartMs, () => {
      this.#restarts.delete(cancel)
      try {
        this.#add()
      } catch (error) {
        this.#replaceSoon(String(error))
      }
    })
    this.#restarts.add(cancel)
  }

  #warnOnce(error: unknown): void {
    if (this.#hasWarned) return
    this.#hasWarned = true
    const sentence =
      'cannot move a connection to a thread, so the main thread serves it; ' +
      'performance.http_threads needs the Node.js bundled with Proconsul'
    this.#parts.log.warn(sentence, { error })
  }
}
