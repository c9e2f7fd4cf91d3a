/**
 * Runs before `startAgent`, on a host that has no address yet. After a power cut, servers boot faster than their switch
 * or DHCP server. If they started at once, all would advertise 127.0.0.1 and enter the Raft group with it. So an agent
 * that has other hosts to reach waits for an address. One that has none, as on a laptop, starts on loopback.
 */
import { isIPv4 } from 'node:net'
import { systemClock } from '../agent/system-clock.ts'
import type { Clock } from '../base/clock.ts'
import { lookup, type Lookup } from '../base/dial/lookup.ts'
import { failure } from '../base/failure.ts'
import type { Logger } from '../base/logger.ts'
import { lacksNetwork } from '../config/addresses.ts'
import { advertisesStandIn, type AgentConfig } from '../config/config.ts'
import { thisHost, type Host } from '../config/host.ts'
import type { Loaded } from '../config/load.ts'
import { findOtherHost, readContacts, type Contact } from './other-hosts.ts'

const waitMsMax = 120_000
const pollMs = 500

interface WaitParts {
  readonly log: Logger
  /** Loads the whole configuration again, because the host's name and its templates may have changed too. */
  readonly load: (host: Host) => Loaded
  readonly readHost?: () => Host
  readonly lookup?: Lookup
  readonly clock?: Clock
}

/**
 * Call it if `advertisesStandIn(config)`. Resolves with the configuration to start with, or with the problems that it
 * has by now. Throws `agent.cannot-start` if no address arrives.
 */
export async function awaitAddress(config: AgentConfig, parts: WaitParts): Promise<Loaded> {
  const { log, load, readHost = thisHost, clock = systemClock } = parts
  const contacts = await readContacts(config)
  const deadlineMs = clock.nowMs() + waitMsMax
  for (let isFirst = true; ; isFirst = false) {
    const other = await findOtherHost(contacts, { host: readHost(), lookup: parts.lookup ?? lookup, clock })
    const host = readHost()
    if (!other || !lacksNetwork(config.bindHost, host)) {
      const loaded = load(host)
      if (!isFirst && loaded.config && !advertisesStandIn(loaded.config))
        log.info('this host has an address now', { address: loaded.config.advertiseHost })
      return loaded
    }
    const reason = reasonToWait(config, other)
    if (isFirst) log.warn('waiting for an address, for up to two minutes', { reason })
    if (clock.nowMs() >= deadlineMs) {
      const remedy = 'start the agent when the network is up, or set bind_addr or advertise_addr'
      throw failure('agent.cannot-start', { reason: `no address after two minutes: ${reason}; ${remedy}` })
    }
    await new Promise<void>((resolve) => void clock.after(pollMs, resolve))
  }
}

function reasonToWait({ bindHost, advertiseHost }: AgentConfig, { host, source }: Contact): string {
  const family = isIPv4(bindHost) ? 'IPv4' : 'IPv6'
  const other = `${host ?? 'the hosts of a cloud provider'} (in ${source})`
  return `this host has only local ${family} addresses, such as ${advertiseHost}, at which ${other} cannot reach it`
}
