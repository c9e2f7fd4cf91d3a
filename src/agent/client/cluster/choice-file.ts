/** Keeps a client agent's choice of a cluster in its data directory. */
import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { replaceFile } from '../../../base/files/replace-file.ts'
import { fileWrites } from '../../../base/files/write-queue.ts'
import type { Logger } from '../../../base/logger.ts'
import type { AgentConfig } from '../../../config/config.ts'
import { ClusterChoice, type Directory, type SavedChoice } from './choice.ts'

export function openChoice(config: AgentConfig, servers: Directory, log: Logger): ClusterChoice {
  // Cloud auto-join entries may contain secrets.
  const joining = hash('sha256', JSON.stringify(config.retryJoin.toSorted()), 'base64')
  if (config.dataDir === undefined) return new ClusterChoice(servers, joining, undefined)
  const file = join(config.dataDir, 'serf', 'cluster.json')
  const loaded = readChoice(file)
  const choice = new ClusterChoice(servers, joining, loaded)
  let saved = JSON.stringify(loaded)
  let saving = Promise.resolve()
  choice.changes.add(() => {
    const text = JSON.stringify(choice.toSave)
    if (!choice.toSave || text === saved) return
    saved = text
    saving = saving
      .then(() => fileWrites.run(file, () => replaceFile(file, text)))
      .catch((error: unknown) => {
        saved = ''
        log.warn('could not save which cluster this agent uses', { file, error: String(error) })
      })
  })
  return choice
}

/** Undefined if the file is missing or damaged. The join addresses then decide. */
export function readChoice(path: string): SavedChoice | undefined {
  try {
    const { cluster, joining, excluded } = JSON.parse(readFileSync(path, 'utf8')) as SavedChoice
    const isValid =
      Array.isArray(excluded) && [cluster, joining, ...excluded].every((each) => typeof each === 'string')
    return isValid ? { cluster, joining, excluded } : undefined
  } catch {
    return undefined
  }
}
