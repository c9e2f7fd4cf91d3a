/**
 * Determines which servers in other datacenters are reachable. A request may take as long as it needs, but the server
 * handling it must confirm within seconds that it is still reachable. Gossip needs a minute or more to detect the
 * failure of a distant server.
 */
import { apiCall } from '../ports/request.ts'
import type { Clock } from '../base/clock.ts'
import { failure, isFailure } from '../base/failure.ts'
import type { AgentLink } from '../agent/link/index.ts'
import { LostServers } from '../agent/membership/lost-servers.ts'
import { routedHeader } from '../ports/route.ts'
import type { ServerMember } from '../agent/membership/tags.ts'

/** Most responses arrive within this time. */
const probeDelayMs = 500
/** Interval of probes during a request. */
const probeIntervalMs = 2_000
/** On a slow link, the first response over a new connection takes four round trips. */
const silentMs = 2_500
/** If this process was suspended, the whole time counts as one step. */
const stepMs = 500
/** Probe results are shared between requests for this long. */
const retentionMs = 500
/** About the time that gossip needs to detect the failure of a distant server. */
const avoidMs = 30_000

interface Parts {
  /** Carries the requests. */
  readonly link: AgentLink
  /** Carries only probes, so that they never wait behind a long body. */
  readonly probes: AgentLink
  readonly clock: Clock
}

const isSilence = (error: unknown): boolean => isFailure(error, 'link.timeout')

export class Reachability {
  readonly #parts: Parts
  /** Includes unresponsive servers and servers without a leader. */
  readonly lost: LostServers
  /** Probes in progress or just finished, by address. False if the server has no leader; rejected if it did not respond. */
  readonly #probes = new Map<string, Promise<boolean>>()
  readonly #linkProbes = new Map<string, Promise<boolean>>()

  constructor(parts: Parts) {
    this.#parts = parts
    this.lost = new LostServers(parts.clock, avoidMs)
  }

  /** Probes a server for the benefit of later requests. */
  look(server: ServerMember, datacenter: string): void {
    void this.#probe(server, datacenter).catch(() => {})
  }

  /** The first of these servers that responds to a probe; undefined if none does. */
  async firstOf(servers: readonly ServerMember[], datacenter: string): Promise<ServerMember | undefined> {
    const answers = servers.map(async (server) => {
      await this.#probe(server, datacenter)
      return server
    })
    return Promise.any(answers).catch(() => undefined)
  }

  /** Whether one of these lost servers responds again. Requests then go straight to it. */
  async recover(servers: readonly ServerMember[], datacenter: string): Promise<boolean> {
    const server = await this.firstOf(servers, datacenter)
    if (server) this.lost.delete(server.address)
    return server !== undefined
  }

  /**
   * Call when `server` receives a request. If it stops responding, its connection is closed. The returned function
   * ends this. `others` are probed too, so that a replacement is known by then. `onBetter` gets one that has a leader while
   * `server` has none. `onDoubt` is called when a probe is late, well before the server is given up.
   */
  watch(
    server: ServerMember,
    others: () => readonly ServerMember[],
    datacenter: string,
    onBetter: (other: ServerMember) => void,
    onDoubt: () => void,
  ): () => void {
    const { clock, link } = this.#parts
    let isOver = false
    const check = async (): Promise<void> => {
      for (const other of others()) this.look(other, datacenter)
      try {
        const stopDoubting = clock.after(probeDelayMs, onDoubt)
        const hasLeader = await this.#probe(server, datacenter).finally(stopDoubting)
        for (const other of hasLeader ? [] : others())
          this.#probe(other, datacenter).then(
            (isBetter) => isBetter && !isOver && onBetter(other),
            () => {},
          )
      } catch (error) {
        if (isSilence(error) || (await this.#isLinkSilent(server, datacenter)))
          return link.hangUp(server.address, datacenter)
      }
      if (!isOver) stop = clock.after(probeIntervalMs, () => void check())
    }
    let stop = clock.after(probeDelayMs, () => void check())
    return () => {
      isOver = true
      stop()
    }
  }

  /**
   * A refused probe has two causes. A server that is shutting down still finishes its requests, and declines a question on
   * their connection at once. Behind a firewall that rejects packets, that connection is silent.
   */
  #isLinkSilent({ address }: ServerMember, datacenter: string): Promise<boolean> {
    return this.#linkProbes.getOrInsertComputed(address, () =>
      this.#sendProbe(this.#parts.link, address, datacenter)
        .then(() => false, isSilence)
        .finally(() => this.#linkProbes.delete(address)),
    )
  }

  #probe(server: ServerMember, datacenter: string): Promise<boolean> {
    const { address } = server
    const known = this.#probes.get(address)
    if (known) return known
    const call = this.#sendProbe(this.#parts.probes, address, datacenter)
    const forget = (): void => void this.#parts.clock.after(retentionMs, () => this.#probes.delete(address))
    call.then(forget, () => {
      this.lost.add(address)
      forget()
    })
    this.#probes.set(address, call)
    return call
  }

  async #sendProbe(link: AgentLink, address: string, datacenter: string): Promise<boolean> {
    const { clock } = this.#parts
    const question = { ...apiCall('GET /v1/status/leader'), headers: { [routedHeader]: '1' } }
    const { cancellation } = question
    let stepsLeft = silentMs / stepMs
    const step = (): void => {
      stepsLeft--
      if (stepsLeft === 0) cancellation.cancel()
      else stop = clock.after(stepMs, step)
    }
    let stop = clock.after(stepMs, step)
    const { body } = await link.request(address, question, datacenter).finally(() => stop())
    if (cancellation.cancelled) throw failure('link.timeout', { seconds: silentMs / 1_000 })
    return body.toString() !== '""'
  }
}
