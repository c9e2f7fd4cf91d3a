/** An agent of 0.6.0 sends no inventory. It answers a gossip query with a Bloom filter of its instances instead. Pure. */
import { hash } from 'node:crypto'
import { releaseTag } from '../../agent/membership/tags.ts'
import type { PoolMember } from '../../gossip/index.ts'

export interface Confirmation {
  /** The process has just started, so an earlier one has left the instances that it lacks. */
  readonly isNew: boolean
  /** False positives keep an instance. */
  has(serviceId: string): boolean
}

/** The agent runs its probes for up to a second before it answers. */
export const confirmationTimeoutMs = 2_000

export const confirmsByQuery = ({ tags }: PoolMember): boolean =>
  tags[releaseTag]?.startsWith('0.6.') === true

/** Undefined for the empty answer of a later release. */
export function decodeConfirmation(payload: Buffer): Confirmation | undefined {
  const filter = payload.subarray(1)
  if (filter.length === 0) return undefined
  const contains = (entry: string): boolean => {
    const digest = hash('sha256', entry, 'buffer')
    const bits = [0, 4, 8, 12].map((offset) => digest.readUInt32BE(offset) % (8 * filter.length))
    return bits.every((bit) => filter.readUInt8(bit >> 3) & (1 << (bit & 7)))
  }
  return { isNew: payload[0] === 1, has: (id) => contains(`healthy ${id}`) || contains(`other ${id}`) }
}
