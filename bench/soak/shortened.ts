/** Retention times and caps that are so short that the soak reaches each in its first third. */
import type { Constant } from '../bundles.ts'

const minute = 60_000
const KiB = 1_024

export const shortenedSettings: readonly string[] = [
  `limits.health_history_size = ${256 * KiB}`,
  `limits.kv_versions_size = ${256 * KiB}`,
  'limits.consumers = 500',
  `cache.max_bytes = ${1_024 * KiB}`,
  'overrides.retention = "1m"',
]

export const shortenedConstants: readonly Constant[] = [
  ['server/leader/reaper.ts', 'keepMs', 2 * minute],
  // Tombstones are half of the snapshot. Those of 30 s would be 9 % of it, and samples a minute apart would see that sawtooth as a step.
  ['server/leader/reaper.ts', 'lookEveryMs', 4_000],
  ['server/raft-group/timeline.ts', 'retentionMs', 5 * minute],
  ['raft/driver/core-start.ts', 'memoryEntriesMax', 1_024],
  ['raft/driver/core-start.ts', 'everyBytesMin', 1_024 * KiB],
  ['api/registry-api.ts', 'answerBytesMax', 512 * KiB],
  ['state/history.ts', 'countMax', 128],
  ['features/history/removed.ts', 'removedBytesMax', 32 * KiB],
  ['features/history/timelines.ts', 'goneBytesMax', 32 * KiB],
  ['features/notifications/losses.ts', 'retentionSeconds', 120],
  ['dns/answer-cache.ts', 'answersMax', 64],
  ['dns/directory/remote-directory.ts', 'subjectsMax', 64],
  ['agent/client/sharing/recent-bodies.ts', 'totalBytesMax', 256 * KiB],
  ['features/cache/client/eviction.ts', 'usedIdleMsMax', 3 * minute],
  ['features/cache/client/eviction.ts', 'disusedMs', 2 * minute],
  ['features/cache/client/eviction.ts', 'otherIdleMsMax', minute],
  ['features/cache/client/cache.ts', 'rememberedMax', 256],
  ['features/cache/client/last-replies.ts', 'countMax', 64],
  ['features/acl/tokens/remote-token-resolver.ts', 'knownMax', 64],
  ['features/mesh/ca/agent/leaves.ts', 'unusedMs', 3 * minute],
  ['features/mesh/ca/agent/leaves.ts', 'abandonedMs', minute],
]
