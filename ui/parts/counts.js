/** How many checks pass, warn and fail. */

/**
 * @import { Status, Check, ServiceSummary } from '../answers.d.ts'
 * @typedef {Record<Status, number>} Counts
 */

/** Worst first. @type {readonly Status[]} */
export const statuses = ['critical', 'warning', 'passing']

/** @param {readonly Check[]} checks @returns {Counts} */
export const countChecks = (checks) => tally(checks, ({ Status }) => Status)

/** @param {ServiceSummary} service @returns {Counts} */
export function countsOf({ ChecksPassing: passing, ChecksWarning: warning, ChecksCritical: critical }) {
  return { passing, warning, critical }
}

/** The share of its instances that are critical or, if none is, have a warning. @param {ServiceSummary} service */
export function shareDown({ InstanceHealth: instances, InstanceCount: count }) {
  return instances ? (instances.critical || instances.warning) / count : 0
}

/** A service without checks counts as passing. @param {Counts} counts */
export function worst(counts) {
  return statuses.find((status) => counts[status] > 0) ?? 'passing'
}

/**
 * Items that need attention first, otherwise in their original order.
 *
 * @template T
 * @param {readonly T[]} items
 * @param {(item: T) => Counts} countsOf
 */
export function worstFirst(items, countsOf) {
  const places = new Map(items.map((item) => [item, statuses.indexOf(worst(countsOf(item)))]))
  return items.toSorted((a, b) => (places.get(a) ?? 0) - (places.get(b) ?? 0))
}

/**
 * Counts items by health.
 *
 * @template T
 * @param {readonly T[]} items
 * @param {(item: T) => Status} statusOf
 * @returns {Counts}
 */
export function tally(items, statusOf) {
  const counts = { passing: 0, warning: 0, critical: 0 }
  for (const item of items) counts[statusOf(item)]++
  return counts
}
