/** Consul agents report no conditions, so a server tracks the check results that it has rejected from them. */
import { BoundedMap } from '../base/bounded-map.ts'
import type { Clock } from '../base/clock.ts'
import type { ApiHandler, ApiRequest } from '../ports/request.ts'
import { membersOf } from '../records/decode.ts'
import type { StateReader } from '../state/index.ts'

interface Refused {
  readonly node: string
  readonly checkId: string
  readonly status: string
  readonly sinceMs: number
  readonly lastMs: number
}

const countMax = 1_024
/** How long a rejection must persist before it counts, because a token may just be propagating. */
const graceMs = 30_000
/** An agent repeats a rejected result with each full sync, and may have moved to another server. */
const expiryMs = 300_000

const textOf = (value: unknown): string => (typeof value === 'string' ? value : '')

export class RefusedResults {
  readonly #registry: { readonly state: Pick<StateReader, 'catalog'> }
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #byCheck = new BoundedMap<string, Refused>({ countMax })

  constructor(registry: { readonly state: Pick<StateReader, 'catalog'> }, clock: Pick<Clock, 'nowMs'>) {
    this.#registry = registry
    this.#clock = clock
  }

  /** For the requests of Consul agents, whose bodies this server has encoded. */
  noting(handler: ApiHandler, takesResults: (request: ApiRequest) => boolean): ApiHandler {
    return (request) => {
      if (request.method !== 'PUT' || !takesResults(request)) return handler(request)
      return handler(request).then((reply) => {
        if (reply.status === 403 || this.#byCheck.size > 0) this.#note(request.body, reply.status === 403)
        return reply
      })
    }
  }

  /** The nodes whose status in the catalog differs from their agent's. */
  nodes(): readonly string[] {
    const nowMs = this.#clock.nowMs()
    for (const [key, refused] of this.#byCheck)
      if (!this.#differs(refused) || nowMs > refused.lastMs + expiryMs) this.#byCheck.delete(key)
    return [...this.#byCheck.values()]
      .filter(({ sinceMs }) => nowMs >= sinceMs + graceMs)
      .map(({ node }) => node)
  }

  #note(body: Buffer, isRefused: boolean): void {
    const { Node, Check, Checks } = membersOf(JSON.parse(body.toString()))
    const lastMs = this.#clock.nowMs()
    for (const { CheckID, Status } of [Check, Checks].flat().map(membersOf)) {
      const result = { node: textOf(Node), checkId: textOf(CheckID), status: textOf(Status) }
      const key = JSON.stringify([result.node, result.checkId])
      const sinceMs = this.#byCheck.get(key)?.sinceMs ?? lastMs
      if (isRefused && this.#differs(result)) this.#byCheck.set(key, { ...result, sinceMs, lastMs })
      else this.#byCheck.delete(key)
    }
  }

  #differs({ node, checkId, status }: Pick<Refused, 'node' | 'checkId' | 'status'>): boolean {
    return (this.#registry.state.catalog.check(node, checkId)?.status ?? status) !== status
  }
}
