/** Connects the node ID with the Raft log, which records it too. */
import { silentLogger } from './base/logger.ts'
import type { AgentConfig } from './config/config.ts'
import { settleNodeId } from './config/identity.ts'

export async function openNodeId(config: AgentConfig): Promise<string> {
  // The refusal says that nothing was changed, so it must come before `node-id` is written.
  if (config.server && config.dataDir !== undefined)
    (await import('./server/raft-group/consul-data.ts')).refuseConsulData(config.dataDir, silentLogger)
  return settleNodeId(config, async (dataDir) =>
    config.server ? (await import('./boot-server.ts')).recoverNodeId(config, dataDir) : undefined,
  )
}
