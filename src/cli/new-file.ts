/** Writes files that commands never overwrite, because an overwritten secret is lost. */
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { system } from '../system/system.ts'
import { CliError } from './cli-error.ts'

const ownerOnly = 0o600

export function expectNoFile(file: string): void {
  if (file === '') throw new CliError('The name of the file to write is empty')
  if (existsSync(file)) throw new CliError(`${file} already exists.`)
}

/** Only the owner can read the file. */
export function writeSecretFile(file: string, text: string): void {
  writeNewFile(file, text, ownerOnly)
}

/** Leaves no file if it fails. */
export function writeNewFile(file: string, text: string, mode: number): void {
  expectNoFile(file)
  let isOurs = false
  try {
    writeFileSync(file, '', { flag: 'wx', mode })
    isOurs = true
    if (mode === ownerOnly) system.files.preparePrivateFile(file)
    writeFileSync(file, text)
  } catch (error) {
    if (isOurs) rmSync(file)
    throw new CliError(`Error writing ${file}: ${(error as Error).message}`)
  }
}
