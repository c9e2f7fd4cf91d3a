/** Decides which instances get traffic. A copy of the registry's rule; a test there keeps the two in sync. */
import type { Instance } from './instance.ts'

export type Weighed = Pick<Instance, 'weight'> & Partial<Pick<Instance, 'status' | 'isProtected'>>

const isKept = ({ status, isProtected }: Weighed): boolean => isProtected === true && status === 'critical'

/** Returns the weight with which each of these usable instances gets requests, or 0 for none. */
export function trafficWeights(usable: readonly Weighed[]): (instance: Weighed) => number {
  const hasHealthy = usable.some((each) => !isKept(each))
  const isByWeight = usable.some((each) => each.weight > 0 && !(hasHealthy && isKept(each)))
  return ({ weight }) => (isByWeight ? weight : 1)
}
