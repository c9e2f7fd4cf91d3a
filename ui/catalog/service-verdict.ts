/** The state that every view shows for a service or one of its instances. Pure. */
import { isFailure, rankOf, type State } from '../parts/vocabulary.ts'

/** A call that a service needs. */
export interface FailingCall {
  readonly to: string
  readonly reason: 'denied' | 'no-instance'
}

/** What the user's token sees only in part. */
export type HiddenPart = 'instances' | 'proxies'

export interface ServiceFacts {
  /** Of its own instances, from its timeline. */
  readonly state: State
  readonly sidecars?: State | undefined
  /** The catalog may no longer reflect its checks. */
  readonly isOutdated?: boolean | undefined
  readonly failingCalls?: readonly FailingCall[] | undefined
  readonly hidden?: HiddenPart | undefined
}

export interface ServiceVerdict {
  readonly state: State
  /** The fact that decided the state. */
  readonly basis: 'instances' | 'sidecars' | 'calls' | 'outdated' | `hidden-${HiddenPart}`
  readonly failingCalls: readonly FailingCall[]
}

export function serviceVerdict({
  state,
  sidecars = 'passing',
  isOutdated,
  failingCalls = [],
  hidden,
}: ServiceFacts): ServiceVerdict {
  const isResting = state === 'starting' || state === 'maintenance'
  if (isResting && hidden === 'instances')
    return { state: 'warning', basis: 'hidden-instances', failingCalls }
  // It is not expected to work yet, and its sidecars fail with it.
  if (isResting) return { state, basis: 'instances', failingCalls }
  if (isFailure(sidecars) && rankOf(sidecars) < rankOf(state))
    return { state: sidecars, basis: 'sidecars', failingCalls }
  if (state !== 'passing') return { state, basis: 'instances', failingCalls }
  // It still receives traffic, so it is not red.
  if (failingCalls.length > 0) return { state: 'warning', basis: 'calls', failingCalls }
  if (isOutdated) return { state: 'warning', basis: 'outdated', failingCalls }
  if (hidden) return { state: 'warning', basis: `hidden-${hidden}`, failingCalls }
  return { state, basis: 'instances', failingCalls }
}

/** All that the user sees of it passes, but there is more. */
export const isUnseen = ({ basis }: ServiceVerdict): boolean => basis.startsWith('hidden')
