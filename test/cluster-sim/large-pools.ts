/** Joins are short only from 500 members on, starts wait only from ten a second, and no setting changes that. */
import type { SourceEdit } from './host/world.ts'

export const largePools: readonly SourceEdit[] = [
  { file: 'src/gossip/core/short-joins.ts', find: 'largePoolMin = 500', replace: 'largePoolMin = 1' },
  // Otherwise a short answer would name every member.
  { file: 'src/gossip/core/short-joins.ts', find: 'sampleSize = 4', replace: 'sampleSize = 2' },
  { file: 'src/server/leader/start-rounds.ts', find: 'stormHostsMin = 10', replace: 'stormHostsMin = 1' },
]
