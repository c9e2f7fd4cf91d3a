/** Counts of healthy and unhealthy nodes, services and checks. */
import { compareKeys } from '../../base/order.ts'
import type { Json } from './method.ts'
import { rowsOf } from './records.ts'

const counters = { passing: 'Passing', warning: 'Warning', critical: 'Critical' } as const
type Status = keyof typeof counters

const worstFirst = ['critical', 'warning'] as const

function worstOf(checks: readonly Json[]): Status {
  return worstFirst.find((status) => checks.some(({ Status }) => Status === status)) ?? 'passing'
}

interface Counted {
  readonly name: string
  readonly status: Status
}

/** One row for each name, sorted. */
function summaries(all: readonly Counted[]): readonly Json[] {
  const groups = [...Map.groupBy(all, ({ name }) => name)].toSorted(compareKeys)
  return groups.map(([Name, counted]) => {
    const row = { Name, Total: counted.length, Passing: 0, Warning: 0, Critical: 0 }
    for (const { status } of counted) row[counters[status]]++
    return row
  })
}

/** `nodes`: with their services and checks. */
export function overviewOf(nodes: readonly Json[]): Json {
  const counted = nodes.map(({ Services, Checks }) => {
    const checks = rowsOf(Checks)
    const byService = Map.groupBy(checks, ({ ServiceID }) => ServiceID)
    const ofService = (id: unknown): readonly Json[] => byService.get(id) ?? []
    return {
      node: { name: '', status: worstOf(ofService('')) },
      services: rowsOf(Services).map(({ ID, Service }) => ({
        name: String(Service),
        status: worstOf(ofService(ID)),
      })),
      checks: checks.map(({ Name, Status }) => ({ name: String(Name), status: Status as Status })),
    }
  })
  return {
    Nodes: summaries(counted.map(({ node }) => node)),
    Services: summaries(counted.flatMap(({ services }) => services)),
    Checks: summaries(counted.flatMap(({ checks }) => checks)),
  }
}
