/** How clients that follow weights divide the traffic of a service. Pure. */
import { countChecks, worst, type Status } from '../parts/counts.ts'
import type { Instance } from '../../sdk/src/gen/api.ts'

const weightMax = 65_535

export const statusOfInstance = ({ Checks }: Instance): Status => worst(countChecks(Checks))

export const weightOf = (instance: Instance): number =>
  statusOfInstance(instance) === 'warning' && !instance.Protected
    ? instance.Service.Weights.Warning
    : instance.Service.Weights.Passing

/** The share of each instance, from 0 to 1. A copy of `src/domain/traffic.ts`; a test keeps the two in sync. */
export function sharesOf(instances: readonly Instance[]): Map<Instance, number> {
  const healthy = instances.filter((instance) => statusOfInstance(instance) !== 'critical')
  const usable = instances.filter(
    (instance) => statusOfInstance(instance) !== 'critical' || instance.Protected,
  )
  const isByWeight = (healthy.length > 0 ? healthy : usable).some((instance) => weightOf(instance) > 0)
  const total = usable.reduce((sum, instance) => sum + weightOf(instance), 0)
  return new Map(
    usable.map((instance) => [instance, isByWeight ? weightOf(instance) / total : 1 / usable.length]),
  )
}

export const sumOf = (some: readonly Instance[], shares: ReadonlyMap<Instance, number>): number =>
  some.reduce((sum, instance) => sum + (shares.get(instance) ?? 0), 0)

/** Groups the instances by each tag that only some of them have. */
export function byTag(instances: readonly Instance[]): Map<string, Instance[]> {
  const pairs = instances.flatMap((instance) =>
    [...new Set(instance.Service.Tags)].map((tag) => ({ tag, instance })),
  )
  const groups = [...Map.groupBy(pairs, ({ tag }) => tag)].filter(
    ([, some]) => some.length < instances.length,
  )
  return new Map(
    groups
      .toSorted(([a], [b]) => a.localeCompare(b))
      .map(([tag, some]) => [tag, some.map(({ instance }) => instance)]),
  )
}

/** A tag that all of `some` have, and none of `others`. */
export function tagOfOnly(some: readonly Instance[], others: readonly Instance[]): string | undefined {
  const has =
    (tag: string) =>
    ({ Service }: Instance) =>
      Service.Tags?.includes(tag)
  return some[0]?.Service.Tags?.find((tag) => some.every(has(tag)) && !others.some(has(tag)))
}

/** Returns the instance as it would look with an override of this weight. */
export function withWeight(instance: Instance, weight: number): Instance {
  return {
    ...instance,
    Service: { ...instance.Service, Weights: { Passing: weight, Warning: Math.min(1, weight) } },
  }
}

/**
 * The weights for `chosen` and `others` that give `chosen` this percentage in total.
 * @param percent a whole number
 */
export function weightsFor(
  percent: number,
  chosen: readonly Instance[],
  others: readonly Instance[],
): { chosen: number; others: number } {
  const [one, other] = [countOf(chosen), countOf(others)]
  const common = greatestDivisor(one, other)
  const exact = [(percent * other) / common, ((100 - percent) * one) / common]
  const scale = Math.min(1, weightMax / Math.max(...exact))
  const [first = 0, second = 0] = exact.map((weight) => weight && Math.max(1, Math.round(weight * scale)))
  return { chosen: first, others: second }
}

/** Only passing and protected instances have their full weight. */
const countOf = (some: readonly Instance[]): number =>
  some.filter((instance) => statusOfInstance(instance) === 'passing' || instance.Protected).length ||
  some.length ||
  1

const greatestDivisor = (a: number, b: number): number => (b === 0 ? a : greatestDivisor(b, a % b))
