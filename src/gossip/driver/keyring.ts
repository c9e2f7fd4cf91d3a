/**
 * The keys of a pool. Messages are encrypted with the first one, and decrypted with any. A key that replaces others through
 * the configuration is withheld until they are removed: whoever stole one of them must not learn it.
 */
import { createHmac, createSecretKey, type KeyObject } from 'node:crypto'
import { mkdir, readFile, rm } from 'node:fs/promises'
import { dirname } from 'node:path'
import pLimit from 'p-limit'
import type { Secret } from '../../base/secret.ts'
import { parseJson } from '../../formats/json.ts'
import { replaceFile, syncFolder } from '../../system/files/replace-file.ts'
import { fileWrites } from '../../system/files/write-queue.ts'
import { failure } from '../../base/failure.ts'
import { Listeners } from '../../base/listeners.ts'
import { fingerprintPrefix, isFingerprint, keyFault, managedKeysRefusal } from '../../domain/gossip-key.ts'
import type { Logger } from '../../base/logger.ts'
import { decodeText } from '../../formats/text.ts'

const textOf = (key: KeyObject): string => key.export().toString('base64')

/** Long enough to compare keys, but too short to recover one. */
export const digestOf = (key: string): string =>
  createHmac('sha256', Buffer.from(key, 'base64')).update('proconsul key tag').digest('hex').slice(0, 8)

/** `key` is in base64, or already a fingerprint. */
export const asFingerprint = (key: string): string =>
  isFingerprint(key) ? key : `${fingerprintPrefix}${digestOf(key)}`
const fingerprintOf = (key: KeyObject): string => asFingerprint(textOf(key))

/** Holds the fingerprints of withheld keys. The keyring itself keeps the format of Consul and of older releases. */
const withheldFile = (keyringFile: string): string => `${keyringFile}.withheld`

interface Origin {
  /** The file already contains the keys. */
  readonly isKept?: boolean
  /** Fingerprints. */
  readonly withheld?: readonly string[]
  /** The key in the configuration, in base64. */
  readonly configured?: string | undefined
  /** See `managed`. */
  readonly remedy?: string
}

export class Keyring {
  /** Only for a managed keyring: what to do about an agent that has none of its keys. */
  readonly remedy: string | undefined
  #keys: readonly KeyObject[]
  #withheld: readonly KeyObject[]
  #hasWithheldFile: boolean
  #configured: string | undefined
  readonly #file: string | undefined
  readonly #listeners = new Listeners()
  #isProven = false
  #isKept: boolean
  /** Changes run one at a time, each on the result of the last. */
  readonly #changes = pLimit(1)
  #keeping: Promise<void> | undefined

  /** Takes at least one key in base64, the primary one first. */
  constructor(keys: readonly string[], file: string | undefined, origin: Origin = {}) {
    const { isKept = false, withheld = [] } = origin
    this.#keys = keys.map((key) => createSecretKey(key, 'base64'))
    this.#withheld = keys.length > 1 ? this.#keys.filter((key) => withheld.includes(fingerprintOf(key))) : []
    this.#hasWithheldFile = withheld.length > 0
    this.#configured = origin.configured
    this.#file = file
    this.#isKept = isKept
    this.remedy = origin.remedy
  }

  /** Only its owner changes it, with `replace`, which must come first. No key of it is ever sent through gossip. */
  static managed(remedy: string): Keyring {
    return new Keyring([], undefined, { remedy })
  }

  /** Takes keys in base64, the primary one first. */
  replace(keys: readonly string[]): void {
    this.#keys = this.#withheld = keys.map((key) => createSecretKey(key, 'base64'))
    this.#listeners.notify()
  }

  get keys(): readonly KeyObject[] {
    return this.#keys
  }

  get primary(): KeyObject {
    return this.#keys[0] as KeyObject
  }

  /** `run` is called after each change. The returned function removes the listener. */
  onChange(run: () => void): () => void {
    return this.#listeners.add(run)
  }

  /** The keys in base64, the primary one first. */
  texts(): string[] {
    return this.#keys.map(textOf)
  }

