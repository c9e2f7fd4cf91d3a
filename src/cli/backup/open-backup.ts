import { Readable } from 'node:stream'
import { readable, type Bytes } from '../../archive/encryption.ts'
import type { FlagValues } from '../../config/flags.ts'
import { CliError } from '../cli-error.ts'
import { readKeyFile, type encryptionFlags } from './encryption.ts'

/** Decrypts a snapshot file if it is encrypted. Throws a `CliError` if the key is missing or wrong. */
export async function decrypted(
  file: Readable,
  { 'encryption-key-file': keyFile }: FlagValues<typeof encryptionFlags>,
): Promise<Readable> {
  const key = keyFile ? readKeyFile(keyFile) : undefined
  try {
    return Readable.fromWeb(await readable(Readable.toWeb(file) as Bytes, key))
  } catch (error) {
    throw new CliError(`Error opening snapshot file: ${(error as Error).message}`)
  }
}
