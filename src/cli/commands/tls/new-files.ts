import { rmSync } from 'node:fs'
import { CliError } from '../../cli-error.ts'
import { expectNoFile, writeNewFile, writeSecretFile } from '../../new-file.ts'

export interface NewPair {
  readonly certFile: string
  readonly certificate: string
  readonly keyFile: string
  /** In PEM. */
  readonly key: string
}

/** Writes both files or neither, and never overwrites one, because an overwritten key is lost. */
export function saveNew({ certFile, certificate, keyFile, key }: NewPair): void {
  for (const file of [certFile, keyFile]) expectNoFile(file)
  writeSecretFile(keyFile, key)
  try {
    writeNewFile(certFile, certificate, 0o644)
  } catch (error) {
    rmSync(keyFile)
    throw error
  }
}

/** Names become part of file names and of domain names. */
export function checkName(flag: string, name: string): void {
  if (/^[\w-]+(\.[\w-]+)*$/.test(name)) return
  throw new CliError(`-${flag}=${name}: expected letters, digits and hyphens, such as dc1 or example.com`)
}

/** Certificates are backdated so that hosts with a slow clock accept them. */
const backdatedMs = 3_600_000
const dayMs = 86_400_000
/** Longer ones end after the year 9999, which a certificate cannot express. */
const daysMax = 36_500

export function validityOf(days: number): { readonly notBefore: Date; readonly notAfter: Date } {
  if (days < 1 || days > daysMax) throw new CliError(`-days=${days}: expected 1 to ${daysMax}`)
  const now = Date.now()
  return { notBefore: new Date(now - backdatedMs), notAfter: new Date(now + days * dayMs) }
}
