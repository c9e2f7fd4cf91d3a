/**
 * Keeps the servers of this datacenter together in the WAN pool. It is enough to join one of them to another
 * datacenter.
 */
import { formatAddress } from '../base/address.ts'
import { stopAll, type Stop } from '../base/stop.ts'
import type { GossipPool, PoolMember } from '../gossip/index.ts'
import type { Joiner, Missing } from '../agent/membership/joiner.ts'
import { serverOf } from '../agent/membership/tags.ts'

interface NeighbourParts {
  readonly lan: GossipPool
  readonly wan: GossipPool
  /** Of the WAN pool. */
  readonly joiner: Pick<Joiner, 'add' | 'update'>
  readonly datacenter: string
}

export function gatherNeighbours({ lan, wan, joiner, datacenter }: NeighbourParts): Stop {
  const neighbours = (status: PoolMember['status']): readonly PoolMember[] =>
    lan
      .members()
      .filter((member) => member.status === status && member.tags['wan_join_port'] && serverOf(member))
  const inWan = ({ name }: PoolMember): PoolMember | undefined =>
    wan.members().find((member) => member.name === `${name}.${datacenter}`)
  const missing = (): readonly Missing[] =>
    neighbours('alive')
      .filter((member) => inWan(member)?.status !== 'alive')
      .map(({ name, host, tags }) => ({
        name,
        address: formatAddress({ host, port: Number(tags['wan_join_port']) }),
      }))
  /** These were removed from the LAN pool by an operator. */
  const removeLeft = (): void => {
    for (const member of neighbours('left').map(inWan))
      if (member?.status === 'failed') void wan.forceLeave(member.name, false)
  }
  return stopAll([
    joiner.add(missing),
    wan.onEvent(removeLeft),
    lan.onEvent(({ member }) => {
      if (!serverOf(member)) return
      removeLeft()
      joiner.update()
    }),
  ])
}
