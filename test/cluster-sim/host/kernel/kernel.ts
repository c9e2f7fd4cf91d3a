/** Virtual time and the event loop. An event runs in one process, and so do all ticks and promises that it causes. */
import { crc32 } from 'node:zlib'
import { BusyLoop, NotSimulated } from '../errors.ts'
import type { Connection, Result, Simulation, TraceKind } from '../world.ts'
import { EventQueue, type Event } from './event-queue.ts'
import type { Process } from './process.ts'
import { Random } from './random.ts'

/** Runs all pending promise jobs, and reports unhandled rejections. Node.js has no public function for this. */
const runMicrotasks = (process as unknown as { _tickCallback: () => void })._tickCallback

const usualEventsPerSecondMax = 1_000_000
const ticksPerEventMax = 1_000_000

let running: Kernel | undefined

export const isSimulating = (): boolean => running !== undefined

export function kernel(): Kernel {
  if (!running) throw new Error('the simulation has ended; use its world only inside the scenario')
  return running
}

/** The process whose code is running. */
export function current(): Process {
  const { current: process } = kernel()
  if (!process)
    throw new Error('a module uses its process while it is loaded; wrap that state in processLocal')
  return process
}

/** Fails the run even if the caller catches the error. */
export function notSimulated(what: string): never {
  const error = new NotSimulated(`${what} is not simulated; see test/cluster-sim/host/DESIGN.md`)
  running?.finish({ error })
  throw error
}

export class Kernel {
  nowMs = 0
  /** Undefined while the network or a disk works, and while a module is loaded for all processes. */
  current: Process | undefined
  /** For the network and the disks. Each process has its own. */
  readonly random: Random
  /** A later tick of the same event may still handle them. */
  readonly rejections = new Map<Promise<unknown>, unknown>()
  readonly #simulation: Simulation
  readonly #queue = new EventQueue()
  #ticks: (() => void)[] = []
  #outcome: Result<unknown>['outcome'] | undefined
  #lastOrder = 0
  #lastProcessId = 0
  #hash = 0
  #events = 0
  #secondEndsMs = 0
  #eventsLeftInSecond = 0

  constructor(simulation: Simulation) {
    this.#simulation = simulation
    this.random = this.randomFor('host')
  }

  randomFor(purpose: string): Random {
    return new Random(`${this.#simulation.seed} ${purpose}`)
  }

  nextProcessId(): number {
    return ++this.#lastProcessId
  }

  schedule(owner: Process | undefined, delayMs: number, run: () => void): Event {
    const event = { atMs: this.nowMs + delayMs, order: ++this.#lastOrder, owner, run }
    this.#queue.push(event)
    return event
  }

  /** Runs the events that a paused process has missed, before all others. */
  replay(missed: readonly Event[]): void {
    for (const [at, event] of missed.entries()) {
      event.atMs = this.nowMs
      event.order = at - missed.length
      this.#queue.push(event)
    }
  }

  /** Continues an event without an owner in a process. An event may enter only one. */
  enter(owner: Process, run: () => void): void {
    if (!owner.isAlive) return
    if (owner.missed) return void owner.missed.push({ atMs: this.nowMs, order: 0, owner, run })
    this.current = owner
    run()
  }

  nextTick(run: () => void): void {
    this.#ticks.push(run)
  }

  /** For work that only the first process of many runs does, and that must therefore leave no mark on it. */
  outsideProcess<T>(work: () => T): T {
    const { current: process } = this
    this.current = undefined
    try {
      return work()
    } finally {
      this.current = process
    }
  }

  /** Adds to the hash of the run. */
  trace(kind: TraceKind, data: string | Uint8Array, connection?: Connection): void {
    if (data.length > 0) this.#hash = crc32(data, this.#hash)
    this.#simulation.onTrace?.({
      atMs: this.nowMs,
      process: this.current?.name,
      kind,
      data,
      connection,
      hash: this.#hash,
    })
  }

  /** The first outcome counts. */
  finish(outcome: Result<unknown>['outcome']): void {
    this.#outcome ??= outcome
  }

  /** For an exception that nothing caught. */
  crash(error: unknown): void {
    if (this.current) this.current.crash(error)
    else this.finish({ error: new Error('the host has failed', { cause: error }) })
  }

  /** Must not be called from a promise job, inside which no other can run. The real event loop stands still meanwhile. */
  run(start: () => void): Result<unknown> {
    // oxlint-disable-next-line typescript/no-this-alias
    running = this
    try {
      start()
      while (!this.#outcome) this.#step()
      const hash = this.#hash.toString(16).padStart(8, '0')
      return { outcome: this.#outcome, hash, simulatedMs: this.nowMs, events: this.#events }
    } finally {
      running = undefined
    }
  }

  #step(): void {
    const event = this.#queue.pop()
    if (!event) return this.finish({ error: new Error('the scenario waits, but nothing is left to happen') })
    const { owner, run } = event
    if (!run || owner?.isAlive === false) return
    if (owner?.missed) return void owner.missed.push(event)
    this.nowMs = event.atMs
    this.current = owner
    this.#count(owner)
    this.#attempt(run)
    if (this.current) this.#drain()
  }

  #count(owner: Process | undefined): void {
    this.#events++
    this.#hash = (Math.imul(this.#hash, 31) + ((this.nowMs * 1_000) | 0) + (owner?.id ?? 0)) >>> 0
    const eventsMax = this.#simulation.eventsPerSecondMax ?? usualEventsPerSecondMax
    if (this.nowMs >= this.#secondEndsMs) {
      this.#secondEndsMs = this.nowMs + 1_000
      this.#eventsLeftInSecond = eventsMax
    }
    if (--this.#eventsLeftInSecond < 0) this.#failAsBusy(`more than ${eventsMax} events in one second`)
  }

  #drain(): void {
    let count = 0
    do {
      while (this.#ticks.length > 0) {
        const ticks = this.#ticks
        this.#ticks = []
        count += ticks.length
        // Even then the promises must run, or they would do so after the run, with the real globals.
        if (count > ticksPerEventMax) this.#failAsBusy('an endless chain of ticks')
        else this.#runTicks(ticks)
      }
      runMicrotasks()
    } while (this.#ticks.length > 0)
    if (this.rejections.size === 0) return
    this.crash(this.rejections.values().next().value)
    this.rejections.clear()
  }

  #runTicks(ticks: readonly (() => void)[]): void {
    for (const tick of ticks) if (this.current?.isAlive) this.#attempt(tick)
  }

  #attempt(run: () => void): void {
    try {
      run()
    } catch (error) {
      this.crash(error)
    }
  }

  #failAsBusy(problem: string): void {
    const place = `at ${Math.round(this.nowMs)} ms, the last in ${this.current?.name ?? 'the network or a disk'}`
    this.finish({ error: new BusyLoop(`${problem}, ${place}`) })
  }
}
