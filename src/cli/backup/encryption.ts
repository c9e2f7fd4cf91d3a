/** Reads the encryption key for backups. */
import { keyInFile, newKeyFault } from '../../archive/encryption.ts'
import type { FlagTable, FlagValues } from '../../config/flags.ts'
import { CliError } from '../cli-error.ts'
import { oncePerPipe } from '../pipes.ts'

export const encryptionFlags = {
  'encryption-key-file': {
    kind: 'text',
    value: 'FILE',
    help: 'File with the backup encryption key: a passphrase, or a secret key from age-keygen',
  },
} as const satisfies FlagTable

const readKey = oncePerPipe(keyInFile)

/** The text of the key file, if there is one. Throws a `CliError` if it cannot be used. */
export function readKeyFile({
  'encryption-key-file': path,
}: FlagValues<typeof encryptionFlags>): string | undefined {
  if (!path) return undefined
  try {
    return readKey(path)
  } catch (error) {
    throw new CliError(`-encryption-key-file=${path}: ${(error as Error).message}`)
  }
}

export function readKeyFileForNewBackups(flags: FlagValues<typeof encryptionFlags>): string | undefined {
  const key = readKeyFile(flags)
  const fault = key && newKeyFault(key)
  if (fault) throw new CliError(`-encryption-key-file=${flags['encryption-key-file']}: ${fault}`)
  return key
}
