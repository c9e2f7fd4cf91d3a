/** The first name and address of a server. They tell a lost `node-id` from a clone. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { failure } from '../../base/failure.ts'
import { replaceFile } from '../../system/files/replace-file.ts'
import type { Logger } from '../../base/logger.ts'
import { formatAddress } from '../../base/address.ts'
import type { AgentConfig } from '../../config/config.ts'
import { readLogOwner } from '../../raft/index.ts'

interface Origin {
  readonly id: string
  readonly node: string
  readonly address: string
}

const fileIn = (dataDir: string): string => join(dataDir, 'server-origin.json')

function present({ nodeName, advertiseHost, ports }: AgentConfig, id: string): Origin {
  return { id, node: nodeName, address: formatAddress({ host: advertiseHost, port: ports.server }) }
}

/** Undefined if the file is missing, damaged, or about another node ID. */
function recorded({ dataDir }: AgentConfig, nodeId: string): Origin | undefined {
  if (dataDir === undefined) return undefined
  try {
    const { id, node, address } = JSON.parse(readFileSync(fileIn(dataDir), 'utf8')) as Origin
    const isValid = id === nodeId && typeof node === 'string' && typeof address === 'string'
    return isValid ? { id, node, address } : undefined
  } catch {
    return undefined
  }
}

/** The name that this server had at its first start, if that is known. */
export const firstNameOf = (config: AgentConfig, nodeId: string): string | undefined =>
  recorded(config, nodeId)?.node

/** Call once the log is open. A full disk must not prevent the start, so the next one tries again. */
export async function recordOrigin(config: AgentConfig, id: string, log: Logger): Promise<void> {
  if (config.dataDir === undefined || recorded(config, id)) return
  const file = fileIn(config.dataDir)
  await replaceFile(file, JSON.stringify(present(config, id))).catch((error: unknown) =>
    log.warn("could not save this server's name and address; check the disk", { file, error: String(error) }),
  )
}

/**
 * The ID in the log, for a server without `node-id`. Operators also delete that file on purpose, after cloning a machine.
 * With the ID of a single server, the clone would be a second leader and grant the same locks. So this throws if both name and address are new.
 */
export async function recoverNodeId(config: AgentConfig, dataDir: string): Promise<string | undefined> {
  const id = await readLogOwner(join(dataDir, 'raft'))
  if (id === undefined) return undefined
  const now = present(config, id)
  const first = recorded(config, id) ?? now
  if (first.node === now.node || first.address === now.address) return id
  const reason =
    `this server has no node ID, and its Raft log belongs to ${first.node} at ${first.address}; if this is a clone, ` +
    `move the data directory aside; if it is that server, write ${id} to ${join(dataDir, 'node-id')}`
  throw failure('agent.cannot-start', { reason })
}
