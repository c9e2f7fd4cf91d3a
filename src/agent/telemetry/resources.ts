/** Watches what an agent can run out of: memory, disk space and file descriptors. */
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { Metrics } from '../../base/metrics.ts'
import type { AgentConfig } from '../../config/config.ts'
import { conditions as ofProcess, logConditions } from '../process-conditions.ts'
import { Conditions } from './conditions.ts'
import { DiskWatch, watchDisk } from './disk-watch.ts'
import { watchHeapLimit } from './heap-limit.ts'

export interface Resources {
  readonly conditions: Conditions
  /** Of a server with a data directory, whose quota follows it. */
  readonly disk: DiskWatch | undefined
}

interface Tools {
  readonly clock: Clock
  readonly log: Logger
  readonly metrics: Metrics
}

/** `endings` run when the agent stops. */
export function watchResources(
  { server, dataDir }: Pick<AgentConfig, 'server' | 'dataDir'>,
  tools: Tools,
  endings: { push(...ends: readonly (() => void)[]): void },
): Resources {
  const conditions = new Conditions()
  conditions.add(ofProcess)
  endings.push(logConditions(tools), conditions.measure(tools))
  if (server) endings.push(watchHeapLimit(tools.metrics, tools.log))
  const disk = server && dataDir !== undefined ? new DiskWatch(dataDir, tools.log) : undefined
  if (disk) endings.push(watchDisk(disk, tools))
  return { conditions, disk }
}
