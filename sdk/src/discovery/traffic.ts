/** Decides which instances get traffic. A copy of the registry's rule; a test there keeps the two in sync. */
import type { HealthEntry } from '../records/catalog.ts'
import type { Instance } from './instance.ts'

export type Weighed = Pick<Instance, 'weight'> & Partial<Pick<Instance, 'status' | 'isProtected'>>

const isKept = ({ status, isProtected }: Weighed): boolean => isProtected === true && status === 'critical'

function followsWeights(usable: readonly Weighed[]): boolean {
  const hasHealthy = usable.some((each) => !isKept(each))
  return usable.some((each) => each.weight > 0 && !(hasHealthy && isKept(each)))
}

/** Returns the weight with which each of these usable instances gets requests, or 0 for none. */
export function trafficWeights(usable: readonly Weighed[]): (instance: Weighed) => number {
  const isByWeight = followsWeights(usable)
  return ({ weight }) => (isByWeight ? weight : 1)
}

/** An instance, and the row that it was read from. */
export interface Found {
  readonly instance: Instance
  readonly entry: HealthEntry
}

/** No registration has two zeros, so they reveal an override even without the mark. */
const isWithdrawn = ({ instance, entry: { Service, WeightsOverridden } }: Found): boolean =>
  instance.weight === 0 && (WeightsOverridden ?? Service.Weights.Passing + Service.Weights.Warning === 0)

/** Leaves out the instances whose weight an override has set to 0, if others can take their requests. */
export function withoutWithdrawn(usable: readonly Found[]): readonly Found[] {
  const hasOthers = followsWeights(usable.map(({ instance }) => instance))
  return hasOthers ? usable.filter((each) => !isWithdrawn(each)) : usable
}
