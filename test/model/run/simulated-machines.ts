/** Machines of the simulated host. */
import type { AgentProcess, Disk, Machine, Release, Signal, World } from '../../cluster-sim/host/world.ts'
import { agentFlags } from '../../support/agent-process.ts'
import { eventually, PermanentError } from '../../support/eventually.ts'
import { send } from './http.ts'
import type { Agent, Machines } from './machines.ts'

const machinesInNet = 254

export class SimulatedMachines implements Machines {
  readonly net = '10.1.0'
  readonly program = undefined
  readonly folder = '/var/lib/model'
  readonly #byAddress = new Map<string, Machine>()
  readonly #releaseOf: (name: string) => Release

  constructor(world: World, releaseOf: (name: string) => Release) {
    this.#releaseOf = releaseOf
    for (let number = 1; number <= machinesInNet; number++)
      this.#byAddress.set(`${this.net}.${number}`, world.addMachine(`${this.net}.${number}`))
  }

  agent(host: string, name: string, flags: readonly string[]): Agent {
    return new SimulatedAgent(this.#byAddress.get(host) as Machine, name, flags, this.#releaseOf(name))
  }

  writeFile(path: string, text: string): void {
    for (const { disk } of this.#byAddress.values()) disk.write(path, text)
  }
}

export class SimulatedAgent implements Agent {
  readonly host: string
  readonly name: string
  readonly disk: Disk
  output = ''
  /** What the next start runs. */
  release: Release
  readonly #launch: () => AgentProcess
  #process: AgentProcess | undefined

  constructor(machine: Machine, name: string, flags: readonly string[], release: Release) {
    this.host = machine.address
    this.name = name
    this.disk = machine.disk
    this.release = release
    const all = [...agentFlags(this.host, name), ...flags]
    this.#launch = () => machine.startAgent(all, this.release, (line) => (this.output += `${line}\n`))
  }

  async start(): Promise<void> {
    let hasEnded = false
    this.#process = this.#launch()
    void this.#process.exited.then(({ crash }) => {
      hasEnded = true
      if (crash) this.output += `${crash}\n`
    })
    await eventually(`${this.name} answers`, async () => {
      if (hasEnded) throw new PermanentError(`${this.name} has ended:\n${this.output}`)
      // 403: it checks what callers may do.
      return [200, 403].includes((await send(this.host, 'GET /v1/agent/self', { token: '' })).status)
    })
  }

  async kill(signal: Signal = 'SIGKILL'): Promise<unknown> {
    this.#process?.signal(signal)
    return this.#process?.exited
  }
}
