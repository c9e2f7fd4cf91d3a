/**
 * When the holder of a lock must stop. `proconsul lock` uses this file too, so it imports nothing of the client.
 *
 * A session is invalidated as soon as its node fails or leaves, without notice to the holder. Only the lock delay keeps others out.
 * So a holder relies on a renewal only for a lease, which ends early enough to stop within that delay.
 */
import { setTimeout as sleep } from 'node:timers/promises'

interface LeaseWish {
  readonly ttlMs: number
  /** How long the holder may need to stop. */
  readonly graceMs?: number
  /** Default: one that covers the TTL. */
  readonly lockDelayMs?: number | undefined
}

export interface LeaseTerms {
  readonly ttlMs: number
  readonly lockDelayMs: number
  /** Counted from when the last successful renewal was sent. */
  readonly leaseMs: number
}

/** The servers' default lock delay, and the maximum that they accept. */
const lockDelayMsUsual = 15_000
const lockDelayMsMax = 60_000
/** With less, a slow election would stop the holder. So a very short lock delay does not cover the lease. */
const leaseMsMin = 10_000

export function leaseTerms({ ttlMs, graceMs = 0, lockDelayMs: given }: LeaseWish): LeaseTerms {
  const lockDelayMs = given ?? Math.min(Math.max(ttlMs + graceMs, lockDelayMsUsual), lockDelayMsMax)
  const coveredMs = Math.min(lockDelayMs, lockDelayMsMax) - graceMs
  return { ttlMs, lockDelayMs, leaseMs: Math.min(ttlMs, Math.max(coveredMs, leaseMsMin)) }
}

interface Lease {
  readonly leaseMs: number
  /** By `performance.now()`, before the session was requested. */
  readonly beganMs: number
  /** Resolves with whether the session exists. Rejects if no server can confirm it. */
  readonly renew: (signal: AbortSignal) => Promise<boolean>
}

/** Renews the session. Resolves with the reason when the holder must stop, or with undefined once `unwanted` is aborted. */
export async function keepLease(
  { leaseMs, beganMs, renew }: Lease,
  unwanted: AbortSignal,
): Promise<string | undefined> {
  let sureUntilMs = beganMs + leaseMs
  let refusal = ''
  const leftMs = (): number => Math.max(0, sureUntilMs - performance.now())
  for (let waitMs = leftMs() / 2; ;) {
    await sleep(waitMs, undefined, { signal: unwanted }).catch(() => {})
    if (unwanted.aborted) return undefined
    if (leftMs() === 0) return `its session could not be renewed for ${leaseMs} ms${refusal}`
    const requestedMs = performance.now()
    const timeout = AbortSignal.timeout(Math.ceil(leftMs()))
    try {
      if (!(await renew(AbortSignal.any([unwanted, timeout])))) return 'its session has ended'
      sureUntilMs = requestedMs + leaseMs
      refusal = ''
      waitMs = leftMs() / 2
    } catch (error) {
      if (!timeout.aborted) refusal = `: ${(error as Error).message}`
      waitMs = Math.min(leaseMs / 20, leftMs())
    }
  }
}
