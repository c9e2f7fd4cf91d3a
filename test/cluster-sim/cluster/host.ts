/** A machine with its agent, which a service manager restarts on failure. */
import { Agent } from 'node:http'
import { lastRelease, type AgentProcess, type Machine, type Release, type Signal } from '../host/world.ts'
import type { Run } from '../run.ts'
import { patienceMs } from '../scores/scores.ts'
import { judgeCall } from '../users/failover.ts'
import { configOf } from './config.ts'
import { isFailure, jsonOf, send, type Reply, type Sending } from './http.ts'
import { secrets } from './tokens.ts'

export type Datacenter = 'east' | 'west'

export interface Role {
  readonly isServer: boolean
  readonly datacenter: Datacenter
}

export const [dataDir, peersFile, backupFile] = ['/data', '/data/raft/peers.json', '/backups/latest.snap']
export const nodeIdFile = '/data/node-id'
const configFile = '/etc/agent.json'
const restartMs = 3_000
const outputLinesMax = 200

export class Host {
  name: string
  readonly isServer: boolean
  readonly datacenter: Datacenter
  readonly machine: Machine
  /** It runs the last release, whichever release the run tests. */
  isOld = false
  hasRunLastRelease = false
  /** Settings of this host alone. */
  readonly config: Record<string, unknown> = {}
  readonly tokens: { agent?: string | undefined; dns?: string | undefined } = {}
  wasRenamed = false
  /** It is off for good. */
  isRetired = false
  /** An operation controls its process. */
  isBusy = false
  /** Since when the present process runs without a pause. */
  runningSinceMs = Infinity
  /** Since when the present process serves. On a slow disk, its start takes long. */
  readySinceMs = Infinity
  startedMs = -Infinity
  reloadedMs = -Infinity
  /** The last lines of its log, also from earlier processes. */
  readonly output: string[] = []
  readonly #run: Run
  readonly #connections = new Agent({ keepAlive: true })
  #process: AgentProcess | undefined
  #isWanted = false

  constructor(run: Run, name: string, role: Role, machine: Machine) {
    this.#run = run
    this.name = name
    this.isServer = role.isServer
    this.datacenter = role.datacenter
    this.machine = machine
  }

  get address(): string {
    return this.machine.address
  }

  /** Its agent has had a second to start, and is not paused. */
  get isServing(): boolean {
    return this.#run.world.nowMs > this.runningSinceMs + 1_000
  }

  get release(): Release {
    return this.isOld ? lastRelease : this.#run.release
  }

  start(): void {
    this.#isWanted = true
    if (this.#process) return
    this.#writeConfig()
    const process = this.machine.startAgent([`-config-file=${configFile}`], this.release, (line) => {
      if (line.includes('agent running!')) this.readySinceMs = this.#run.world.nowMs
      if (this.output.push(line) > outputLinesMax) this.output.shift()
      this.#run.log(this, line)
    })
    this.#process = process
    this.hasRunLastRelease ||= this.release === lastRelease
    this.runningSinceMs = this.startedMs = this.#run.world.nowMs
    if (this.isServer) this.#run.cluster.serverStartsMs.push(this.runningSinceMs)
    void process.exited.then(({ crash }) => this.#onExit(crash))
  }

  /** Resolves when the process has ended. Without a signal, the caller ends it. */
  async stop(signal?: Signal): Promise<void> {
    this.#isWanted = false
    if (signal) this.#process?.signal(signal)
    await this.#process?.exited
  }

  async powerOff(): Promise<void> {
    const stopped = this.stop()
    this.machine.powerOff()
    await stopped
  }

  async pause(forMs: number): Promise<void> {
    const resume = this.#process?.pause()
    this.runningSinceMs = Infinity
    await this.#run.world.sleep(forMs)
    resume?.()
    if (this.#process) this.runningSinceMs = this.#run.world.nowMs
  }

  /** An agent that is still starting would die of the signal, so this waits until it answers or has ended. */
  async reload(): Promise<void> {
    for (; this.#process; await this.#run.world.sleep(1_000)) {
      this.#writeConfig()
      // It takes effect at some point before the reply, which may wait for a leader.
      this.reloadedMs = this.#run.world.nowMs
      const reply = await this.ask('PUT /v1/agent/reload', { token: secrets.recovery })
      this.reloadedMs = this.#run.world.nowMs
      if (reply.status === 200) return
    }
  }

  /** As an operator on this host, unless another token is given. */
  async ask(line: string, sending: Sending = {}): Promise<Reply> {
    if (!this.machine.isOn) return { status: 0, headers: {}, body: Buffer.from('the host is off') }
    const isCounted = sending.token === secrets.programs && this.isServing
    const askedMs = this.#run.world.nowMs
    const lateMs = line.includes('wait=') ? Infinity : askedMs + patienceMs
    const reply = await send(this.#connections, this.address, line, { token: secrets.management, ...sending })
    if (isCounted && (isFailure(reply) || this.#run.world.nowMs > lateMs)) this.#run.scores.failedCalls++
    judgeCall(this.#run, { host: this, line, sending, askedMs, reply })
    return reply
  }

  /** Undefined unless the status is 200. */
  async get<T>(target: string, sending?: Sending): Promise<T | undefined> {
    const reply = await this.ask(`GET ${target}`, sending)
    return reply.status === 200 ? jsonOf<T>(reply) : undefined
  }

  /** By code. Undefined if the agent does not answer. */
  async conditions(): Promise<Record<string, string> | undefined> {
    type Self = { Stats: { conditions?: Record<string, string> } }
    const self = await this.get<Self>('/v1/agent/self', { token: secrets.recovery })
    return self && (self.Stats.conditions ?? {})
  }

  #writeConfig(): void {
    this.machine.disk.write(configFile, JSON.stringify(configOf(this, this.#run.cluster)))
  }

  async #onExit(crash: string | undefined): Promise<void> {
    this.#process = undefined
    this.runningSinceMs = this.readySinceMs = Infinity
    if (crash) this.#run.fail('no-crash', `${this.name} crashes: ${crash}`)
    if (!this.#isWanted) return
    // An agent may refuse to run, but that is only excused while something else disturbs its host.
    if (this.#run.disruptions.isCalm(this, 0)) this.#run.fail('no-crash', `${this.name} ends without a cause`)
    const end = this.#run.disruptions.begin([this], { aftermathMs: 15_000, mayShow: ['failing'] })
    await this.#run.world.sleep(restartMs)
    end()
    if (this.#isWanted) this.start()
  }
}
