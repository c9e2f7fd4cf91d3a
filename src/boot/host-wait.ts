/**
 * Runs before `startAgent`, on a host that has not finished booting. After a power cut, servers boot faster than their
 * switch or DHCP server. If they started at once, all would advertise 127.0.0.1 and enter the Raft group with it, or all
 * would be named localhost. So an agent that has other hosts to reach waits. One that has none, as on a laptop, starts.
 */
import { isIPv4 } from 'node:net'
import { systemClock } from '../agent/system-clock.ts'
import { Cancellation } from '../base/cancellation.ts'
import type { Clock } from '../base/clock.ts'
import { lookup, type Lookup } from '../net/dial/lookup.ts'
import { failure } from '../base/failure.ts'
import type { Logger } from '../base/logger.ts'
import { pause } from '../base/pause.ts'
import { lacksNetwork } from '../config/addresses.ts'
import { advertisesStandIn, hasPlaceholderName, type AgentConfig } from '../config/config.ts'
import { thisHost, type Host } from '../config/host.ts'
import type { Loaded } from '../config/load.ts'
import { findOtherHost, hadOtherName, readContacts, type Contact } from './other-hosts.ts'

const waitMsMax = 120_000
const pollMs = 500

interface WaitParts {
  readonly log: Logger
  /** Loads the whole configuration again, because what its templates select may have changed too. */
  readonly load: (host: Host) => Loaded
  readonly readHost: () => Host
  readonly lookup: Lookup
  readonly clock: Clock
}

/**
 * Resolves with the configuration to start with, or with the problems that it has by now. Throws `agent.cannot-start`
 * if no address arrives.
 */
export async function awaitHost(
  first: Loaded,
  given: Pick<WaitParts, 'log' | 'load'> & Partial<WaitParts>,
): Promise<Loaded> {
  const parts = { readHost: thisHost, lookup, clock: systemClock, ...given }
  let loaded = first
  if (loaded.config && advertisesStandIn(loaded.config)) loaded = await awaitAddress(loaded.config, parts)
  // DHCP sets the name a moment after the address.
  if (loaded.config && hasPlaceholderName(loaded.config)) loaded = await awaitName(loaded.config, parts)
  return loaded
}

async function awaitAddress(config: AgentConfig, parts: WaitParts): Promise<Loaded> {
  const { log, load, readHost, clock } = parts
  const contacts = await readContacts(config)
  const deadlineMs = clock.nowMs() + waitMsMax
  for (let isFirst = true; ; isFirst = false) {
    const other = await findOtherHost(contacts, { ...parts, host: readHost() })
    const host = readHost()
    if (!other || !lacksNetwork(config.bindHost, host)) return load(host)
    const reason = reasonToWait(config, other)
    if (isFirst) log.warn('waiting for an address, for up to two minutes', { reason })
    if (clock.nowMs() >= deadlineMs) {
      const remedy =
        'start the agent when the network is up, or set bind_addr or advertise_addr to a specific address'
      throw failure('agent.cannot-start', { reason: `no address after two minutes: ${reason}; ${remedy}` })
    }
    await nextPoll(clock)
  }
}

function reasonToWait({ bindHost, advertiseHost }: AgentConfig, { host, source }: Contact): string {
  const family = isIPv4(bindHost) ? 'IPv4' : 'IPv6'
  const other = `${host ?? 'the hosts of a cloud provider'} (in ${source})`
  return `this host has only local ${family} addresses, such as ${advertiseHost}, at which ${other} cannot reach it`
}

/** A host may really be named localhost. So only an agent that has had another name waits, and it starts in the end. */
async function awaitName(config: AgentConfig, parts: WaitParts): Promise<Loaded> {
  const { log, load, readHost, clock } = parts
  const contacts = (await hadOtherName(config)) ? await readContacts(config) : []
  if (!(await findOtherHost(contacts, { ...parts, host: readHost() }))) return load(readHost())
  const reason = `this agent had another name than ${config.nodeName}; set node_name to start at once`
  log.warn("waiting for the host's name, for up to two minutes", { reason })
  const deadlineMs = clock.nowMs() + waitMsMax
  while (readHost().name === config.nodeName && clock.nowMs() < deadlineMs) await nextPoll(clock)
  return load(readHost())
}

const nextPoll = (clock: Clock): Promise<void> => pause(clock, pollMs, new Cancellation())
