/** A server that starts with data never begins to yield. The file `yielded` lets it go on after a restart. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { replaceFile } from '../../../system/files/replace-file.ts'
import type { Logger } from '../../../base/logger.ts'
import type { NamedServer } from './peers.ts'

export interface YieldFile {
  readonly loaded: readonly NamedServer[]
  save(servers: readonly NamedServer[]): void
}

export function openYieldFile(dataDir: string | undefined, log: Logger): YieldFile {
  if (dataDir === undefined) return { loaded: [], save: () => {} }
  const file = join(dataDir, 'yielded')
  const warn = (error: unknown): void =>
    log.warn('could not save that this server yields', { file, error: String(error) })
  return {
    loaded: read(file),
    save: (servers) => void replaceFile(file, JSON.stringify(servers)).catch(warn),
  }
}

function read(file: string): NamedServer[] {
  try {
    return (JSON.parse(readFileSync(file, 'utf8')) as NamedServer[]).filter(
      ({ address, cluster }) => address && cluster,
    )
  } catch {
    return [] // Most servers have none.
  }
}
