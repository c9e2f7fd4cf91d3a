/** The state of a whole namespace. Pure. */
import type { NamespaceSummary } from '../../sdk/src/gen/api.ts'

export function stateOfNamespace(summary: NamespaceSummary): 'critical' | 'warning' | 'passing' {
  if (summary.DownServices > 0) return 'critical'
  return summary.FailingServices + summary.FailingNodes > 0 ? 'warning' : 'passing'
}

export const isFailing = (summary: NamespaceSummary): boolean => stateOfNamespace(summary) !== 'passing'

/** What the user's token cannot read in a namespace. */
export type Hidden = 'everything' | 'services'

export const isProductionDown = ({ Production = false, DownServices }: NamespaceSummary): boolean =>
  Production && DownServices > 0

/** Outages come before lesser failures, and production comes first among both. */
const rankOf = ({ Production, DownServices }: NamespaceSummary): number =>
  (DownServices > 0 ? 2 : 0) + (Production ? 1 : 0)

export const worstFirst = (a: NamespaceSummary, b: NamespaceSummary): number =>
  rankOf(b) - rankOf(a) ||
  b.DownServices - a.DownServices ||
  b.FailingServices - a.FailingServices ||
  b.FailingNodes - a.FailingNodes
