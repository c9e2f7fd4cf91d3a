/** Reads the encryption key for backups. */
import { keyInFile } from '../../archive/encryption.ts'
import type { FlagTable } from '../../config/flags.ts'
import { CliError } from '../cli-error.ts'

export const encryptionFlags = {
  'encryption-key-file': {
    kind: 'text',
    value: 'FILE',
    help: 'File with the backup encryption key: a passphrase, or a key from age-keygen',
  },
} as const satisfies FlagTable

/** The text of a key file. Throws a `CliError` if it cannot be used. */
export function readKeyFile(path: string): string {
  try {
    return keyInFile(path)
  } catch (error) {
    throw new CliError(`-encryption-key-file=${path}: ${(error as Error).message}`)
  }
}
