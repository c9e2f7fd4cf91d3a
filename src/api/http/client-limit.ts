/** How many HTTP connections an address may have, and which addresses were refused for having more. */
import type { Clock } from '../../base/clock.ts'
import { LogThrottle } from '../../base/log-throttle.ts'
import type { Condition } from '../../domain/condition.ts'
import type { Logger } from '../../base/logger.ts'
import { ClientConnections } from '../../net/client-connections.ts'
import { RecentEvents } from '../../base/recent-events.ts'
import { isLoopback } from '../../net/dial/loopback.ts'
import type { AgentConfig } from '../../config/config.ts'

interface Parts {
  readonly clock: Pick<Clock, 'nowMs'>
  readonly log: Logger
  readonly limits: () => Pick<
    AgentConfig['limits'],
    'httpConnectionsPerClient' | 'isHttpConnectionLimitGiven'
  >
  readonly descriptorsMax: () => number
}

const localConnectionsMax = 4_096
const reportedMs = 300_000
const namedMax = 5
const remedy = 'raise limits.http_max_conns_per_client and reload, or find the program that holds them'

/** The caller of a Unix domain socket has no address. */
const isLocal = (client: string): boolean => client === '' || isLoopback(client)

export class ClientLimit {
  readonly connections: ClientConnections = new ClientConnections(
    (client) => this.#maxOf(client),
    (client) => this.#noteRefusal(client),
  )
  readonly #parts: Parts
  /** By address. */
  readonly #refusals = new RecentEvents({ countMax: namedMax, keptMs: reportedMs })
  readonly #warnings: LogThrottle

  constructor(parts: Parts) {
    this.#parts = parts
    this.#warnings = new LogThrottle(parts.log, parts.clock, { periodMs: reportedMs })
  }

  conditions(): readonly Condition[] {
    const clients = this.#refusals.texts(this.#parts.clock.nowMs()).join(', ')
    if (clients === '') return []
    return [{ code: 'client-limit-reached', message: `refused HTTP connections from ${clients}; ${remedy}` }]
  }

  /**
   * All programs of a host share its loopback address, and a built-in proxy holds a connection for each of
   * its queries. Six proxies could take all 200, so the heartbeats of other services were refused, and those
   * left discovery. Half of the descriptors stay for everyone else, in case a local program leaks.
   */
  #maxOf(client: string | undefined): number {
    const { httpConnectionsPerClient: usual, isHttpConnectionLimitGiven } = this.#parts.limits()
    if (isHttpConnectionLimitGiven || client === undefined || !isLocal(client)) return usual
    return Math.max(usual, Math.min(localConnectionsMax, Math.floor(this.#parts.descriptorsMax() / 2)))
  }

  #noteRefusal(client: string): void {
    const from = client || 'a local socket'
    const limit = this.#maxOf(client)
    this.#refusals.note(client, `${from} (limit ${limit})`, this.#parts.clock.nowMs())
    this.#warnings.warn(`an address has too many HTTP connections, and is refused; ${remedy}`, {
      from,
      limit,
    })
  }
}
