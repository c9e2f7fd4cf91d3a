/** Decides which instances get traffic; see docs/draining.md. test/domain/traffic.test.ts keeps the copies in the SDK and web UI in sync. */

type Status = 'passing' | 'warning' | 'critical'

export interface ShownWeights {
  readonly passing: number
  readonly warning: number
  /** An override has changed them. */
  readonly isOverridden?: true
}

export interface Health {
  /** The worst real status of its checks. Maintenance is critical, and ends protection. */
  readonly status: Status
  readonly isProtected: boolean
  readonly weights: ShownWeights
}

export interface Candidate {
  /** `kept`: the instance is eligible for traffic only because it is protected. */
  readonly standing: 'healthy' | 'kept' | 'out'
  /** The instance's own weight, which may be 0. */
  readonly weight: number
  /** An override has set that weight to 0. A registered 0 keeps the instance in answers, as in Consul. */
  readonly isWithdrawn: boolean
}

/** No registration has two zeros, so they reveal an override in the rows of a peer, or of an older server. */
export const mayBeWithdrawn = ({ passing, warning, isOverridden }: ShownWeights): boolean =>
  isOverridden ? passing === 0 || warning === 0 : passing === 0 && warning === 0

export const noCandidate: Candidate = { standing: 'out', weight: 0, isWithdrawn: false }

/** An unknown status is critical. */
export function worstStatus(checks: readonly { readonly status: string }[]): Status {
  let worst: Status = 'passing'
  for (const { status } of checks) {
    if (status === 'warning') worst = status
    else if (status !== 'passing') return 'critical'
  }
  return worst
}

export function candidateOf({ status, isProtected, weights }: Health, onlyPassing: boolean): Candidate {
  const isHealthy = status === 'passing' || (status === 'warning' && !onlyPassing)
  const standing = isHealthy ? 'healthy' : isProtected ? 'kept' : 'out'
  const own = status === 'warning' && !isProtected ? weights.warning : weights.passing
  const weight = status === 'critical' && !isProtected ? 0 : own
  return { standing, weight, isWithdrawn: own === 0 && mayBeWithdrawn(weights) }
}

/** For prepared query results, which include a critical instance only if the query ignores the failing check. */
export function chosenCandidateOf(health: Health): Candidate {
  const candidate = candidateOf(health, false)
  return candidate.standing === 'out' ? { ...candidate, standing: 'healthy' } : candidate
}

/** False if all eligible instances get equal shares. For long lists, it usually inspects only the first few. */
export function followsWeights<T>(target: readonly T[], evaluate: (instance: T) => Candidate): boolean {
  let hasHealthy = false
  let hasKeptWeight = false
  for (const instance of target) {
    const { standing, weight } = evaluate(instance)
    if (standing === 'healthy' && weight > 0) return true
    hasHealthy ||= standing === 'healthy'
    hasKeptWeight ||= standing === 'kept' && weight > 0
  }
  return hasKeptWeight && !hasHealthy
}

/** Returns the weight with which each instance of this target gets traffic, or 0 for none. */
export function trafficWeights<T>(
  target: readonly T[],
  evaluate: (instance: T) => Candidate,
): (instance: T) => number {
  const isByWeight = followsWeights(target, evaluate)
  return (instance) => {
    const { standing, weight } = evaluate(instance)
    if (standing === 'out') return 0
    return isByWeight ? weight : 1
  }
}

/**
 * Returns whether an answer lists an instance. `target` is what the question selects, after tags, filters and ACLs.
 * A withdrawn instance stays if nothing else there can take its traffic, so weights alone never empty an answer.
 */
export function listedIn<T>(
  target: readonly T[],
  evaluate: (instance: T) => Candidate,
): (instance: T) => boolean {
  let hasOthers: boolean | undefined
  return (instance) => {
    const { standing, isWithdrawn } = evaluate(instance)
    return standing !== 'out' && !(isWithdrawn && (hasOthers ??= followsWeights(target, evaluate)))
  }
}

/** The first eligible target gets the traffic, so targets with a healthy instance come before those with only protected ones. */
export function failoverOrder<T>(targets: readonly T[], hasHealthy: (target: T) => boolean): readonly T[] {
  return targets.length < 2
    ? targets
    : [...targets.filter(hasHealthy), ...targets.filter((each) => !hasHealthy(each))]
}
