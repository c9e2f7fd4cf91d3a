/**
 * Keeps the servers of this datacenter together in the WAN pool. It is enough to join one of them to another
 * datacenter.
 */
import { formatAddress } from '../base/net/address.ts'
import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import type { GossipPool, PoolMember } from '../gossip/index.ts'
import { serverOf } from '../agent/membership/tags.ts'

interface NeighbourParts {
  readonly lan: GossipPool
  readonly wan: GossipPool
  readonly datacenter: string
  readonly clock: Clock
  readonly log: Logger
}

/** Interval of full checks, regardless of events. Same as Consul's. */
const checkIntervalMs = 60_000
/** Delay after a server did not respond. */
const retryMs = 15_000

/** The returned function stops this. */
export function gatherNeighbours(parts: NeighbourParts): () => void {
  const { lan, clock } = parts
  let isLooking = false
  let isWanted = false
  let isOver = false
  let cancelTimer = (): void => {}

  const look = async (): Promise<void> => {
    isWanted = true
    if (isLooking) return
    isLooking = true
    let areTogether = true
    while (isWanted && !isOver) {
      isWanted = false
      areTogether = await gather(parts)
    }
    isLooking = false
    cancelTimer()
    if (!isOver) cancelTimer = clock.after(areTogether ? checkIntervalMs : retryMs, () => void look())
  }
  const forget = lan.onEvent(({ kind, member }) => {
    if ((kind === 'join' || kind === 'leave') && serverOf(member)) void look()
  })
  void look()
  return () => {
    isOver = true
    forget()
    cancelTimer()
  }
}

/** False if a server could not be reached. */
async function gather({ lan, wan, datacenter, log }: NeighbourParts): Promise<boolean> {
  const statuses = new Map(wan.members().map(({ name, status }) => [name, status]))
  const statusOf = ({ name }: PoolMember): string | undefined => statuses.get(`${name}.${datacenter}`)
  const servers = lan.members().filter((member) => member.tags['wan_join_port'] && serverOf(member))
  // These were removed from the LAN pool by an operator.
  const gone = servers.filter((each) => each.status === 'left' && statusOf(each) === 'failed')
  await Promise.all(gone.map(({ name }) => wan.forceLeave(`${name}.${datacenter}`, false)))
  const missing = servers.filter((each) => each.status === 'alive' && statusOf(each) !== 'alive')
  const outcomes = await Promise.all(
    missing.map(async ({ name, host, tags }) => {
      const address = formatAddress({ host, port: Number(tags['wan_join_port']) })
      try {
        await wan.join([address])
        return true
      } catch (error) {
        log.warn('a server in this datacenter does not respond on its WAN port', {
          server: name,
          address,
          error,
        })
        return false
      }
    }),
  )
  return outcomes.every(Boolean)
}
