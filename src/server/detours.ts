/**
 * Knows which neighbour, a server of this datacenter, has a path to a datacenter that this server has lost.
 * A firewall can cut off a single server, and gossip does not notice: the others vouch for everybody.
 */
import { apiCall } from '../ports/request.ts'
import type { Clock } from '../base/clock.ts'
import type { Condition } from '../domain/condition.ts'
import { failure } from '../base/failure.ts'
import type { Stop } from '../base/stop.ts'
import { withTimeout } from '../base/timeout.ts'
import type { AgentLink } from '../agent/link/index.ts'
import type { ServerMember } from '../agent/membership/tags.ts'

/** The datacenter to which a neighbour must send the request itself. External clients cannot set it. */
export const detourHeader = 'x-proconsul-detour'

/** A neighbour that has lost the datacenter too needs about this long to find out. */
const probeMsMax = 3_000
/** While a whole datacenter is down, its requests share the result of a search for this long. */
const retentionMs = 500
const reviewMs = 5_000

interface Parts {
  readonly nodeName: string
  /** The live servers of this datacenter. */
  readonly servers: () => readonly ServerMember[]
  readonly hasOwnPath: (datacenter: string) => Promise<boolean>
  readonly probes: Pick<AgentLink, 'request'>
  readonly clock: Clock
}

interface Detour {
  readonly neighbour: ServerMember
  /** A review has confirmed it. A server that merely restarts may be back for the neighbour a moment sooner. */
  readonly isLasting: boolean
  readonly stopReview: Stop
}

export class Detours {
  readonly #parts: Parts
  readonly #detours = new Map<string, Detour>()
  readonly #searches = new Map<string, Promise<ServerMember | undefined>>()

  constructor(parts: Parts) {
    this.#parts = parts
  }

  /** The neighbour that requests for this datacenter go through at present. */
  via(datacenter: string): ServerMember | undefined {
    const detour = this.#detours.get(datacenter)
    return detour && this.#neighbours().find(({ id }) => id === detour.neighbour.id)
  }

  /** Asks all neighbours, and remembers the first that reaches the datacenter. Never rejects. */
  async find(datacenter: string): Promise<ServerMember | undefined> {
    if (this.via(datacenter) || this.#neighbours().length === 0) return this.via(datacenter)
    const neighbour = await this.ask(datacenter)
    if (neighbour && !this.via(datacenter)) this.#remember(datacenter, neighbour, false)
    return this.via(datacenter)
  }

  /** Like `find`, but changes no path. A later `find` shares a search that is still running. */
  ask(datacenter: string): Promise<ServerMember | undefined> {
    return this.#searches.getOrInsertComputed(datacenter, () => this.#search(datacenter))
  }

  /** This neighbour has failed, so the next request looks for a path again. */
  forget(datacenter: string, { id }: ServerMember): void {
    const detour = this.#detours.get(datacenter)
    if (detour?.neighbour.id !== id) return
    detour.stopReview()
    this.#detours.delete(datacenter)
  }

  conditions(): readonly Condition[] {
    const paths = [...this.#detours]
      .filter(([, { isLasting }]) => isLasting)
      .map(([datacenter, { neighbour }]) => `${datacenter} only through ${neighbour.node}`)
    if (paths.length === 0) return []
    const message =
      `server ${this.#parts.nodeName} reaches datacenter ${paths.join(', and ')}; ` +
      'check the firewalls and routes between this server and the server port (8300) there'
    return [{ code: 'datacenter-detour', message }]
  }

  stop(): void {
    for (const [datacenter, { neighbour }] of this.#detours) this.forget(datacenter, neighbour)
  }

  #neighbours(): readonly ServerMember[] {
    const { servers, nodeName } = this.#parts
    return servers().filter(({ node }) => node !== nodeName)
  }

  async #search(datacenter: string): Promise<ServerMember | undefined> {
    const answers = this.#neighbours().map(async (neighbour) => {
      if (await this.#hasPath(neighbour, datacenter)) return neighbour
      throw failure('dc.unreachable')
    })
    const neighbour = await Promise.any(answers).catch(() => undefined)
    if (neighbour) this.#searches.delete(datacenter)
    else this.#parts.clock.after(retentionMs, () => this.#searches.delete(datacenter))
    return neighbour
  }

  #remember(datacenter: string, neighbour: ServerMember, isLasting: boolean): void {
    this.#detours.get(datacenter)?.stopReview()
    const stopReview = this.#parts.clock.after(reviewMs, () => void this.#review(datacenter, detour))
    const detour = { neighbour, isLasting, stopReview }
    this.#detours.set(datacenter, detour)
  }

  async #review(datacenter: string, detour: Detour): Promise<void> {
    const { neighbour } = detour
    const isNeeded =
      !(await this.#parts.hasOwnPath(datacenter)) && (await this.#hasPath(neighbour, datacenter))
    if (this.#detours.get(datacenter) !== detour) return
    if (isNeeded) this.#remember(datacenter, neighbour, true)
    else this.forget(datacenter, neighbour)
  }

  async #hasPath({ address }: ServerMember, datacenter: string): Promise<boolean> {
    const { probes, clock } = this.#parts
    const question = { ...apiCall('GET /v1/status/leader'), headers: { [detourHeader]: datacenter } }
    const answer = probes.request(address, question).catch(() => undefined)
    const reply = await withTimeout(clock, probeMsMax, answer)
    if (!reply) question.cancellation.cancel()
    return reply?.status === 200
  }
}
