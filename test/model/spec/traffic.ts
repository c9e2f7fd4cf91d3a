/** "Who gets traffic" in docs/draining.md. A target is the instances that a name, a query or a URL selects. */
import type { Listed } from './world.ts'

export type Candidate = Pick<Listed, 'status' | 'weight' | 'isKept'>

const isHealthy = ({ status }: Candidate, onlyPassing: boolean): boolean =>
  status === 'passing' || (status === 'warning' && !onlyPassing)

/** The instances that can take traffic, whatever their weights. */
export function usable<T extends Candidate>(target: readonly T[], onlyPassing = false): T[] {
  return target.filter((instance) => isHealthy(instance, onlyPassing) || instance.isKept)
}

/** Weight 0 gets traffic only if no other can take it, and a kept instance does not count against a healthy one. */
export function receivers<T extends Candidate>(target: readonly T[], onlyPassing = false): T[] {
  const candidates = usable(target, onlyPassing)
  const healthy = candidates.filter((instance) => isHealthy(instance, onlyPassing))
  const hasWeight = ({ weight }: Candidate): boolean => weight > 0
  return (healthy.length > 0 ? healthy : candidates).some(hasWeight)
    ? candidates.filter(hasWeight)
    : candidates
}
