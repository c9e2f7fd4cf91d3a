/** How clients that follow weights divide the traffic of a service. Pure. */
import { countChecks, worst } from '../parts/counts.ts'

/** @import { Instance } from '../answers.d.ts' */

const weightMax = 65_535

/** @param {Instance} instance */
const statusOf = ({ Checks }) => worst(countChecks(Checks))

/** @param {Instance} instance */
export const weightOf = (instance) =>
  statusOf(instance) === 'warning' && !instance.Protected
    ? instance.Service.Weights.Warning
    : instance.Service.Weights.Passing

/**
 * The share of each instance, from 0 to 1. A copy of `src/base/rules/traffic.ts`; a test keeps the two in sync.
 *
 * @param {readonly Instance[]} instances
 */
export function sharesOf(instances) {
  const healthy = instances.filter((instance) => statusOf(instance) !== 'critical')
  const usable = instances.filter((instance) => statusOf(instance) !== 'critical' || instance.Protected)
  const isByWeight = (healthy.length > 0 ? healthy : usable).some((instance) => weightOf(instance) > 0)
  const total = usable.reduce((sum, instance) => sum + weightOf(instance), 0)
  return new Map(
    usable.map((instance) => [instance, isByWeight ? weightOf(instance) / total : 1 / usable.length]),
  )
}

/** @param {readonly Instance[]} some @param {ReadonlyMap<Instance, number>} shares */
export const sumOf = (some, shares) => some.reduce((sum, instance) => sum + (shares.get(instance) ?? 0), 0)

/** Groups the instances by each tag that only some of them have. @param {readonly Instance[]} instances */
export function byTag(instances) {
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

/**
 * Returns the instance as it would look with an override of this weight.
 * @param {Instance} instance
 * @param {number} weight
 * @returns {Instance}
 */
export function withWeight(instance, weight) {
  return {
    ...instance,
    Service: { ...instance.Service, Weights: { Passing: weight, Warning: Math.min(1, weight) } },
  }
}

/**
 * The weights for `chosen` and `others` that give `chosen` this percentage in total.
 *
 * @param {number} percent a whole number
 * @param {readonly Instance[]} chosen
 * @param {readonly Instance[]} others
 */
export function weightsFor(percent, chosen, others) {
  const [one, other] = [countOf(chosen), countOf(others)]
  const common = greatestDivisor(one, other)
  const exact = [(percent * other) / common, ((100 - percent) * one) / common]
  const scale = Math.min(1, weightMax / Math.max(...exact))
  const [first = 0, second = 0] = exact.map((weight) => weight && Math.max(1, Math.round(weight * scale)))
  return { chosen: first, others: second }
}

/** Only passing and protected instances have their full weight. @param {readonly Instance[]} some */
const countOf = (some) =>
  some.filter((instance) => statusOf(instance) === 'passing' || instance.Protected).length || some.length || 1

/** @param {number} a @param {number} b @returns {number} */
const greatestDivisor = (a, b) => (b === 0 ? a : greatestDivisor(b, a % b))
