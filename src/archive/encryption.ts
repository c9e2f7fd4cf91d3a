/**
 * Backups are encrypted in the age format (age-encryption.org), so that the `age` command can decrypt them too. The
 * library is large and loads only when it is used.
 */
import { readFileSync } from 'node:fs'
import { Readable } from 'node:stream'

export type Bytes = ReadableStream<Uint8Array>

/** Every file in this format begins with this marker. */
const mark = 'age-encryption.org/v1'
const passphraseCharactersMin = 12

/** The text of a key file. Throws the reason if it cannot be used. */
export function keyInFile(path: string): string {
  const lines = readFileSync(path, 'utf8')
    .replace(/^\ufeff/, '')
    .split(/\r?\n/)
    .filter((line) => line.trim() !== '' && !line.startsWith('#'))
  const [key = '', ...more] = lines
  if (more.length > 0) throw new Error(`it has ${lines.length} lines; expected one passphrase or one key`)
  if (key.length < passphraseCharactersMin)
    throw new Error(
      `the passphrase has ${key.length} characters; expected at least ${passphraseCharactersMin}`,
    )
  return key
}

const publicKey = /age1[\da-z]{50}|AGE-PLUGIN-|(?:ssh-|ecdsa-)[\w@.-]{1,40} AAAA/
/** Each invalid byte is read as U+FFFD, so different files would give the same passphrase. UTF-16 has NUL bytes. */
const isText = (key: string): boolean => !key.includes('\ufffd') && !key.includes('\0')

/** Why new backups must not use this key. Old backups still open with it. */
export function newKeyFault(key: string): string | undefined {
  if (publicKey.test(key))
    return 'it is a public key, which would become the passphrase; use the file with the AGE-SECRET-KEY line, or one from proconsul keygen. Treat the backups that it has encrypted as disclosed'
  return isText(key) ? undefined : 'it is not UTF-8 text; use a file from age-keygen or proconsul keygen'
}

const isPassphrase = (key: string): boolean => !key.startsWith('AGE-SECRET-KEY-')

export async function encrypt(plain: Bytes, key: string): Promise<Bytes> {
  const { Encrypter, identityToRecipient } = await import('age-encryption')
  const encrypter = new Encrypter()
  const recipient = isPassphrase(key)
    ? (await import('./passphrase.ts')).passphraseRecipient(key)
    : await identityToRecipient(key)
  encrypter.addRecipient(recipient)
  return encrypter.encrypt(plain)
}

/** Decrypts a backup if it is encrypted. Rejects with a reason if the key is missing or wrong. */
export async function readable(
  backup: Bytes,
  key: string | undefined,
  keyOption = '-encryption-key-file',
): Promise<Bytes> {
  const { isEncrypted, whole } = await examine(backup)
  if (!isEncrypted) return whole
  if (key === undefined) throw new Error(`it is encrypted; specify its key with ${keyOption}`)
  const { Decrypter } = await import('age-encryption')
  const decrypter = new Decrypter()
  const { passphraseIdentity } = await import('./passphrase.ts')
  decrypter.addIdentity(isPassphrase(key) ? passphraseIdentity(key) : key)
  // Up to 0.4.0, the byte order mark of a key file became part of a passphrase.
  decrypter.addIdentity(passphraseIdentity(`\ufeff${key}`))
  return decrypter.decrypt(whole).catch((error: Error) => {
    const isWrongKey = /no identity matched/.test(error.message)
    throw isWrongKey ? new Error(`it is encrypted with a different key than the one in ${keyOption}`) : error
  })
}

/** Inspects the first bytes, and returns a stream that still includes them. */
async function examine(backup: Bytes): Promise<{ isEncrypted: boolean; whole: Bytes }> {
  const reader = backup.getReader()
  let head = Buffer.alloc(0)
  while (head.length < mark.length) {
    const { done, value } = await reader.read()
    if (done) break
    head = Buffer.concat([head, value])
  }
  async function* again(): AsyncGenerator<Uint8Array> {
    try {
      yield head
      for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value
    } finally {
      await reader.cancel().catch(() => {})
    }
  }
  const whole = Readable.toWeb(Readable.from(again(), { objectMode: false })) as Bytes
  return { isEncrypted: head.subarray(0, mark.length).equals(Buffer.from(mark)), whole }
}
