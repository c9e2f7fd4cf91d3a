/** The keys of a pool. Messages are encrypted with the first one, and decrypted with any. */
import { createSecretKey, type KeyObject } from 'node:crypto'
import { mkdir, readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { replaceFile, syncFolder } from '../../base/files/replace-file.ts'
import { fileWrites } from '../../base/files/write-queue.ts'
import { failure } from '../../base/failure.ts'
import { Listeners } from '../../base/listeners.ts'
import { keyFault } from '../../base/rules/gossip-key.ts'
import type { Logger } from '../../base/logger.ts'
import { decodeText, parseJson } from '../../base/text.ts'
import type { PoolEncryption } from '../ports.ts'

const textOf = (key: KeyObject): string => key.export().toString('base64')

export class Keyring {
  #keys: readonly KeyObject[]
  readonly #file: string | undefined
  readonly #listeners = new Listeners()
  #isProven = false
  #isKept: boolean
  /** Changes run one at a time, each on the result of the last. */
  #lastChange: Promise<unknown> = Promise.resolve()
  #keeping: Promise<void> | undefined

  /**
   * Takes at least one key in base64, the primary one first. `isKept`
   * means that the file already contains them.
   */
  constructor(keys: readonly string[], file: string | undefined, isKept = false) {
    this.#keys = keys.map((key) => createSecretKey(key, 'base64'))
    this.#file = file
    this.#isKept = isKept
  }

  get keys(): readonly KeyObject[] {
    return this.#keys
  }

  get primary(): KeyObject {
    return this.#keys[0] as KeyObject
  }

  /** `run` is called after each change. The returned function forgets it. */
  onChange(run: () => void): () => void {
    return this.#listeners.add(run)
  }

  /** The keys in base64, the primary one first. */
  texts(): string[] {
    return this.#keys.map(textOf)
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
    this.#keeping = this.#inTurn(() => this.#save(this.#keys))
    await this.#keeping.finally(() => (this.#keeping = undefined))
  }

  /** Resolves when no change is being saved, or the disk stalls. */
  async idle(): Promise<void> {
    await this.#inTurn(async () => {}).catch(() => {})
  }

  // Each change resolves with undefined, or with the reason why it was refused, in serf's words.

  /** Also accepts messages encrypted with this key from now on. */
  install(raw: Buffer): Promise<string | undefined> {
    return this.#change(() => {
      const fault = keyFault(raw.toString('base64'))
      return fault ?? (this.#find(raw) ? undefined : [...this.#keys, createSecretKey(raw)])
    })
  }

  /** Encrypts our messages with this key from now on. */
  use(raw: Buffer): Promise<string | undefined> {
    return this.#change(() => {
      const key = this.#find(raw)
      return key
        ? [key, ...this.#keys.filter((other) => other !== key)]
        : 'Requested key is not in the keyring'
    })
  }

  remove(raw: Buffer): Promise<string | undefined> {
    return this.#change(() => {
      const key = this.#find(raw)
      if (key === this.primary) return 'Removing the primary key is not allowed'
      return key && this.#keys.filter((other) => other !== key)
    })
  }

  /**
   * A change takes effect only when it is saved. Otherwise the pool could not decrypt our messages after a restart.
   * `decide` returns the new keys, a refusal, or undefined if nothing changes.
   */
  #change(decide: () => readonly KeyObject[] | string | undefined): Promise<string | undefined> {
    const change = async (): Promise<string | undefined> => {
      const keys = decide()
      if (typeof keys !== 'object') return keys
      await this.#save(keys)
      this.#keys = keys
      this.#listeners.notify()
      return undefined
    }
    return this.#inTurn(change).catch(({ message }: Error) => `could not save the keyring: ${message}`)
  }

  #inTurn<T>(step: () => Promise<T>): Promise<T> {
    const enqueue = (): Promise<T> => {
      const result = this.#lastChange.then(step)
      this.#lastChange = result.catch(() => {})
      return result
    }
    return this.#file === undefined ? enqueue() : fileWrites.unlessStalled(enqueue)
  }

  async #save(keys: readonly KeyObject[]): Promise<void> {
    const file = this.#file
    if (file === undefined) return
    const folder = dirname(file)
    await fileWrites.run(file, async () => {
      await mkdir(folder, { recursive: true })
      await replaceFile(file, JSON.stringify(keys.map(textOf), undefined, 2))
      // The new name is durable once the folder is synced. The same applies to a new folder.
      for (const each of [folder, dirname(folder)]) await syncFolder(each)
    })
    this.#isKept = true
  }

  #find(raw: Buffer): KeyObject | undefined {
    return this.#keys.find((known) => known.export().equals(raw))
  }
}

/** Returns undefined if the pool is not encrypted. Rejects with `gossip.bad-keyring`. */
export async function openKeyring(
  { key, keyringFile: file }: PoolEncryption,
  log: Logger,
): Promise<Keyring | undefined> {
  const given = key?.reveal()
  const kept = file === undefined ? undefined : await readTexts(file)
  if (kept) {
    if (given !== undefined && !kept.includes(given)) {
      const remedy = 'to start again with the configured key, stop this agent and delete the file'
      log.warn(`the configured key is not in the keyring on disk, which takes precedence; ${remedy}`, {
        file,
      })
    }
    return new Keyring(kept, file, true)
  }
  return given === undefined ? undefined : new Keyring([given], file)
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
