/** How many checks pass, warn and fail. */
import type { Check, ServiceSummary } from '../../sdk/src/gen/api.ts'

export type Status = Check['Status']
export type Counts = Record<Status, number>

/** Worst first. */
export const statuses: readonly Status[] = ['critical', 'warning', 'passing']

export const countChecks = (checks: readonly Check[]): Counts => tally(checks, ({ Status }) => Status)

export function countsOf({
  ChecksPassing: passing,
  ChecksWarning: warning,
  ChecksCritical: critical,
}: ServiceSummary): Counts {
  return { passing, warning, critical }
}

/** A service without checks counts as passing. */
export function worst(counts: Counts) {
  return statuses.find((status) => counts[status] > 0) ?? 'passing'
}

/** Counts items by health. */
export function tally<T>(items: readonly T[], statusOf: (item: T) => Status): Counts {
  const counts = { passing: 0, warning: 0, critical: 0 }
  for (const item of items) counts[statusOf(item)]++
  return counts
}
