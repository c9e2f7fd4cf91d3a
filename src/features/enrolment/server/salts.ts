/**
 * A new server has no salt, and one that was off may have an old one. The others' gossip is then unreadable to it, and without
 * gossip, the leader neither adds it nor finds its new address. So while it has no leader, it asks their server ports.
 */
import { poll } from '../../../base/poll.ts'
import type { Stop } from '../../../base/stop.ts'
import { serverPortsOf } from '../join-addresses.ts'
import type { Parts } from './parts.ts'
import { askServer } from './reports.ts'

const askEveryMs = 500
/** The join addresses may need a search in a cloud. */
const joinEveryMs = 10_000

export function followSalts(parts: Parts): Stop {
  const { config, registry, ledger, keys, network, nodeId, clock } = parts
  let joinAtMs = 0
  return poll(clock, askEveryMs, async () => {
    if (ledger.security && registry.contact().knownLeader) return
    const known = [...network.servers.alive(), ...registry.raft().servers].filter(({ id }) => id !== nodeId)
    const addresses = known.map(({ address }) => address)
    // Without data, the unsalted key lets it join, and so learn the right ports.
    if (ledger.security && clock.nowMs() >= joinAtMs) {
      joinAtMs = clock.nowMs() + joinEveryMs
      addresses.push(...(await serverPortsOf(config.retryJoin, [config.ports.server])))
    }
    const reports = (await Promise.all([...new Set(addresses)].map((each) => askServer(parts, each)))).flat()
    const own = registry.state.metadata('cluster-id')
    const told = reports.flatMap(({ cluster, state }) => (state && (!own || cluster === own) ? state : []))
    const states = ledger.security ? [ledger.security, ...told] : told
    keys.follow(states.toSorted((a, b) => b.generation - a.generation)[0])
  })
}
