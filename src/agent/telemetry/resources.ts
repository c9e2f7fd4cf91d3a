/** Watches what an agent can run out of: memory, disk space and file descriptors. */
import type { Shutdown } from '../../base/shutdown.ts'
import { memory, memoryOwners } from '../../system/memory.ts'
import type { AgentConfig } from '../../config/config.ts'
import type { Tools } from '../../ports/tools.ts'
import { conditions as ofProcess } from '../process-conditions.ts'
import { Conditions } from './conditions.ts'
import { DiskWatch, watchDisk } from './disk-watch.ts'
import { warnOfInheritedLimit, watchHeapLimit } from './heap-limit.ts'

export interface Resources {
  readonly conditions: Conditions
  /** The disk of a server with a data directory. The server's quota depends on it. */
  readonly disk: DiskWatch | undefined
}

export function watchResources(
  { server, dataDir }: Pick<AgentConfig, 'server' | 'dataDir'>,
  tools: Tools,
  shutdown: Shutdown,
): Resources {
  const conditions = new Conditions()
  conditions.add(ofProcess)
  shutdown.push(conditions.start(tools))
  warnOfInheritedLimit(tools.log)
  tools.metrics.gauge('memory.total_bytes', () => memory.totalBytes)
  tools.metrics.gauge('memory.caches_bytes', () => memory.cacheBytes)
  for (const owner of memoryOwners) tools.metrics.gauge(`memory.${owner}_bytes`, () => memory.heldBy(owner))
  if (server) shutdown.push(watchHeapLimit(tools.metrics, tools.log))
  const disk = server && dataDir !== undefined ? new DiskWatch(dataDir, tools.log) : undefined
  if (disk) shutdown.push(watchDisk(disk, tools))
  return { conditions, disk }
}
