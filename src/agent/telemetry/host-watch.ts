/** Raises conditions when the host no longer fits the name and addresses that the agent took at its start. */
import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import { isAnyAddress } from '../../base/address.ts'
import { isLoopback } from '../../net/dial/loopback.ts'
import { hostReadingsKey, type AgentConfig } from '../../config/config.ts'
import { changeSince } from '../../config/host-readings.ts'
import type { Host } from '../../config/host.ts'
import { formatIp, networkOf } from '../../config/network.ts'

/** Listing the interfaces takes milliseconds on a host with many containers. */
const intervalMs = 10_000

type Watched = Pick<AgentConfig, 'bindHost' | 'advertiseHost' | 'advertiseWanHost' | typeof hostReadingsKey>

export class HostWatch {
  readonly #config: Watched
  readonly #readHost: () => Host
  readonly #clock: Pick<Clock, 'nowMs'>
  /** Those of the agent's addresses that the host has had. Behind NAT, it never has the advertised one. */
  readonly #assigned = new Set<string>()
  #conditions: readonly Condition[] = []
  #nextLookMs = Number.NEGATIVE_INFINITY

  constructor(config: Watched, readHost: () => Host, clock: Pick<Clock, 'nowMs'>) {
    this.#config = config
    this.#readHost = readHost
    this.#clock = clock
    this.conditions()
  }

  conditions(): readonly Condition[] {
    if (this.#clock.nowMs() < this.#nextLookMs) return this.#conditions
    this.#nextLookMs = this.#clock.nowMs() + intervalMs
    let host: Host
    try {
      host = this.#readHost()
    } catch {
      return this.#conditions // Listing needs a file descriptor, and `connections-refused` reports a lack of those.
    }
    this.#conditions = [...this.#lostAddresses(host), ...this.#changes(host)]
    return this.#conditions
  }

  #lostAddresses(host: Host): readonly Condition[] {
    // Not `allAddressesOf`: reading the idle addresses loads `node:ffi`, which prints a warning in an embedding application.
    const has = (ip: string): boolean =>
      host.addresses.some((each) => each.ip === ip) ||
      (host.idleAddresses ?? []).some((each) => each.ip === ip)
    const { advertiseHost, advertiseWanHost, bindHost } = this.#config
    const own = [advertiseHost, advertiseWanHost, bindHost].map((ip) => formatIp(networkOf(ip)))
    for (const ip of own) if (!isLoopback(ip) && !isAnyAddress(ip) && has(ip)) this.#assigned.add(ip)
    const lost = [...this.#assigned].filter((ip) => !has(ip))
    if (lost.length === 0) return []
    const message =
      `this host no longer has the agent's address ${lost.join(' or ')}, so other hosts cannot reach the agent or its ` +
      'services there; restore the address, or restart the agent with the new one'
    return [{ code: 'address-lost', message }]
  }

  #changes(host: Host): readonly Condition[] {
    const changes = new Set(this.#config[hostReadingsKey].flatMap((each) => changeSince(each, host) ?? []))
    if (changes.size === 0) return []
    return [{ code: 'host-changed', message: `${[...changes].join('; ')}; restart the agent to apply this` }]
  }
}
