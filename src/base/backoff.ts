import type { Random } from './random.ts'

interface Limits {
  /** The delay after the first failure, in milliseconds. */
  readonly min: number
  readonly max: number
}

interface Jitter {
  /** Up to this share of each delay is left out at random, so that callers do not retry in lockstep. From 0 to 1. */
  readonly jitter: number
}

type Source = Pick<Random, 'next'>

/** Returns the delay after a number of consecutive failures. It doubles from `min` to `max`. */
export function exponentialBackoff(policy: Limits & Jitter): (failures: number, random: Source) => number
export function exponentialBackoff(policy: Limits): (failures: number) => number
export function exponentialBackoff({ min, max, jitter }: Limits & Partial<Jitter>) {
  const delayMs = (failures: number): number => Math.min(max, min * 2 ** (failures - 1))
  if (jitter === undefined) return delayMs
  return (failures: number, random: Source) => delayMs(failures) * (1 - jitter + jitter * random.next())
}
