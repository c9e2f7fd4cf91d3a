/** One end of a TCP connection, as Linux keeps it: it may outlive its process, but not a loss of power. */
import { cancel, type Event } from '../kernel/event-queue.ts'
import { kernel } from '../kernel/kernel.ts'
import type { Handle, Process } from '../kernel/process.ts'
import type { SimulatedMachine } from '../machine.ts'
import { socketError, type Address } from './address.ts'

/** Its methods run in the process that owns the endpoint. */
export interface Receiver {
  onOpen(): void
  onData(bytes: Buffer): void
  onEnd(): void
  onError(error: Error): void
}

interface Segment {
  readonly content: Buffer | 'syn-ack' | 'fin' | 'reset'
  readonly dueMs: number
  /** If only its acknowledgement is lost, it is sent again, but not delivered again. */
  isDelivered: boolean
  next: Segment | undefined
}

/** Only a slow link splits what was sent at once. */
const slowSegmentBytes = 4_096
const firstRetransmissionMs = 200
const retransmissionMsMax = 120_000
/** What `tcp_retries2` and `tcp_orphan_retries` amount to. */
const stalledMsMax = 924_000
const orphanStalledMsMax = 100_000
/** Node.js sets these two. */
const probeIntervalMs = 1_000
const probesMax = 10
const usualKeepAliveMs = 7_200_000

const nowhere: Address = { host: '', port: 0 }

export class Endpoint implements Handle {
  readonly owner: Process
  readonly machine: SimulatedMachine
  receiver: Receiver
  local = nowhere
  remote = nowhere
  bytesRead = 0
  bytesWritten = 0
  /** When the process last sent or got something. */
  usedMs = kernel().nowMs
  /** By its process. */
  isClosed = false
  readonly #powerLosses: number
  #peer: Endpoint | undefined
  #isAborted = false
  #hasSentFin = false
  #hasGotFin = false
  #first: Segment | undefined
  #last: Segment | undefined
  #stalledMs = 0
  #heardMs = kernel().nowMs
  #keepAliveMs = 0
  #probe: Event | undefined

  constructor(owner: Process, machine: SimulatedMachine, receiver: Receiver) {
    this.owner = owner
    this.machine = machine
    this.receiver = receiver
    this.#powerLosses = machine.powerLosses
    owner.hold(this)
  }

  /** The machine answers packets of a connection that it does not know with a reset. */
  get isKnown(): boolean {
    return !this.#isAborted && this.#powerLosses === this.machine.powerLosses
  }

  /** For the end that a listener has made. */
  accept(caller: Endpoint): void {
    this.local = caller.remote
    this.remote = caller.local
    this.#peer = caller
    this.#enqueue('syn-ack')
  }

