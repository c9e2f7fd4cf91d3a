/** Flap detection for instances, nodes and services. All servers must decide identically, so these numbers are part of the format. */
import type { Timeline } from './records.ts'

/** In seconds. Failures count if they overlap this window. */
export const flappingWindow = 600
/** This many failures within the window count as flapping, however short they were. */
export const flappingFailures = 3
/** In seconds. Flapping ends when no failure has begun or ended for this long. */
export const steadyAfter = 300

/** In seconds. More than twice as far ahead as any rule sets a deadline. */
const aheadSecondsMax = 1_800

/** A deadline that is too far ahead was set by a wrong clock, and is treated as expired. */
export const isOver = (deadline: number, time: number): boolean =>
  deadline <= time || (deadline < Infinity && deadline > time + aheadSecondsMax)

export type FlapState = Pick<Timeline, 'failures' | 'flappingSince'>

export interface Step {
  readonly time: number
  readonly isFailing: boolean
  /** Whether it was healthy until now. A failure right after a start continues an unhealthy period, and is not a relapse. */
  readonly wasHealthy: boolean
}

export const isInFailure = ({ failures }: FlapState): boolean => failures?.at(-1)?.until === 0

/** When the latest failure began or ended. */
export function changedAt({ failures }: FlapState): number {
  const last = failures?.at(-1)
  return last ? last.until || last.from : 0
}

/** When flapping will end unless something changes. */
export const steadyAt = (flapState: FlapState): number =>
  flapState.flappingSince === undefined ? Infinity : changedAt(flapState) + steadyAfter

export function flapStateAfter(old: FlapState, { time, isFailing, wasHealthy }: Step): FlapState {
  const isSteady = isOver(steadyAt(old), time)
  let flappingSince = isSteady ? undefined : old.flappingSince
  let failures = (old.failures ?? []).filter(
    ({ until }) => until === 0 || (!isSteady && !isOver(until + flappingWindow, time)),
  )
  if (!isFailing) failures = failures.map(({ from, until }) => ({ from, until: until || time }))
  else if (!isInFailure(old)) {
    const failed = failures.reduce(
      (sum, { from, until }) => sum + until - Math.max(from, time - flappingWindow),
      0,
    )
    failures = [...failures, { from: time, until: 0 }].slice(-flappingFailures)
    if (failures.length === flappingFailures || (wasHealthy && failed > flappingWindow / 2))
      flappingSince ??= time
  }
  return { ...(failures.length > 0 && { failures }), ...(flappingSince !== undefined && { flappingSince }) }
}
