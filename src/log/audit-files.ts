import { mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import type { LogFileConfig } from '../config/log.ts'
import { failure } from '../base/failure.ts'
import type { Logger } from '../base/logger.ts'
import { LogFile } from './log-file.ts'

/** Writes each line to all files. Throws `agent.cannot-start` if one cannot be written: requests would go unrecorded. */
export function openAuditFiles(files: readonly LogFileConfig[], log: Logger): (line: string) => void {
  const open = files.map((file) => {
    const onFailure = ({ message }: Error): void =>
      log.error('requests are missing in the audit log', { file: file.path, reason: message })
    try {
      mkdirSync(dirname(file.path), { recursive: true, mode: 0o750 })
      return new LogFile(file, { wallNowMs: Date.now, onFailure })
    } catch (error) {
      const reason = `the audit log ${file.path} cannot be written: ${(error as Error).message}`
      throw failure('agent.cannot-start', { reason })
    }
  })
  return (line) => {
    for (const file of open) file.write(line)
  }
}
