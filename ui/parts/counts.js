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

/** A service without checks counts as passing. @param {Counts} counts */
export function worst(counts) {
  return statuses.find((status) => counts[status] > 0) ?? 'passing'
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
