import { processLocal } from '../../../base/process-local.ts'

/**
 * The data directories of this process. The single executable must write LevelDB's native library to a file to load it.
 * Hardened hosts mount every temporary folder `noexec`, so `scripts/package/addon.ts` tries these last.
 */
export const libraryFolders = processLocal((): { paths: Set<string> } => ({ paths: new Set() }))
