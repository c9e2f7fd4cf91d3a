/** Processes that run a function instead of an agent, for the tests of the host. */
import { kernel } from './kernel/kernel.ts'
import { Process } from './kernel/process.ts'
import type { SimulatedMachine } from './machine.ts'
import { simulate } from './simulate.ts'
import type { Machine, Simulation, Undo, World } from './world.ts'

/** Rejects if the run fails. */
export async function simulated<T>(
  scenario: (world: World) => Promise<T>,
  settings?: Partial<Simulation>,
): Promise<T> {
  const { outcome } = await simulate({ seed: 1, bundles: {}, ...settings }, scenario)
  if ('error' in outcome) throw outcome.error
  return outcome.value
}

export class SampleProcess {
  /** What it has not caught. */
  crash: unknown
  readonly #machine: SimulatedMachine
  readonly #process: Process

  constructor(machine: Machine) {
    this.#machine = machine as SimulatedMachine
    this.#process = new Process('sample', this.#machine, (error) => {
      this.crash = error
      this.kill()
    })
    this.#machine.killers.add(this.kill)
  }

  /** The scenario goes on in an event of its own. It never does if the process ends first. */
  run<T>(work: () => Promise<T> | T): Promise<T> {
    return new Promise((resolve) => {
      kernel().schedule(this.#process, 0, () => {
        const result = Promise.resolve().then(work)
        const report = (): unknown => kernel().schedule(this.#machine.host.scenario, 0, () => resolve(result))
        result.then(report, report)
      })
    })
  }

  pause(): Undo {
    return this.#process.pause()
  }

  readonly kill = (): void => this.#process.end()
}
