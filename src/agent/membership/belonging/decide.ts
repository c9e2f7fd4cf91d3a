/**
 * Whether an agent without data of its own enters a cluster that it has sighted. Pure.
 *
 * Names, addresses and keys cannot tell a rebuild of the agent's cluster from a neighbour, but age can: a
 * cluster that existed while ours ran is not its rebuild. A wrong "stay" is reported, and one command ends it.
 * A wrong "follow" misplaces writes. So doubt means staying.
 */
import type { Home } from './home-file.ts'
import { hasAdopted, leading, type Sighting } from './sighting.ts'

export interface Situation {
  /** Undefined while the agent has no cluster. */
  readonly home: Pick<Home, 'cluster' | 'servers' | 'former'> | undefined
  /** Gossip lists a live server of that cluster. */
  readonly hasServers: boolean
  /** The time since one of them last replied. */
  readonly silentMs: number
  /** The join settings have nothing in common with those that led to that cluster. */
  readonly isRepointed: boolean
  /** The sightings include whatever answers at the last addresses of the agent's own servers. */
  readonly hasAskedOwn: boolean
}

/** `why` completes "the cluster …". */
export type Decision =
  | { readonly action: 'follow' | 'stay'; readonly sighting: Sighting; readonly why: string }
  /** `confirm`: the join addresses lead to the agent's own cluster. `tie`: to several, none of which leads. */
  | { readonly action: 'confirm' | 'tie' | 'none' }

/** The time of a cluster's founding is rounded down to seconds. */
const roundingMs = 1_000

export function decide(situation: Situation, sightings: readonly Sighting[]): Decision {
  const { home, hasServers, silentMs, isRepointed, hasAskedOwn } = situation
  const named = sightings.filter(({ isNamed }) => isNamed)
  const best = leading(named)
  const follow = (sighting: Sighting, why: string): Decision => ({ action: 'follow', sighting, why })
  const stay = (sighting: Sighting, why: string): Decision => ({ action: 'stay', sighting, why })
  const undecided: Decision = { action: named.length > 0 ? 'tie' : 'none' }
  if (!home) return best ? follow(best, 'is behind the join addresses') : undecided

  const isOwn = ({ cluster }: Sighting): boolean => cluster === home.cluster
  if (named.some(isOwn)) return { action: 'confirm' }
  if (hasServers || sightings.some(isOwn))
    return named[0] ? stay(best ?? named[0], "runs beside this agent's") : { action: 'none' }
  const adopter = sightings.find((each) => hasAdopted(each, home.cluster))
  if (adopter) return follow(adopter, 'has adopted the agents of the former one')
  if (!best)
    return sightings[0] && named.length === 0
      ? stay(sightings[0], 'is not behind the join addresses')
      : undecided
  if (isRepointed) return follow(best, 'is behind the new join addresses')
  if (!hasAskedOwn) return { action: 'none' }
  // A server that has booted once without its volume.
  if (best.cluster === home.former && home.servers.every((address) => best.addresses.includes(address)))
    return follow(best, "was this agent's before, and is back at its servers' addresses")
  if (best.ageMs > silentMs + roundingMs)
    return stay(best, "already existed while this agent's servers were running")
  // A wiped first server, which bootstraps alone.
  if (best.servers.length === 1 && home.servers.length > 1)
    return stay(best, `has one server, where this agent's has ${home.servers.length}`)
  return follow(best, "was founded after this agent's servers fell silent")
}
