/** The colour, shape and word of each state. */
import type { ComponentChildren } from 'preact'
import { say } from './language.tsx'
import { isFailure, isOutage } from './vocabulary.ts'
import type { State } from './vocabulary.ts'

const words = {
  gone: 'stateGone',
  down: 'stateDown',
  critical: 'critical',
  flapping: 'stateFlapping',
  degraded: 'stateDegraded',
  warning: 'warning',
  starting: 'stateStarting',
  maintenance: 'inMaintenance',
  passing: 'passing',
} as const

export const stateWord = (state: State) => say(words[state])

/** The class that gives a text its colour, and the name of that colour's variable. */
export const toneOf = (state: State) => (isOutage(state) ? 'critical' : isFailure(state) ? 'warning' : state)

/** The classes of a mark. */
export const lookOf = (state: State) => [...new Set([toneOf(state), state])].join(' ')

/** `label` is empty if the word is beside it. */
export function StateMark({
  state,
  label = stateWord(state),
}: {
  state: State
  label?: string
}): ComponentChildren {
  return (
    <i class={`mark ${lookOf(state)}`} role={label ? 'img' : undefined} aria-label={label || undefined} />
  )
}

/** `isDoubtful`: the row is passing, but that may be out of date. */
export function RowMark({ state, isDoubtful }: { state: State; isDoubtful: boolean }): ComponentChildren {
  return isDoubtful ? (
    <StateMark state="warning" label={say('lastKnownPassing')} />
  ) : (
    <StateMark state={state} />
  )
}
