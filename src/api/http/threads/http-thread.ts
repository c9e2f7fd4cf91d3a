/** One HTTP thread, as seen from the main thread. When it exits, all its resources are released. */
import type { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import type { Worker } from 'node:worker_threads'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Meter } from '../../../domain/metrics.ts'
import type { TlsSettings } from '../../../ports/tls.ts'
import type { ListenerParts } from '../listener.ts'
import { receiver, Sender, type Batch } from './channel.ts'
import { Leases, type LeaseSource } from './leases.ts'
import type { NewConnection, ToMain, ToThread } from './messages.ts'
import { Requests } from './requests.ts'
import { SharedMemory } from './shared-memory.ts'
import { startWorker } from './start-worker.ts'
import type { ThreadSettings } from './thread.ts'

export interface ThreadParts extends Pick<ListenerParts, 'handler' | 'routes' | 'audit'> {
  /** Undefined if the thread must not cache responses. */
  readonly leases: LeaseSource | undefined
  readonly repeated: Meter
  readonly clock: Clock
  readonly log: Logger
}

/** Longer than the grace period that the thread's listeners give their clients. */
const stopMsMax = 5_000
/** The status in the audit log for a request whose thread exited before responding. */
const unansweredStatus = 500

export class HttpThread {
  /** Resolves with true when the thread is ready, or with false if it exits first. */
  readonly ready: Promise<boolean>
  /** Resolves with the reason when the thread exits. */
  readonly ended: Promise<string>
  isReady = false
  readonly #parts: ThreadParts
  readonly #memory = new SharedMemory()
  readonly #worker: Worker
  readonly #thread: Sender<ToThread>
  readonly #leases: Leases | undefined
  readonly #requests: Requests
  readonly #started = Promise.withResolvers<boolean>()
  /** Each stands in for its socket in the limits, until it emits `close`. */
  readonly #connections = new Map<number, EventEmitter>()
  readonly #audited = new Map<number, (status: number, namespace?: string) => void>()
  /** The callers of `reportCloses`, in the order in which the thread answers. */
  readonly #awaitingCloses: (() => void)[] = []
  #lastConnection = 0
  #batchesInTurn = 0

  constructor(parts: ThreadParts, settings: ThreadSettings) {
    const worker = startWorker({ ...settings, memory: this.#memory.buffer })
    const thread = new Sender<ToThread>((batch) => worker.postMessage(batch))
    const leases = parts.leases && new Leases(parts.leases, this.#memory, parts.clock)
    this.#parts = parts
    this.#worker = worker
    this.#thread = thread
    this.#leases = leases
    this.#requests = new Requests({ handler: parts.handler, routes: parts.routes, thread, leases })
    this.ready = this.#started.promise
    const receive = receiver<ToMain>((message, bytes) => this.#receive(message, bytes))
    worker.on('message', (batch: Batch) => {
      // Deferred, or the thread could keep this turn of the event loop from ending.
      if (++this.#batchesInTurn === 1) setImmediate(this.#endTurn)
      receive(batch)
    })
    this.ended = new Promise((resolve) => {
      let reason: string | undefined
      worker.on('error', (error) => {
        this.isReady = false
        reason = error instanceof Error ? (error.stack ?? error.message) : String(error)
      })
      worker.on('exit', (code) => {
        this.#release()
        resolve(reason ?? `exit code ${code}`)
      })
    })
  }

  get connections(): number {
    return this.#connections.size
  }

  /** Nothing must have been read from the socket. Throws if Node.js cannot move it. */
  adopt(socket: Socket, isTls: boolean, standIn: EventEmitter): void {
    const caller = { remoteAddress: socket.remoteAddress, remotePort: socket.remotePort }
    const message: NewConnection = { connection: ++this.#lastConnection, isTls, socket, caller }
    // Flush first, so that the connection does not overtake new certificates.
    this.#thread.flush()
    // The types of Node.js do not list sockets yet.
    this.#worker.postMessage(message, [socket as never])
    this.#connections.set(message.connection, standIn)
  }

  /** Resolves when the connections that have ended by now no longer count. */
  reportCloses(): Promise<void> {
    this.#thread.send({ type: 'report-closes' })
    return new Promise((resolve) => this.#awaitingCloses.push(resolve))
  }

  setTls(settings: TlsSettings | undefined, ticketKeys: Buffer): void {
    this.#thread.send({ type: 'tls', settings }, ticketKeys)
  }

  /** Like `stop` of a listener. */
  async stop(): Promise<void> {
    this.isReady = false
    this.#thread.send({ type: 'stop' })
    const cancelTimer = this.#parts.clock.after(stopMsMax, () => void this.#worker.terminate())
    await this.ended
    cancelTimer()
  }

  #receive(message: ToMain, bytes: Buffer): void {
    switch (message.type) {
      case 'repeated':
        this.#parts.repeated.add(1)
        return this.#leases?.noteRepeat(message.slot, message)
      case 'request':
        return this.#requests.answer(message, bytes)
      case 'barrier':
        return void this.#answerBarrier(message.id)
      case 'release':
        return this.#leases?.release(message.slot)
      case 'hang-up':
        return this.#requests.hangUp(message.id)
      case 'cancel':
        return this.#requests.cancel(message.id)
      case 'closed':
        this.#connections.get(message.connection)?.emit('close')
        return void this.#connections.delete(message.connection)
      case 'closes-reported':
        return this.#awaitingCloses.shift()?.()
      case 'audit':
        if (this.#parts.audit) this.#audited.set(message.id, this.#parts.audit(message))
        return
      case 'audited':
        this.#audited.get(message.id)?.(message.status, message.namespace)
        return void this.#audited.delete(message.id)
      case 'log':
        return this.#parts.log.child(message.own)[message.method](message.sentence, message.fields)
      case 'ready':
        this.isReady = true
        return this.#started.resolve(true)
      case 'stopped':
        return void this.#worker.terminate()
      default:
        return this.#requests.receive(message, bytes)
    }
  }

  async #answerBarrier(id: number): Promise<void> {
    const hasPassed = (await this.#leases?.barrier()) ?? false
    this.#thread.send({ type: 'barrier', id, hasPassed })
  }

  readonly #endTurn = (): void => {
    this.#memory.noteHandled(this.#batchesInTurn)
    this.#batchesInTurn = 0
  }

  #release(): void {
    this.isReady = false
    this.#started.resolve(false)
    this.#leases?.close()
    this.#requests.close()
    for (const standIn of this.#connections.values()) standIn.emit('close')
    for (const resolve of this.#awaitingCloses) resolve()
    for (const record of this.#audited.values()) record(unansweredStatus)
  }
}
