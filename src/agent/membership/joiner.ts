/** Joins a gossip pool, however long the other members take to appear. */
import type { Clock } from '../../base/clock.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import { poll } from '../../base/poll.ts'
import type { GossipPool } from '../../gossip/index.ts'
import { isCloudSearch } from '../../config/clouds.ts'
import type { Joining } from '../../config/joining.ts'
import type { FindAll } from '../discovery/discover.ts'

/** Agents that are started together find each other without waiting for a whole interval. */
const firstIntervalMs = 500

interface JoinerParts {
  readonly pool: GossipPool
  /** Whether the expected members are present. */
  readonly isJoined: () => boolean
  /** A client agent can do nothing without servers. */
  readonly isClient?: boolean
  readonly clock: Clock
  readonly log: Logger
  /** Called after the last allowed attempt. */
  readonly giveUp: (error: Error) => void
  /** Resolves cloud auto-join entries to addresses. */
  readonly findAll?: FindAll
}

/** Loaded on demand, because most clusters use static addresses. */
const findInClouds: FindAll = async (retryJoin, failed) => {
  const { findAll } = await import('../discovery/discover.ts')
  return findAll(retryJoin, failed)
}

/** One attempt, whose failure `keepJoining` reports. */
export async function joinOnce(pool: GossipPool, { retryJoin }: Pick<Joining, 'retryJoin'>): Promise<void> {
  const targets = retryJoin.some(isCloudSearch)
    ? findInClouds(retryJoin, () => {})
    : Promise.resolve(retryJoin)
  await targets.then((addresses) => pool.join(addresses)).catch(() => {})
}

/** Retries until it succeeds. The returned function stops it. */
export function keepJoining(
  { pool, isJoined, isClient = false, clock, log, giveUp, findAll: find = findInClouds }: JoinerParts,
  { retryJoin, retryIntervalMs, retryMax }: Joining,
): () => void {
  let stopped = false
  let cancelTimer = (): void => {}
  let hasMet = false
  let lastLogged = ''
  let missed = ''

  const addresses = async (): Promise<readonly string[]> => {
    if (!retryJoin.some(isCloudSearch)) return retryJoin
    const reasons: string[] = []
    const found = await find(retryJoin, (reason) => reasons.push(reason))
    const reason = reasons.join('; ')
    if (found.length === 0) throw new Error(reason)
    if (reason !== '' && reason !== missed) log.error('cloud auto-join could not discover agents', { reason })
    missed = reason
    return found
  }

  const attempt = async (number: number): Promise<void> => {
    const waitMs = Math.min(retryIntervalMs, firstIntervalMs * 2 ** (number - 1))
    const again = (): void => {
      if (!stopped) cancelTimer = clock.after(waitMs, () => void attempt(number + 1))
    }
    try {
      const targets = await addresses()
      if (stopped) return
      const reached = await pool.join(targets)
      hasMet ||= pool.members().length > 1
      if (isJoined()) log.info('joined the cluster', { reached })
      // Reaching our own address is also a success, as is reaching only some of the others. The rest may not have had
      // a DNS name yet.
      else again()
    } catch (error) {
      if (stopped) return
      if (retryMax > 0 && number >= retryMax && !hasMet) {
        const reason = `no agent could be joined in ${retryMax} attempts; see -retry-max`
        return giveUp(failure('agent.cannot-start', { reason }))
      }
      const { message } = error as Error
      if (message !== lastLogged) log.warn('could not join any member yet; retrying', { reason: message })
      lastLogged = message
      again()
    }
  }

  if (retryJoin.length > 0) void attempt(1)
  else if (isClient && !isJoined())
    log.warn('this client agent knows no servers: set retry_join, or run proconsul join ADDRESS')
  return () => {
    stopped = true
    cancelTimer()
  }
}

/**
 * An agent that has lost members that it needs tries the addresses it joined at first. They may have been restarted
 * without knowing this agent. Gossip only tries their old addresses, infrequently, and not at all after they have left.
 * The returned function stops this.
 */
export function rejoinWhenLost(
  parts: Pick<JoinerParts, 'pool' | 'isJoined' | 'clock' | 'log'>,
  joining: Joining,
): () => void {
  const giveUp = (): void => {}
  let wasJoined = parts.isJoined()
  let stop = (): void => {}
  const forget = parts.pool.onEvent(() => {
    if (parts.isJoined() === wasJoined) return
    wasJoined = !wasJoined
    stop()
    if (!wasJoined) stop = keepJoining({ ...parts, giveUp }, { ...joining, retryMax: 0 })
  })
  return () => {
    forget()
    stop()
  }
}

/**
 * While its probes fail, Lifeguard slows an agent down to one probe in eight intervals. So in the WAN pool, a server that is cut off may
 * count as joined for minutes, while the others forget it or are replaced. The returned function stops this.
 */
export function rejoinWhileCutOff(
  { pool, isJoined, clock }: Pick<JoinerParts, 'pool' | 'isJoined' | 'clock'>,
  joining: Joining,
): () => void {
  if (joining.retryJoin.length === 0) return () => {}
  return poll(clock, joining.retryIntervalMs, async () => {
    if (isJoined() && pool.stats()['health_score'] !== '0') await joinOnce(pool, joining)
  })
}
