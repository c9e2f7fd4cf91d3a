/** Connects the node ID with the Raft log, which records it too. */
import type { AgentConfig } from './config/config.ts'
import { settleNodeId } from './config/identity.ts'

export function openNodeId(config: AgentConfig): Promise<string> {
  return settleNodeId(config, async (dataDir) =>
    config.server ? (await import('./boot-server.ts')).recoverNodeId(config, dataDir) : undefined,
  )
}
