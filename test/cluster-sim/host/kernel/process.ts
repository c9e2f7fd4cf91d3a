import type { OpenFile } from '../disk/open-file.ts'
import type { SimulatedMachine } from '../machine.ts'
import type { Undo } from '../world.ts'
import type { Event } from './event-queue.ts'
import { Fault } from './fault.ts'
import { kernel } from './kernel.ts'
import type { Random } from './random.ts'
import { ThreadPool } from './thread-pool.ts'

/** A socket or an open file. */
export interface Handle {
  /** What the operating system does when the process ends. Runs no code of the process. */
  release(): void
  /** Only for the scenario, which outlives its machines. */
  onPowerLoss?(machine: SimulatedMachine): void
}

export class Process {
  readonly id = kernel().nextProcessId()
  readonly startedMs = kernel().nowMs
  readonly name: string
  readonly machine: SimulatedMachine
  readonly random: Random
  readonly crash: (error: unknown) => void
  readonly threads = new ThreadPool(this)
  readonly handles = new Set<Handle>()
  /** The values of `processLocal`. */
  readonly locals: (object | undefined)[] = []
  readonly files = new Map<number, OpenFile>()
  lastDescriptor = 2
  isAlive = true
  /** The events that became due during a pause. Undefined while the process runs. */
  missed: Event[] | undefined
  readonly #pauses = new Fault()

  constructor(program: string, machine: SimulatedMachine, crash: (error: unknown) => void) {
    this.name = `${program}[${this.id}]@${machine.address}`
    this.machine = machine
    this.crash = crash
    this.random = kernel().randomFor(`process ${this.id}`)
  }

  /** The promises of the event in which a process ends still run, and may open something. */
  hold(handle: Handle): void {
    if (this.isAlive) this.handles.add(handle)
    else handle.release()
  }

  pause(): Undo {
    this.missed ??= []
    return this.#pauses.begin(() => {
      kernel().replay(this.missed ?? [])
      this.missed = undefined
    })
  }

  end(): void {
    this.isAlive = false
    for (const handle of this.handles) handle.release()
    this.handles.clear()
    this.locals.length = 0
  }
}
