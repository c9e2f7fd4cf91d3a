/**
 * A new server has no salt, and one that was off may have an old one. The others' gossip is then unreadable to it, and without
 * gossip, the leader neither adds it nor finds its new address. So while it has no leader, it asks their server ports.
 */
import type { Network } from '../../../agent/network.ts'
import type { Clock } from '../../../base/clock.ts'
import { poll } from '../../../base/poll.ts'
import type { Stop } from '../../../base/stop.ts'
import type { AgentConfig } from '../../../config/config.ts'
import type { Registry } from '../../../ports/registry.ts'
import { serverPortsOf } from '../join-addresses.ts'
import type { Ledger } from './ledger.ts'
import type { Report, Reports } from './reports.ts'
import type { ServerKeys } from './server-keys.ts'

interface SaltParts {
  readonly config: Pick<AgentConfig, 'retryJoin' | 'ports'>
  readonly registry: Pick<Registry, 'state' | 'raft' | 'contact'>
  readonly ledger: Pick<Ledger, 'security'>
  readonly keys: Pick<ServerKeys, 'follow'>
  readonly reports: Pick<Reports, 'ofServer'>
  readonly network: Pick<Network, 'servers'>
  readonly nodeId: string
  readonly clock: Clock
}

const askEveryMs = 500
/** The join addresses may need a search in a cloud. */
const joinEveryMs = 10_000

export function followSalts({
  config,
  registry,
  ledger,
  keys,
  reports,
  network,
  nodeId,
  clock,
}: SaltParts): Stop {
  let joinAtMs = 0
  const needsHelp = (): boolean => !ledger.security || !registry.contact().knownLeader
  const addresses = async (): Promise<readonly string[]> => {
    const known = [...network.servers.alive(), ...registry.raft().servers]
      .filter(({ id }) => id !== nodeId)
      .map(({ address }) => address)
    // Without data, the unsalted key lets it join.
    if (!ledger.security || clock.nowMs() < joinAtMs) return known
    joinAtMs = clock.nowMs() + joinEveryMs
    return [...known, ...(await serverPortsOf(config.retryJoin, [config.ports.server]))]
  }
  return poll(clock, askEveryMs, async () => {
    if (!needsHelp()) return
    const answers = await Promise.all(
      [...new Set(await addresses())].map((address) => reports.ofServer(address)),
    )
    const own = registry.state.metadata('cluster-id')
    const isOurs = ({ cluster }: Report): boolean => own === undefined || cluster === own
    const states = [ledger.security, ...answers.filter(isOurs).map(({ state }) => state)].filter(
      (state) => state !== undefined,
    )
    keys.follow(states.toSorted((a, b) => b.generation - a.generation)[0])
  })
}
