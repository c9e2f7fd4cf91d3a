/** The process of an agent: what `src/cli/main.ts` and the operating system do for the command. */
import { EventEmitter } from 'node:events'
import type { CliEnvironment } from '../../../src/cli/environment.ts'
import { kernel, notSimulated } from './kernel/kernel.ts'
import { Process } from './kernel/process.ts'
import type { SimulatedMachine } from './machine.ts'
import { loadProgram } from './program.ts'
import type { AgentProcess, Exit, Release, Signal, Undo } from './world.ts'

interface Launch {
  readonly flags: readonly string[]
  readonly release: Release
  readonly onOutput: (line: string) => void
}

const killed: Exit = { code: undefined, crash: undefined }

export const startAgent = (machine: SimulatedMachine, launch: Launch): AgentProcess =>
  new Agent(machine, launch)

class Agent implements AgentProcess {
  readonly exited: Promise<Exit>
  readonly #reportExit: (exit: Exit) => void
  readonly #launch: Launch
  readonly #machine: SimulatedMachine
  readonly #signals = new EventEmitter()
  readonly #process: Process
  readonly #kill = (): void => this.#exit(killed)

  constructor(machine: SimulatedMachine, launch: Launch) {
    const { promise, resolve } = Promise.withResolvers<Exit>()
    this.exited = promise
    this.#reportExit = resolve
    this.#launch = launch
    this.#machine = machine
    const bundle = machine.host.simulation.bundles[launch.release]
    if (bundle === undefined)
      throw new Error(`no bundle of ${launch.release}; add it to the releases of buildBundles`)
    this.#process = new Process('agent', machine, (error) =>
      this.#exit({ code: 1, crash: (error as Error | undefined)?.stack ?? String(error) }),
    )
    machine.killers.add(this.#kill)
    const startMs = 20 + 200 * kernel().random.next()
    kernel().schedule(this.#process, startMs, () => void this.#main(bundle).catch(this.#process.crash))
  }

  signal(signal: Signal): void {
    if (this.#signals.listenerCount(signal) === 0) return this.#kill()
    kernel().schedule(this.#process, 0, () => this.#signals.emit(signal) || this.#kill())
  }

  pause(): Undo {
    return this.#process.pause()
  }

  async #main(bundle: string): Promise<void> {
    const { flags, release } = this.#launch
    const isIsolated = this.#machine.host.simulation.isolatesModules === true
    const program = loadProgram(release, bundle, isIsolated)
    const cli: CliEnvironment = {
      program: 'proconsul',
      environment: {},
      color: false,
      print: (data) => this.#print(data.toString()),
      printError: (line) => this.#print(line),
      startAgent: program.startAgent,
      readInput: () => notSimulated('the standard input'),
      readLines: () => notSimulated('the standard input'),
      startProgram: () => notSimulated('another program'),
      recovery: { read: () => notSimulated('recovery'), write: () => notSimulated('recovery') },
      ...program.signalsOf(this.#signals, program.system),
    }
    try {
      const outcome = await program.agent.run(flags, cli)
      this.#exit({ code: typeof outcome === 'number' ? outcome : 0, crash: undefined })
    } catch (error) {
      if (!(error instanceof program.CliError)) throw error
      this.#print(error.message)
      this.#exit({ code: error.exitCode, crash: undefined })
    }
  }

  #print(text: string): void {
    if (!this.#process.isAlive) return
    kernel().trace('log', text)
    const { onOutput } = this.#launch
    kernel().schedule(this.#machine.host.scenario, 0, () => {
      for (const line of text.split('\n')) if (line !== '') onOutput(line)
    })
  }

  #exit(exit: Exit): void {
    if (!this.#process.isAlive) return
    this.#process.end()
    this.#signals.removeAllListeners()
    this.#machine.killers.delete(this.#kill)
    kernel().schedule(this.#machine.host.scenario, 0, () => this.#reportExit(exit))
  }
}
