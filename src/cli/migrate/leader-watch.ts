/** Continuously observes Consul's leader, including during copies, until it is the last server. */
import { setTimeout as sleep } from 'node:timers/promises'
import { primaryError, TransientCliError, CliError } from '../cli-error.ts'
import { presenceOf, type Consul } from './consul.ts'
import type { ServerStatus } from './agent-status.ts'
import { LastServer, type Presence, type Verdict } from './last-server.ts'

export interface View {
  /** The HTTP API address of the observed server. */
  readonly address: string
  readonly status: ServerStatus
  readonly verdict: Verdict
}

const everyMs = 200

export class LeaderWatch {
  readonly #consul: Consul
  readonly #assumesStopped: boolean
  readonly #last = new LastServer()
  #address: string | undefined
  #servers: readonly string[] = []
  #next = Promise.withResolvers<View>()
  /** Whether the leader was ever found. */
  #hasLed = false
  #isOver = false

  /** `assumesStopped`: treat unresponsive servers as stopped. */
  constructor(consul: Consul, assumesStopped: boolean) {
    this.#consul = consul
    this.#assumesStopped = assumesStopped
    this.#next.promise.catch(() => {})
  }

  start(): void {
    void this.#run()
  }

  stop(): void {
    this.#isOver = true
  }

  /** The next observation, begun after this call. Rejects with a `CliError` if no leader can be observed. */
  async next(): Promise<View> {
    // Skip an observation that may already be in progress.
    await this.#next.promise.catch(() => {})
    return this.#next.promise
  }

  async #run(): Promise<void> {
    while (!this.#isOver) {
      await sleep(everyMs)
      const view = this.#look()
      const { resolve } = this.#next
      await view.catch(() => {})
      this.#next = Promise.withResolvers<View>()
      this.#next.promise.catch(() => {})
      resolve(view)
    }
  }

  async #look(): Promise<View> {
    try {
      const address = (this.#address ??= await this.#findLeader())
      // Probe the others first: a leader that responds after they have stopped is certainly the last one.
      const others = await this.#presences()
      const nowMs = performance.now()
      const status = (await this.#status(address)) as ServerStatus
      const verdict = this.#last.observe({ nowMs, status, others })
      this.#hasLed ||= verdict.is === 'leading'
      if (verdict.is === 'moved') this.#address = undefined
      return { address, status, verdict }
    } catch (error) {
      this.#address = undefined
      throw error
    }
  }

  async #status(address: string): ReturnType<Consul['status']> {
    const status = await this.#consul.status(address)
    if ('servers' in status) {
      this.#servers = status.servers.map((server) => server.address)
      this.#consul.learn(this.#servers)
    }
    return status
  }

  async #presences(): Promise<ReadonlyMap<string, Presence>> {
    const found = await Promise.all(
      this.#servers.map(async (address): Promise<[string, Presence]> => {
        const presence = await presenceOf(address)
        return [address, presence === 'unknown' && this.#assumesStopped ? 'stopped' : presence]
      }),
    )
    return new Map(found)
  }

  /** The HTTP address of the leader, or of any server if there is none. */
  async #findLeader(): Promise<string> {
    const found = await Promise.all(
      this.#consul.addresses.map((address) =>
        this.#status(address).then(
          (status) => ({ address, status, problem: undefined }),
          (problem: unknown) => ({ address, status: undefined, problem }),
        ),
      ),
    )
    const leader = found.find(({ status }) => status?.leads)
    if (leader) return leader.address
    const named = found.find(({ status }) => status?.leaderAddress)?.status?.leaderAddress
    if (named) return this.#reachable(named)
    const follower = found.find(({ status }) => status && 'servers' in status)
    if (follower) return follower.address
    throw primaryError(found.map(({ problem }) => problem))
  }

  /** Until they elect a new leader, the other servers still report the one that has stopped. */
  async #reachable(leader: string): Promise<string> {
    const address = this.#consul.addressOfServer(leader)
    await this.#status(address).catch(async (error: Error) => {
      const onItsHost = 'this command on its host, with the address http://127.0.0.1:8500'
      if ((await presenceOf(leader)) !== 'running') {
        const sentence = `The Consul leader, ${leader}, is not responding. If it is running, start ${onItsHost}`
        throw new TransientCliError(sentence)
      }
      const Kind = this.#hasLed ? TransientCliError : CliError
      throw new Kind(
        `${error.message}\nThe last copy needs the HTTP API of the leader, ${leader}. Run ${onItsHost}`,
      )
    })
    return address
  }
}
