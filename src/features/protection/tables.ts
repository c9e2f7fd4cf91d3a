/** The two tables of protection, with their hooks in the catalog. */
import { table, type Table } from '../../state/schema/table.ts'
import { advanceProtection, level, setProtection } from './commands.ts'
import { keyOf, protectionRecord, protections, recentInstances, recentRecord } from './records.ts'
import { onInstanceChange, showInstance } from './rules.ts'

const shared = {
  command: [setProtection, advanceProtection],
  level,
  consul: 'none',
  isDerived: true,
  lostAs: 'records of protection',
} as const

export const tables: readonly Table[] = [
  table({
    ...shared,
    name: protections.name,
    record: protectionRecord,
    key: ({ service }) => service,
    // Only these need the leader's attention.
    groups: { health: ({ phase, failed }) => (phase === 'ready' && failed === 0 ? undefined : 'troubled') },
    snapshotKind: 70,
    decodedAs: 'Protection',
    showInstance,
    onInstanceChange,
  }),
  table({
    ...shared,
    name: recentInstances.name,
    record: recentRecord,
    key: keyOf,
    groups: {
      service: ({ service }) => service,
      failed: ({ service, failedAt }) => (failedAt > 0 ? service : undefined),
    },
    snapshotKind: 71,
    decodedAs: 'RecentInstance',
  }),
]
