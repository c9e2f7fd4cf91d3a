/**
 * The tokens that this agent uses itself. They come from its configuration or are set over HTTP, and then stored in its
 * data directory.
 */
import { createHash, timingSafeEqual } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { failure } from '../../../base/failure.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Stop } from '../../../base/stop.ts'
import { tokenPurposes, type AgentTokens, type TokenPurpose } from '../../../ports/agent-tokens.ts'
import type { AclConfig } from '../settings.ts'
import { replaceFile } from '../../../base/files/replace-file.ts'
import { fileWrites } from '../../../base/files/write-queue.ts'

type Secrets = Partial<Record<TokenPurpose, string>>

interface Settings {
  readonly acl: AclConfig
  readonly dataDir: string | undefined
}

const standIn: Readonly<Partial<Record<TokenPurpose, TokenPurpose>>> = {
  agent: 'default',
  config_file_service_registration: 'default',
  dns: 'default',
}

export class OwnTokens implements AgentTokens {
  #configured: AclConfig['tokens']
  /** The tokens that were set over HTTP. They take precedence over the configuration. */
  #set: Secrets
  /** The file that stores the tokens. Undefined if they are not persisted. */
  readonly #file: string | undefined
  readonly #log: Logger
  #written: Promise<void> = Promise.resolve()
  readonly #listeners = new Set<() => void>()

  private constructor(configured: AclConfig['tokens'], file: string | undefined, log: Logger) {
    this.#configured = configured
    this.#file = file
    this.#log = log
    this.#set = {}
  }

  /** Rejects with `agent.cannot-start` if the stored tokens cannot be read. */
  static async open({ acl, dataDir }: Settings, log: Logger): Promise<OwnTokens> {
    const file = acl.persistsTokens && dataDir !== undefined ? join(dataDir, 'acl-tokens.json') : undefined
    const tokens = new OwnTokens(acl.tokens, file, log)
    if (file !== undefined) tokens.#set = await readTokens(file)
    tokens.#warnAboutBoth()
    return tokens
  }

  get(purpose: TokenPurpose): string {
    const secret = this.#set[purpose] ?? this.#configured[purpose]?.reveal()
    const other = standIn[purpose]
    return secret || (other === undefined ? '' : this.get(other))
  }

  isRecovery(secret: string): boolean {
    const recovery = this.get('agent_recovery')
    return secret !== '' && recovery !== '' && timingSafeEqual(digest(secret), digest(recovery))
  }

  async set(purpose: TokenPurpose, secret: string): Promise<void> {
    const before = this.get(purpose)
    this.#set = { ...this.#set, [purpose]: secret }
    if (secret !== before) for (const run of this.#listeners) run()
    if (this.#file === undefined) return
    const file = this.#file
    const write = (): Promise<void> =>
      fileWrites.run(file, () => replaceFile(file, JSON.stringify(this.#set)))
    // Writes are serialized, so that the file ends up with the latest tokens.
    const saved = fileWrites.unlessStalled(() => (this.#written = this.#written.then(write, write)))
    await saved.catch(({ message }: Error) => {
      const reason = `the token is in use, but could not be saved and will be lost on restart: ${message}`
      throw failure('api.failed', { reason })
    })
  }

  /** Calls `run` after each token change, over HTTP or in the configuration. */
  onChange(run: () => void): Stop {
    this.#listeners.add(run)
    return () => void this.#listeners.delete(run)
  }

  /** Call after a reload. A token that changed in the configuration replaces one set over HTTP, unless token persistence is enabled. */
  reconfigure({ tokens }: AclConfig): void {
    const before = tokenPurposes.map((purpose) => this.get(purpose))
    const changed = (purpose: TokenPurpose): boolean =>
      tokens[purpose]?.reveal() !== this.#configured[purpose]?.reveal()
    const stays = ([purpose]: [string, unknown]): boolean =>
      this.#file !== undefined || !changed(purpose as TokenPurpose)
    this.#set = Object.fromEntries(Object.entries(this.#set).filter(stays))
    this.#configured = tokens
    this.#warnAboutBoth()
    const hasChanged = tokenPurposes.some((purpose, at) => this.get(purpose) !== before[at])
    if (hasChanged) for (const run of this.#listeners) run()
  }

  #warnAboutBoth(): void {
    for (const purpose of tokenPurposes) {
      if (!this.#set[purpose] || !this.#configured[purpose]) continue
      this.#log.warn('a token set through the HTTP API overrides the configured token', { purpose })
    }
  }
}

const digest = (secret: string): Buffer => createHash('sha256').update(secret).digest()

async function readTokens(file: string): Promise<Secrets> {
  try {
    const stored = JSON.parse(await readFile(file, 'utf8')) as Record<string, unknown>
    // Consul's name for the recovery token before 1.11.
    const named = { agent_recovery: stored['agent_master'], ...stored }
    return Object.fromEntries(
      Object.entries(named).filter(([, secret]) => typeof secret === 'string' && secret !== ''),
    )
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return {}
    const reason = `${file} cannot be read: ${(error as Error).message}; repair it, or remove it and set the tokens again`
    throw failure('agent.cannot-start', { reason })
  }
}
