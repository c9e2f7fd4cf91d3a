import { Readable } from 'node:stream'
import { readable, type Bytes } from '../../archive/encryption.ts'
import { CliError } from '../cli-error.ts'

/** Decrypts a snapshot file if it is encrypted. Throws a `CliError` if the key is missing or wrong. */
export async function decrypted(file: Readable, key: string | undefined): Promise<Readable> {
  try {
    return Readable.fromWeb(await readable(Readable.toWeb(file) as Bytes, key))
  } catch (error) {
    throw new CliError(`Error opening snapshot file: ${(error as Error).message}`)
  }
}
