/** Runs before `startAgent`: settles the node ID, which a server's Raft log records too. */
import type { AgentConfig } from '../config/config.ts'
import { settleNodeId } from '../config/identity.ts'

export async function openNodeId(config: AgentConfig): Promise<string> {
  // The refusal says that nothing was changed, so it must come before `node-id` is written.
  if (config.server && config.dataDir !== undefined)
    (await import('../server/raft-group/consul-data.ts')).refuseConsulData(config.dataDir)
  return settleNodeId(config, async (dataDir) =>
    config.server ? (await import('./server-role.ts')).recoverNodeId(config, dataDir) : undefined,
  )
}
