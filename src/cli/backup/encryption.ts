/** Reads the encryption key for backups. */
import { keyInFile } from '../../archive/encryption.ts'
import type { FlagTable, FlagValues } from '../../config/flags.ts'
import { CliError } from '../cli-error.ts'
import { oncePerPipe } from '../pipes.ts'

export const encryptionFlags = {
  'encryption-key-file': {
    kind: 'text',
    value: 'FILE',
    help: 'File with the backup encryption key: a passphrase, or a key from age-keygen',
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
