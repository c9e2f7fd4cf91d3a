/**
 * The permanent identity of this agent: a random ID, saved in the data directory. It is never derived from the host,
 * because copies of a machine would then have the same ID.
 */
import { randomUUID } from 'node:crypto'
import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { failure, RegistryError } from '../base/failure.ts'
import { replaceFileSync } from '../system/files/replace-file.ts'
import { isUuid } from '../domain/uuid.ts'
import type { AgentConfig } from './config.ts'
import { system } from '../system/system.ts'

/**
 * Creates the data directory if needed, and the ID at the first start. With `dev`, every call returns a new ID. Throws
 * `agent.cannot-start` if the directory cannot be used. A server that has lost the file takes the ID from its log.
 */
export async function settleNodeId(
  { dataDir, nodeId }: Pick<AgentConfig, 'dataDir' | 'nodeId'>,
  readLogOwner?: (dataDir: string) => Promise<string | undefined>,
): Promise<string> {
  if (dataDir === undefined) return nodeId ?? randomUUID()
  try {
    mkdirSync(dataDir, { recursive: true, mode: 0o750 })
    system.files.restrictFolder(dataDir)
    const file = join(dataDir, 'node-id')
    const stored = readStored(file)
    if (stored !== undefined && isUuid(stored) && (nodeId ?? stored) === stored) return stored
    const known = nodeId ?? (await readLogOwner?.(dataDir))
    if (known === undefined && stored !== undefined) {
      const reason = `${file} contains no UUID; restore it, or delete it to join the cluster as a new node`
      throw failure('agent.cannot-start', { reason })
    }
    const id = known ?? randomUUID()
    // An incomplete ID after a power failure would prevent the agent from starting.
    replaceFileSync(file, id)
    return id
  } catch (error) {
    throw translate(error as NodeJS.ErrnoException, dataDir)
  }
}

function readStored(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8').trim().toLowerCase()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

const faults: Readonly<Record<string, string>> = {
  EEXIST: 'is not a directory; set -data-dir to a directory',
  ENOTDIR: 'is not a directory; set -data-dir to a directory',
  EACCES: 'cannot be written by this user; change its owner, or set another directory with -data-dir',
  EPERM: 'cannot be written by this user; change its owner, or set another directory with -data-dir',
  EROFS: 'is on a read-only file system; set another directory with -data-dir',
  ENOSPC: 'is on a full disk; free some space, or set another directory with -data-dir',
}

function translate(error: NodeJS.ErrnoException, dataDir: string): Error {
  if (error instanceof RegistryError) return error
  const fault = faults[error.code ?? ''] ?? `cannot be used: ${error.message}`
  return failure('agent.cannot-start', { reason: `data_dir "${dataDir}" ${fault}` })
}