  /** The caller must not change the bytes afterwards. */
  send(bytes: Buffer): void {
    if (this.isClosed || this.#hasSentFin) return
    if (this.#isAborted) return this.#failSoon(socketError('write', 'EPIPE'))
    this.usedMs = kernel().nowMs
    this.bytesWritten += bytes.length
    if (!this.machine.network.bottleneck(this.machine, this.remote.host)) return this.#enqueue(bytes)
    for (let at = 0; at < bytes.length; at += slowSegmentBytes)
      this.#enqueue(bytes.subarray(at, at + slowSegmentBytes))
  }

  shutDown(): void {
    if (!this.#hasSentFin) this.#enqueue('fin')
    this.#hasSentFin = true
  }

  reset(): void {
    if (!this.#hasSentFin) this.#enqueue('reset')
    this.#hasSentFin = true
    this.release()
  }

  release(): void {
    this.isClosed = true
    this.owner.handles.delete(this)
    cancel(this.#probe)
    if (this.#peer) this.shutDown()
    else this.#isAborted = true
  }

  onPowerLoss(machine: SimulatedMachine): void {
    const isFromOutside = this.machine === this.owner.machine && this.remote.host === machine.address
    if (machine !== this.machine && !isFromOutside) return
    this.#isAborted = true
    this.#failSoon(socketError('read', 'ECONNRESET'))
  }

  /** As in Node.js, a delay below a second keeps the one that applies. */
  setKeepAlive(isOn: boolean, delayMs: number): void {
    const keepAliveMs = isOn ? delayMs - (delayMs % 1_000) || this.#keepAliveMs || usualKeepAliveMs : 0
    if (keepAliveMs === this.#keepAliveMs || this.isClosed) return
    this.#keepAliveMs = keepAliveMs
    cancel(this.#probe)
    if (isOn) this.#probeAfter(keepAliveMs, 0)
  }

  /** Only for events without an owner. */
  fail(error: Error): void {
    this.#isAborted = true
    this.#notify(() => this.receiver.onError(error))
  }

  #failSoon(error: Error): void {
    kernel().schedule(undefined, 0, () => this.fail(error))
  }

  #notify(run: () => void): void {
    kernel().enter(this.owner, () => {
      if (!this.isClosed) run()
    })
  }

  #delayMs(): number {
    return this.machine.network.delayMs(this.machine, this.remote.host)
  }

  #enqueue(content: Segment['content']): void {
    if (!this.isKnown) return
    const delayMs = this.#delayMs()
    const segment = { content, dueMs: kernel().nowMs + delayMs, isDelivered: false, next: undefined }
    if (this.#last) this.#last.next = segment
    else this.#first = segment
    this.#last = segment
    if (this.#peer && this.#first === segment) this.#transmitAfter(delayMs, segment)
  }

  #transmitAfter(delayMs: number, { content }: Segment): void {
    const queuedMs = this.machine.network.bottleneck(this.machine, this.remote.host)?.enqueue(content.length)
    kernel().schedule(undefined, delayMs + (queuedMs ?? 0), this.#transmit)
  }

  /** The first segment arrives, or is lost. All others wait behind it. */
  #isBlocked(target: SimulatedMachine): boolean {
    const { network } = this.machine
    return network.isBlocked(this.machine, this.remote.port) || network.isBlocked(target, this.local.port)
  }

  readonly #transmit = (): void => {
    const segment = this.#first
    const peer = this.#peer
    if (!segment || !peer || !this.isKnown) return
    const { network } = this.machine
    const { content } = segment
    const target = network.route(
      this.machine,
      this.remote.host,
      typeof content === 'string' ? 0 : content.length,
    )
    if (!target || this.#isBlocked(target)) return this.#retransmit()
    const isAnswered = network.carries(target, this.machine, 0)
    if (target !== peer.machine || !peer.isKnown) return isAnswered ? this.#takeReset() : this.#retransmit()
    if (isAnswered) this.#acknowledge(segment)
    else this.#retransmit()
    if (segment.isDelivered) return
    segment.isDelivered = true
    if (content === 'reset') this.#isAborted = true
    peer.#receive(content, this)
  }

  #acknowledge({ next }: Segment): void {
    const { nowMs } = kernel()
    this.#stalledMs = 0
    this.#heardMs = nowMs
    this.#first = next
    if (next) this.#transmitAfter(Math.max(0, next.dueMs - nowMs), next)
    else this.#last = undefined
  }

  #retransmit(): void {
    if (this.#stalledMs >= (this.isClosed ? orphanStalledMsMax : stalledMsMax)) {
      return this.#failSoon(socketError('read', 'ETIMEDOUT'))
    }
    const pauseMs = Math.min(this.#stalledMs + firstRetransmissionMs, retransmissionMsMax)
    this.#stalledMs += pauseMs
    kernel().schedule(undefined, pauseMs, this.#transmit)
  }

  #receive(content: Segment['content'], from: Endpoint): void {
    this.#heardMs = kernel().nowMs
    if (content === 'reset') return this.#takeReset()
    if (content === 'syn-ack') return this.#open(from)
    if (content === 'fin') {
      this.#hasGotFin = true
      return this.#notify(() => this.receiver.onEnd())
    }
    if (this.isClosed) return this.#enqueue('reset')
    kernel().enter(this.owner, () => {
      if (this.isClosed) return
      kernel().trace('tcp', content, { from: this.remote, to: this.local })
      this.usedMs = kernel().nowMs
      this.bytesRead += content.length
      this.receiver.onData(content)
    })
  }

  #open(peer: Endpoint): void {
    this.#peer = peer
    if (this.#first) kernel().schedule(undefined, this.#delayMs(), this.#transmit)
    this.#notify(() => this.receiver.onOpen())
  }

  /** Node.js no longer reads after the end of the data, so it notices only at the next write. */
  #takeReset(): void {
    if (this.#hasGotFin) this.#isAborted = true
    else this.fail(socketError('read', 'ECONNRESET'))
  }

  #probeAfter(delayMs: number, lostProbes: number): void {
    this.#probe = kernel().schedule(undefined, delayMs, () => this.#sendProbe(lostProbes))
  }

  #sendProbe(lostProbes: number): void {
    const peer = this.#peer
    if (!this.isKnown) return
    if (!peer || this.#first) return this.#probeAfter(this.#keepAliveMs, 0)
    const leftMs = this.#heardMs + this.#keepAliveMs - kernel().nowMs
    if (leftMs >= 1) return this.#probeAfter(leftMs, 0)
    if (lostProbes === probesMax) return this.fail(socketError('read', 'ETIMEDOUT'))
    const { network } = this.machine
    const target = network.route(this.machine, this.remote.host, 0)
    if (!target || !network.carries(target, this.machine, 0) || this.#isBlocked(target))
      return this.#probeAfter(probeIntervalMs, lostProbes + 1)
    if (target !== peer.machine || !peer.isKnown) return this.#takeReset()
    this.#probeAfter(this.#keepAliveMs, 0)
  }
}
