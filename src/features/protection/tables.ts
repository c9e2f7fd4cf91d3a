/** The two tables of protection, with their hooks in the catalog. */
import { table, type Table } from '../../state/schema/table.ts'
import { advanceProtection, ageInstances, protectService, setProtection } from './commands.ts'
import { onInstanceChange, showInstance } from './hooks.ts'
import { isAging, keyOf, protectionRecord, protections, recentInstances, recentRecord } from './records.ts'

const shared = {
  command: [setProtection, advanceProtection, protectService, ageInstances],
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
    groups: {
      health: ({ phase, failed, tally }) => {
        if (phase !== 'ready' || failed > 0 || tally?.warning) return 'troubled'
        return tally?.aging ? 'young' : undefined
      },
    },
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
      warning: ({ service, course }) => (course?.isWarning ? service : undefined),
      spare: ({ service, failedAt, course }) => (course?.isSpare && failedAt === 0 ? service : undefined),
      aging: ({ service, course }) => (isAging(course) ? service : undefined),
    },
    snapshotKind: 71,
    decodedAs: 'RecentInstance',
  }),
]
