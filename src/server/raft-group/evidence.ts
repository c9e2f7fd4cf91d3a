import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Logger } from '../../base/logger.ts'
import type { Recording } from '../../raft/index.ts'

/** Saves the inputs that led to a violated Raft invariant, for debugging. The process is about to exit. */
export function saveRecording(recording: Recording, dataDir: string, log: Logger): void {
  const file = join(dataDir, `raft-inputs-${new Date().toISOString().replaceAll(':', '-')}.json`)
  try {
    writeFileSync(file, JSON.stringify(recording))
    log.error(
      'saved the Raft inputs that led to this crash; replay them from a source checkout with this command',
      {
        command: `npm run simulate-raft -- --replay=${file}`,
      },
    )
  } catch (error) {
    log.error('could not save the Raft inputs that led to this crash', { file, error: String(error) })
  }
}
