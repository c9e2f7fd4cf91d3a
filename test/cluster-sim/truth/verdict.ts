/** Compares what an answer claims with what may have been true. */
import type { Host } from '../cluster/host.ts'
import type { Run } from '../run.ts'
import type { Claim, InstanceClaim, KeyClaim } from '../users/questions.ts'
import type { Health } from './disruptions.ts'
import type { Fact } from './fact.ts'
import { countJudgement } from './judgements.ts'
import type { PromiseName, Violation } from './promises.ts'

export interface Answer {
  readonly host: Host
  readonly claims: readonly Claim[]
  /** It must have been true at some time since then. */
  readonly oldestMs: number
  readonly kind: 'default' | 'stale' | 'waiting'
}

/** `text` says what the answer has, and what it should have. */
export function verdictOn(run: Run, answer: Answer): Violation | undefined {
  for (const claim of answer.claims) {
    const violation = 'key' in claim ? onKey(run, claim, answer) : onInstance(run, claim, answer)
    if (violation) return violation
  }
  return undefined
}

function onKey(
  { keys, judgements }: Run,
  { key, version }: KeyClaim,
  { host, oldestMs, kind }: Answer,
): Violation | undefined {
  const fact = keys.facts.get(key) as Fact<number | 'absent'>
  countJudgement(judgements.keys, fact.since(oldestMs).length > 1)
  const heldMs = fact.lastHeldMs((each) => each === version || (version === 'any' && each !== 'absent'))
  if (heldMs > -Infinity && heldMs >= oldestMs) return undefined
  const promise = ({ default: 'durable', stale: 'fresh', waiting: 'wakes' } as const)[kind]
  const truth = fact.since(oldestMs).join(' or ')
  return {
    promise,
    hosts: [host],
    text: `has ${key} as ${version}, but it was ${truth}${lateness(heldMs, oldestMs)}`,
  }
}

function onInstance(
  { judgements, disruptions }: Run,
  { instance, states }: InstanceClaim,
  { host, oldestMs, kind }: Answer,
): Violation | undefined {
  instance.update()
  // Without servers, an agent answers for its own node from its registrations.
  const own = instance.definition.host === host ? instance.beliefs : []
  const possible = [...new Set([...instance.fact.since(oldestMs), ...own])]
  if (instance.reality.isRegistered)
    countJudgement(
      disruptions.isQuiet(0) ? judgements.calm : judgements.disturbed,
      possible.includes('healthy') && possible.length > 1,
    )
  if (states.some((state) => possible.includes(state))) return undefined
  const late = lateness(
    instance.fact.lastHeldMs((state) => states.includes(state)),
    oldestMs,
  )
  return {
    promise: kind === 'waiting' ? 'wakes' : promiseAbout(states, possible),
    hosts: [instance.definition.host],
    text: `has ${instance.name} as ${states.join(' or ')}, but it was ${possible.join(' or ')}${late}`,
  }
}

const lateness = (heldMs: number, oldestMs: number): string =>
  heldMs > -Infinity ? ` (${Math.ceil((oldestMs - heldMs) / 1_000)} s too old)` : ''

function promiseAbout(claimed: readonly Health[], possible: readonly Health[]): PromiseName {
  if (possible.every((state) => state === 'absent')) return 'unlisted'
  if (claimed.includes('healthy')) return 'withheld'
  return claimed.includes('failing') ? 'offered' : 'listed'
}
