/** Format 2 of the Raft log came with format level 3. */
import { gates } from '../../base/format-level.ts'
import { formatLevelTopic, type StateReader } from '../../state/index.ts'
import type { DiskLog } from '../../raft/index.ts'
import type { Logger } from '../../base/logger.ts'

/** Once the cluster cannot be downgraded to an older release, a log of format 1 may be converted. */
export function convertWhenPossible(
  disk: DiskLog,
  state: Pick<StateReader, 'formatLevel' | 'watch'>,
  log: Logger,
): void {
  if (state.formatLevel < gates.raftLogFormat2) {
    state.watch([formatLevelTopic], () => convertWhenPossible(disk, state, log))
    return
  }
  disk.forgetOldReleases().catch((error: unknown) => {
    log.warn('the Raft log keeps its old format', { error: String(error) })
  })
}
