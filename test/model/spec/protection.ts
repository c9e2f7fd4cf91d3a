/**
 * The promises of docs/draining.md. Which instance a new one replaces, and when a window ends, depends on the order and the time
 * in which the servers learn things. So the model bounds how many failed instances are kept, and lets the servers choose them.
 */
import { keyOf, type Listed } from './world.ts'

/** What happened to one service so far. */
export interface Losses {
  /** Bounds for the number of instances that have failed while they were up, and that nobody has replaced. */
  readonly atLeast: number
  readonly atMost: number
  /** The ports of those that have been up since they were registered there, or left maintenance. */
  readonly wereUp: readonly number[]
  readonly mustProtect: boolean
}

export const noLosses: Losses = { atLeast: 0, atMost: 0, wereUp: [], mustProtect: false }

const isUp = ({ status }: Listed): boolean => status !== 'critical'
export const thresholdOf = (instances: readonly Listed[]): number =>
  Math.max(0, ...instances.map(({ threshold }) => threshold))

function isBelow(threshold: number, instances: readonly Listed[], lost: number): boolean {
  const up = instances.filter(isUp).length
  return lost > 0 && up / (up + lost) < threshold
}

/** `isExact` is false if a window may have ended, or if the servers learn of several changes at once. */
export function afterChange(
  losses: Losses,
  before: readonly Listed[],
  after: readonly Listed[],
  isExact: boolean,
): Losses {
  const portsOf = (instances: readonly Listed[]): number[] => instances.map(({ port }) => port)
  const [upBefore, upAfter] = [portsOf(before.filter(isUp)), portsOf(after.filter(isUp))]
  const present = portsOf(after.filter(({ isInMaintenance }) => !isInMaintenance))
  const wereUp = present.filter((port) => losses.wereUp.includes(port) || upAfter.includes(port))

  const failed = upBefore.filter((port) => present.includes(port) && !upAfter.includes(port)).length
  const started = upAfter.filter((port) => !upBefore.includes(port)).length
  const removed = losses.wereUp.filter((port) => !upBefore.includes(port) && !present.includes(port)).length
  const atMost = Math.min(Math.max(0, losses.atMost - started) + failed, wereUp.length - upAfter.length)
  // In a run, instances are new unless their window is short.
  const threshold = Math.min(thresholdOf(after), 0.5)
  const atLeast = isExact && threshold > 0 ? Math.max(0, losses.atLeast - started - removed) + failed : 0
  const mustProtect = (losses.mustProtect || failed > 0) && isBelow(threshold, after, atLeast)
  return { atLeast, atMost, wereUp, mustProtect }
}

/** After an outage or a restore, any failed instance may count. */
export function unknownLosses(instances: readonly Listed[]): Losses {
  const present = instances.filter(({ isInMaintenance }) => !isInMaintenance)
  const atMost = present.filter((instance) => !isUp(instance)).length
  return { ...noLosses, atMost, wereUp: present.map(({ port }) => port) }
}

/** What is wrong if the servers keep these instances of a service. `isDeployed`: every failed one has a successor. */
export function wrongProtection(
  losses: Losses,
  instances: readonly Listed[],
  isDeployed: boolean,
): string | undefined {
  const kept = instances.filter(({ isKept }) => isKept)
  const failed = kept.filter((instance) => !isUp(instance))
  const names = kept.map(keyOf).join(', ') || 'none'
  const threshold = thresholdOf(instances)
  if (kept.length > 0 && threshold === 0) return `keeps ${names} without a threshold`
  if (failed.some(({ port }) => !losses.wereUp.includes(port)))
    return `keeps ${names}, of which one was never up`
  if (failed.length > (isDeployed ? 0 : losses.atMost))
    return `keeps ${names}, of which one has been replaced`
  if (failed.length > 0 && !isBelow(threshold, instances, losses.atMost))
    return `keeps ${names}, although enough are up`
  if (losses.mustProtect && failed.length < losses.atLeast)
    return `keeps ${names} of ${losses.atLeast} failed instances`
  return undefined
}