  /** The keys that must not be sent to anybody, in base64, each with its fingerprint. */
  withheld(): Map<string, string> {
    return new Map(this.#withheld.map((key) => [textOf(key), fingerprintOf(key)]))
  }

  /** Whether a withheld key is in use, while holders of older ones can still send messages. */
  get isPrimaryWithheld(): boolean {
    return this.#withheld.includes(this.primary)
  }

  /** Call this when one of the keys has decrypted a message. */
  prove(): void {
    this.#isProven = true
  }

  /**
   * Call this when another member joins. Writes the keyring to its file, but only if a key has been used
   * successfully: a wrong key must remain correctable in the configuration. Rejects if writing fails.
   */
  async keep(): Promise<void> {
    if (!this.#isProven || this.#isKept || this.#keeping) return
    this.#keeping = this.#inTurn(() => this.#save(this.#keys, this.#withheld))
    await this.#keeping.finally(() => (this.#keeping = undefined))
  }

  /** Resolves when no change is being saved, or the disk stalls. */
  async idle(): Promise<void> {
    await this.#inTurn(async () => {}).catch(() => {})
  }

  // Each change resolves with undefined, or with the reason why it was rejected, using serf's messages.

  /** Also accepts messages encrypted with this key from now on. */
  install(raw: Buffer): Promise<string | undefined> {
    return this.#change(() => this.#with(raw))
  }

  /** Installs the key of a changed configuration, and withholds it unless it is installed already. */
  async configure(raw: Buffer): Promise<string | undefined> {
    const refusal = await this.#change(() => this.#with(raw), { withholdsLast: true })
    if (refusal === undefined) this.#configured = raw.toString('base64')
    return refusal
  }

  /** Encrypts our messages with this key from now on. Also takes a fingerprint. */
  use(raw: Buffer): Promise<string | undefined> {
    return this.#change(() => {
      const key = this.#find(raw) ?? this.#findWithheld(raw)
      return key
        ? [key, ...this.#keys.filter((other) => other !== key)]
        : 'Requested key is not in the keyring'
    })
  }

  /** Also takes a fingerprint. */
  remove(raw: Buffer): Promise<string | undefined> {
    return this.#change(() => {
      const withheld = this.#findWithheld(raw)
      const key = this.#find(raw) ?? withheld
      if (key === this.primary) return 'Removing the primary key is not allowed'
      // Every member knows the fingerprint, so an attacker with a stolen key could block the replacement.
      if (withheld && textOf(withheld) === this.#configured)
        return 'Removing the key in encrypt is not allowed'
      return key && this.#keys.filter((other) => other !== key)
    })
  }

  #with(raw: Buffer): readonly KeyObject[] | string | undefined {
    const fault = keyFault(raw.toString('base64'))
    return fault ?? (this.#find(raw) ? undefined : [...this.#keys, createSecretKey(raw)])
  }

