/** The state of a whole namespace. Pure. */
import type { NamespaceSummary } from '../api.d.ts'

export function stateOfNamespace(summary: NamespaceSummary): 'critical' | 'warning' | 'passing' {
  if (summary.DownServices > 0) return 'critical'
  return summary.FailingServices + summary.FailingNodes > 0 ? 'warning' : 'passing'
}

export const isFailing = (summary: NamespaceSummary): boolean => stateOfNamespace(summary) !== 'passing'

export const worstFirst = (a: NamespaceSummary, b: NamespaceSummary): number =>
  b.DownServices - a.DownServices || b.FailingServices - a.FailingServices || b.FailingNodes - a.FailingNodes
