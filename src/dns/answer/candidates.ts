/** Applies the traffic eligibility rule to the instances that DNS knows. */
import {
  candidateOf,
  chosenCandidateOf,
  noCandidate,
  worstStatus,
  type Candidate,
  type Health,
} from '../../domain/traffic.ts'
import type { DnsConfig } from '../../config/dns.ts'
import type { Instance } from '../directory/directory.ts'

export type ToCandidate = (instance: Instance) => Candidate

function healthOf({ checks, protectedAs, service }: Instance): Health {
  return { status: worstStatus(checks), isProtected: protectedAs !== undefined, weights: service.weights }
}

export function canTakeTraffic(instance: Instance, onlyPassing: boolean): boolean {
  return candidateOf(healthOf(instance), onlyPassing).standing !== 'out'
}

/** Returns the evaluator for a service's instances, from which a DNS name selects a subset. */
export function evaluatorOf(
  { onlyPassing }: DnsConfig,
  isSelected: (instance: Instance) => boolean,
): ToCandidate {
  return (instance) => (isSelected(instance) ? candidateOf(healthOf(instance), onlyPassing) : noCandidate)
}

/** The evaluator for instances that a feature has already selected. */
export const evaluateChosen: ToCandidate = (instance) => chosenCandidateOf(healthOf(instance))
