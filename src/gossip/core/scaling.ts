/**
 * How SWIM's timeouts and counts grow with the size of the pool. `members`
 * includes dead members that were not removed yet.
 */
import type { PoolTiming } from '../ports.ts'

/** Up to this size, work that grows with the pool needs no restraint. */
export const smallPoolMax = 32

/** Whether a view of the pool has so many more members than another that the other belongs to a newcomer. */
export const dwarfs = (size: number, other: number): boolean => size > smallPoolMax + 4 * other

/** How often each broadcast is sent. After that, it has almost certainly reached every member. */
export function retransmitLimit(mult: number, members: number): number {
  return mult * Math.ceil(Math.log10(members + 1))
}

export function pushPullIntervalMs(baseMs: number, members: number): number {
  if (members <= smallPoolMax) return baseMs
  return baseMs * (Math.ceil(Math.log2(members) - Math.log2(smallPoolMax)) + 1)
}

/** How long to wait for answers to a query. `alive` is the number of members that can answer. */
export function queryTimeoutMs(gossipIntervalMs: number, alive: number): number {
  return gossipIntervalMs * 16 * Math.ceil(Math.log10(alive + 1))
}

export interface SuspicionBounds {
  /** How many other members must agree to reach the minimum. */
  readonly confirmations: number
  readonly minMs: number
  readonly maxMs: number
}

type SuspicionTiming = Pick<PoolTiming, 'suspicionMult' | 'suspicionMaxTimeoutMult' | 'probeIntervalMs'>

/** `present` counts the members that are not known to be gone, including the suspect. */
export function suspicionBounds(
  timing: SuspicionTiming,
  { members, present }: { members: number; present: number },
): SuspicionBounds {
  const wanted = timing.suspicionMult - 2
  const scale = Math.floor(1_000 * Math.max(1, Math.log10(Math.max(1, members)))) / 1_000
  const minMs = timing.suspicionMult * scale * timing.probeIntervalMs
  return {
    // The suspect and its accuser cannot confirm. If fewer others than that remain, do not wait for any of
    // them. memberlist does the same for small pools, but still waits for members that died before.
    confirmations: present - 2 < wanted ? 0 : wanted,
    minMs,
    maxMs: minMs * timing.suspicionMaxTimeoutMult,
  }
}

/**
 * Lifeguard's timeout: decreases from `maxMs` to `minMs` as other members
 * confirm the suspicion, most with the first ones.
 */
export function suspicionMs(bounds: SuspicionBounds, confirmed: number): number {
  const { confirmations, minMs, maxMs } = bounds
  if (confirmations < 1) return minMs
  const fraction = Math.log(confirmed + 1) / Math.log(confirmations + 1)
  return Math.max(minMs, Math.floor(maxMs - fraction * (maxMs - minMs)))
}
