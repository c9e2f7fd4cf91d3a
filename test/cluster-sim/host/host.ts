import { kernel } from './kernel/kernel.ts'
import { Process } from './kernel/process.ts'
import { SimulatedMachine } from './machine.ts'
import { SimulatedNetwork } from './network/network.ts'
import { UdpSocket } from './network/udp.ts'
import type { Machine, Simulation, World } from './world.ts'

/** Where the scenario's connections start if they name no `localAddress`. No fault can be aimed at it. */
const scenarioAddress = '192.0.2.1'

/** The world of one run. */
export class Host implements World {
  readonly simulation: Simulation
  readonly network = new SimulatedNetwork()
  readonly scenario: Process
  readonly #kernel = kernel()
  readonly #machines: SimulatedMachine[] = []

  constructor(simulation: Simulation) {
    this.simulation = simulation
    this.scenario = new Process('scenario', this.addMachine(scenarioAddress), (thrown) => {
      const error = thrown instanceof Error ? thrown : new Error(String(thrown))
      kernel().finish({ error })
    })
  }

  get nowMs(): number {
    return this.#kernel.nowMs
  }

  addMachine(address: string): SimulatedMachine {
    const machine = new SimulatedMachine(this, address, `machine-${this.#machines.length}`)
    this.#machines.push(machine)
    return machine
  }

  /** The one that is on, or else the newest. */
  machineAt(address: string): SimulatedMachine | undefined {
    return (
      this.network.machineAt(address) ?? this.#machines.findLast((machine) => machine.address === address)
    )
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => kernel().schedule(this.scenario, ms > 0 ? ms : 0, resolve))
  }

  exchange(
    from: Machine,
    to: { host: string; port: number },
    bytes: Uint8Array,
    timeoutMs: number,
  ): Promise<Buffer | undefined> {
    return new Promise((resolve) => {
      const socket = new UdpSocket(from as SimulatedMachine)
      const finish = (answer?: Buffer): void => {
        clearTimeout(timer)
        socket.release()
        resolve(answer)
      }
      const timer = setTimeout(finish, timeoutMs)
      socket.on('message', finish).send(bytes, to.port, to.host)
    })
  }
}
