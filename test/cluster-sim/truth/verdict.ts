/** Compares what an answer claims with what may have been true. */
import type { Host } from '../cluster/host.ts'
import type { Run } from '../run.ts'
import type { Claim } from '../users/questions.ts'
import type { Health } from './disruptions.ts'
import type { PromiseName, Violation } from './promises.ts'

export interface Answer {
  readonly host: Host
  readonly claims: readonly Claim[]
  /** It must have been true at some time since then. */
  readonly oldestMs: number
  readonly kind: 'default' | 'stale' | 'waiting'
}

/** `text` says what the answer has, and what it should have. */
export function verdictOn(run: Run, { host, claims, oldestMs, kind }: Answer): Violation | undefined {
  for (const claim of claims) {
    if ('key' in claim) {
      const possible = run.keys.facts.get(claim.key)?.since(oldestMs) ?? []
      if (
        possible.some(
          (version) => version === claim.version || (claim.version === 'any' && version !== 'absent'),
        )
      )
        continue
      const promise = ({ default: 'durable', stale: 'fresh', waiting: 'wakes' } as const)[kind]
      return { promise, text: `has ${claim.key} as ${claim.version}, but it was ${possible.join(' or ')}` }
    }
    const { instance, states } = claim
    instance.update()
    // Without servers, an agent answers for its own node from its registrations.
    const possible = [
      ...instance.fact.since(oldestMs),
      ...(instance.definition.host === host ? instance.beliefs : []),
    ]
    if (states.some((state) => possible.includes(state))) continue
    const text = `has ${instance.name} as ${states.join(' or ')}, but it was ${[...new Set(possible)].join(' or ')}`
    return { promise: kind === 'waiting' ? 'wakes' : promiseAbout(states, possible), text }
  }
  return undefined
}

function promiseAbout(claimed: readonly Health[], possible: readonly Health[]): PromiseName {
  if (possible.every((state) => state === 'absent')) return 'unlisted'
  if (claimed.includes('healthy')) return 'withheld'
  return claimed.includes('failing') ? 'offered' : 'listed'
}
