import { startAgent } from './agent-process.ts'
import { SimulatedDisk } from './disk/disk.ts'
import { kernel } from './kernel/kernel.ts'
import { uuidFrom } from './modules/crypto.ts'
import type { SimulatedNetwork } from './network/network.ts'
import { PortTable } from './network/port-table.ts'
import type { Listener } from './network/tcp-handshake.ts'
import type { UdpSocket } from './network/udp.ts'
import type { AgentProcess, Machine, Release } from './world.ts'
import type { Host } from './host.ts'

export class SimulatedMachine implements Machine {
  readonly host: Host
  readonly network: SimulatedNetwork
  readonly hostName: string
  readonly disk = new SimulatedDisk()
  readonly tcpPorts = new PortTable<Listener>()
  readonly udpPorts = new PortTable<UdpSocket>()
  /** Ends each of its processes. */
  readonly killers = new Set<() => void>()
  clockOffsetMs = 0
  lookupMs = 1
  isOn = false
  bootedMs = 0
  /** A connection from before the last one is unknown to the machine. */
  powerLosses = 0
  #address: string

  constructor(host: Host, address: string, hostName: string) {
    this.host = host
    this.network = host.network
    this.hostName = hostName
    this.#address = address
    this.disk.write('/proc/self/limits', 'Max open files  65536\n')
    this.disk.write('/proc/self/status', 'RssAnon: 100000 kB\n')
    this.disk.write('/proc/self/fd/0', '')
    this.disk.makeFolders('/tmp')
    this.powerOn()
  }

  get address(): string {
    return this.#address
  }

  set address(address: string) {
    if (address === this.#address) return
    if (this.isOn) throw new Error(`${this.#address} is on; power it off before changing its address`)
    // Only the scenario's are left.
    this.tcpPorts.widen(this.#address)
    this.udpPorts.widen(this.#address)
    this.#address = address
  }

  startAgent(flags: readonly string[], release: Release, onOutput: (line: string) => void): AgentProcess {
    if (!this.isOn) throw new Error(`${this.#address} is off; power it on before starting an agent`)
    return startAgent(this, { flags, release, onOutput })
  }

  powerOff(): void {
    if (!this.isOn) return
    this.isOn = false
    this.powerLosses++
    this.network.detach(this)
    for (const kill of this.killers) kill()
    for (const handle of this.host.scenario.handles) handle.onPowerLoss?.(this)
    this.disk.losePower()
  }

  powerOn(): void {
    if (this.isOn) return
    this.network.attach(this)
    this.isOn = true
    this.bootedMs = kernel().nowMs
    this.disk.write('/proc/sys/kernel/random/boot_id', `${uuidFrom(kernel().random)}\n`)
  }
}
