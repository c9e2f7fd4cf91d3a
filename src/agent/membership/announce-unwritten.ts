/**
 * Tells the leader by gossip what this agent cannot write, because the server port is blocked or its token is
 * rejected. Otherwise a dead instance would get traffic until somebody repairs the agent.
 */
import type { Clock } from '../../base/clock.ts'
import type { Stop } from '../../base/stop.ts'
import { roomForTag, type GossipPool } from '../../gossip/index.ts'
import type { OutInstances } from '../local/sync/core/unwritten.ts'
import { publishTag } from './tags.ts'
import { encodeUnwritten, exactLengthOf, unwrittenTag } from './unwritten-tag.ts'

type ByNamespace = ReadonlyMap<string, OutInstances>

interface Parts {
  readonly pool: Pick<GossipPool, 'self' | 'setTags'>
  readonly clock: Pick<Clock, 'after'>
  readonly outInstances: () => ByNamespace
}

const pollMs = 1_000
/** A tag change reaches every member, so a write gets the time between these polls to arrive by itself. */
const pollsMin = 3
/** Left for other tags, some of which must never fail to grow. */
const spareBytes = 64

export function announceUnwritten({ pool, clock, outInstances }: Parts): Stop {
  // The last process may have announced what this one starts with. A wait would give that traffic again.
  let recent: readonly ByNamespace[] = []
  const poll = (): void => {
    cancel = clock.after(pollMs, poll)
    const now = outInstances()
    recent = [...recent, now].slice(-pollsMin)
    const lasting = new Map(
      [...now].map(([namespace, out]) => [namespace, lastingIn(recent, namespace, out)]),
    )
    const length = exactLengthOf(lasting)
    const lengthMax = length === 0 ? 0 : roomForTag(pool.self().tags, unwrittenTag) - spareBytes
    // The catalog probably has those first failures already. They must not cost healthy instances their traffic.
    if (length > lengthMax && recent.length < pollsMin) return
    publishTag(pool, unwrittenTag, encodeUnwritten(lasting, lengthMax))
  }
  let cancel: Stop
  poll()
  return () => cancel()
}

function lastingIn(recent: readonly ByNamespace[], namespace: string, out: OutInstances): OutInstances {
  return new Map([...out].filter(([id]) => recent.every((earlier) => earlier.get(namespace)?.has(id))))
}
