/**
 * What an agent reports to the leader about its instances when its node returns from a failure. It travels over gossip, like the failure,
 * so it needs no token. A Bloom filter keeps it within one packet: a false positive confirms an instance.
 */
import { createHash } from 'node:crypto'
import type { Stop } from '../../base/stop.ts'
import type { GossipPool } from '../../gossip/index.ts'

export const confirmationQuery = 'proconsul:confirm'

type Ids = Pick<ReadonlySet<string>, 'has'>

export interface Confirmation<List extends Ids = Ids> {
  /** The process only recently began using the catalog, so catalog entries that it does not have were left by an earlier process. */
  readonly isNew: boolean
  readonly registered: List
  /** The instances that are healthy according to this process's own check results. */
  readonly healthy: List
}

/** With 100 instances, one test in 100,000 is a false positive; with 1,000, one in 30. */
const bytesMax = 900
const hashes = 4

export function onConfirmationRequest(
  pool: Pick<GossipPool, 'onQuery'>,
  confirm: () => Promise<Confirmation<ReadonlySet<string>>>,
): Stop {
  return pool.onQuery(confirmationQuery, async ({ answerBytesMax }) =>
    encodeConfirmation(await confirm(), Math.min(bytesMax, answerBytesMax)),
  )
}

export function encodeConfirmation(
  confirmation: Confirmation<ReadonlySet<string>>,
  bytes = bytesMax,
): Buffer {
  const payload = Buffer.alloc(bytes)
  payload[0] = Number(confirmation.isNew)
  for (const id of confirmation.registered) {
    const list = confirmation.healthy.has(id) ? 'healthy' : 'other'
    for (const [at, mask] of bitsOf(list, id, bytes)) payload.writeUInt8(payload.readUInt8(at) | mask, at)
  }
  return payload
}

/** Returns undefined if the payload is too short to be a confirmation. */
export function decodeConfirmation(payload: Buffer): Confirmation | undefined {
  if (payload.length < 2) return undefined
  const idsOf = (list: string): Ids => ({
    has: (id) => bitsOf(list, id, payload.length).every(([at, mask]) => payload.readUInt8(at) & mask),
  })
  const [healthy, other] = [idsOf('healthy'), idsOf('other')]
  return { isNew: payload[0] === 1, registered: { has: (id) => healthy.has(id) || other.has(id) }, healthy }
}

function bitsOf(list: string, id: string, bytes: number): (readonly [at: number, mask: number])[] {
  const digest = createHash('sha256').update(`${list} ${id}`).digest()
  return Array.from({ length: hashes }, (_, number) => {
    const bit = digest.readUInt32BE(4 * number) % (8 * (bytes - 1))
    return [1 + (bit >> 3), 1 << (bit & 7)]
  })
}