  /**
   * A change takes effect only when it is saved. Otherwise the pool could not decrypt our messages after a restart.
   * `decide` returns the new keys, a refusal, or undefined if nothing changes.
   */
  #change(
    decide: () => readonly KeyObject[] | string | undefined,
    { withholdsLast = false } = {},
  ): Promise<string | undefined> {
    const change = async (): Promise<string | undefined> => {
      const keys = this.remedy === undefined ? decide() : managedKeysRefusal
      if (typeof keys !== 'object') return keys
      const isWithheld = (key: KeyObject): boolean =>
        this.#withheld.includes(key) || (withholdsLast && key === keys.at(-1))
      const withheld = keys.length > 1 ? keys.filter(isWithheld) : []
      await this.#save(keys, withheld)
      this.#keys = keys
      this.#withheld = withheld
      this.#listeners.notify()
      return undefined
    }
    return this.#inTurn(change).catch(({ message }: Error) => `could not save the keyring: ${message}`)
  }

  #inTurn<T>(step: () => Promise<T>): Promise<T> {
    const enqueue = (): Promise<T> => this.#changes(step)
    return this.#file === undefined ? enqueue() : fileWrites.unlessStalled(enqueue)
  }

  async #save(keys: readonly KeyObject[], withheld: readonly KeyObject[]): Promise<void> {
    const file = this.#file
    if (file === undefined) return
    const folder = dirname(file)
    await fileWrites.run(file, async () => {
      await mkdir(folder, { recursive: true })
      // After a crash at any point, the fingerprints cover every withheld key on disk.
      if (withheld.length > 0) {
        const fingerprints = new Set([...this.#withheld, ...withheld].map(fingerprintOf))
        this.#hasWithheldFile = true
        await replaceFile(withheldFile(file), [...fingerprints].join('\n'))
        await syncFolder(folder)
      }
      await replaceFile(file, JSON.stringify(keys.map(textOf), undefined, 2))
      // The new name is durable once the directory is synced. The same applies to a new directory.
      for (const each of [folder, dirname(folder)]) await syncFolder(each)
      if (withheld.length === 0 && this.#hasWithheldFile) {
        await rm(withheldFile(file), { force: true })
        this.#hasWithheldFile = false
      }
    })
    this.#isKept = true
  }

  #findWithheld(fingerprint: Buffer): KeyObject | undefined {
    return this.#withheld.find((key) => fingerprintOf(key) === fingerprint.toString('latin1'))
  }

  #find(raw: Buffer): KeyObject | undefined {
    return this.#keys.find((known) => known.export().equals(raw))
  }
}

/** How a pool is encrypted. */
export interface PoolEncryption {
  /** An opened keyring, if others use its keys too. `key` and `keyringFile` are then ignored. */
  readonly ring?: Keyring | undefined
  /** The first key of a new keyring: 16, 24 or 32 bytes in base64. */
  readonly key: Secret | undefined
  /**
   * The file of the keyring. Its content takes precedence over
   * `key`. If undefined, the keyring is not stored.
   */
  readonly keyringFile: string | undefined
  /** Refuse unencrypted messages. */
  readonly verifyIncoming: boolean
  /** Encrypt outgoing messages. */
  readonly verifyOutgoing: boolean
}

/** Returns undefined if the pool is not encrypted. Rejects with `gossip.bad-keyring`. */
export async function openKeyring(
  { key, keyringFile: file }: PoolEncryption,
  log: Logger,
): Promise<Keyring | undefined> {
  const given = key?.reveal()
  const kept = file === undefined ? undefined : await readTexts(file)
  if (file !== undefined && kept) {
    if (given !== undefined && !kept.includes(given)) {
      const remedy = 'to start again with the configured key, stop this agent and delete the file'
      log.warn(`the configured key is not in the keyring on disk, which takes precedence; ${remedy}`, {
        file,
      })
    }
    return new Keyring(kept, file, { isKept: true, withheld: await readWithheld(file), configured: given })
  }
  return given === undefined ? undefined : new Keyring([given], file)
}

async function readWithheld(keyringFile: string): Promise<string[]> {
  const file = withheldFile(keyringFile)
  try {
    return (await readFile(file, 'utf8')).split('\n')
  } catch (error) {
    const { code, message: reason } = error as NodeJS.ErrnoException
    if (code === 'ENOENT') return []
    throw failure('gossip.bad-keyring', { file, reason })
  }
}

/**
 * Returns the keys in a file, at least one, or undefined if the file
 * does not exist. Errors must not quote the keys.
 */
async function readTexts(file: string): Promise<string[] | undefined> {
  const refuse = (reason: string): Error => failure('gossip.bad-keyring', { file, reason })
  const bytes = await readFile(file).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw refuse(error.message)
  })
  if (bytes === undefined) return undefined
  let keys: unknown
  try {
    keys = parseJson(decodeText(bytes))
  } catch (error) {
    throw refuse((error as Error).message)
  }
  if (!isListOfTexts(keys)) throw refuse('it must be a JSON list of keys, the primary one first')
  const fault = keys.map(keyFault).find((found) => found !== undefined)
  if (fault !== undefined) throw refuse(fault)
  return keys
}

function isListOfTexts(json: unknown): json is string[] {
  return Array.isArray(json) && json.length > 0 && json.every((item) => typeof item === 'string')
}
