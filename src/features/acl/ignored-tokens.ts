/** Names agents that know nothing of tokens, so that they are upgraded before permissions are enforced. */
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { GossipPool, PoolMember } from '../../gossip/index.ts'
import { runsFirstRelease } from '../../agent/membership/tags.ts'

interface Parts {
  readonly pool: GossipPool
  readonly clock: Clock
  readonly log: Logger
}

/** Agents that join within this time are named together. */
const gatherMs = 5_000

const ignoresTokens = (member: PoolMember): boolean => member.status === 'alive' && runsFirstRelease(member)

/** Logs each agent once. The returned function stops this. */
export function warnOfIgnoredTokens({ pool, clock, log }: Parts): () => void {
  const named = new Set<string>()
  let cancelTimer: (() => void) | undefined
  const look = (): void => {
    cancelTimer = undefined
    const found = pool.members().filter((member) => ignoresTokens(member) && !named.has(member.name))
    if (found.length === 0) return
    const agents = found.map(({ name }) => name)
    agents.forEach((name) => named.add(name))
    log.warn('upgrade these agents: they run release 0.1.0 and drop the tokens of requests', { agents })
  }
  const lookSoon = (): void => {
    cancelTimer ??= clock.after(gatherMs, look)
  }
  lookSoon()
  const endWatch = pool.onEvent(lookSoon)
  return () => {
    endWatch()
    cancelTimer?.()
  }
}
