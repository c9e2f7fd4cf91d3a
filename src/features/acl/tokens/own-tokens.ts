/**
 * The tokens that this agent uses itself. They come from its configuration or are set over HTTP, and then stored in its
 * data directory. The newer of the two applies: a stored token must not defeat the next rotation in the configuration.
 */
import { hash } from 'node:crypto'
import { join } from 'node:path'
import pLimit from 'p-limit'
import { failure } from '../../../base/failure.ts'
import type { Logger } from '../../../base/logger.ts'
import { isSameSecret } from '../../../net/tls/same-secret.ts'
import type { Stop } from '../../../base/stop.ts'
import {
  tokenPurposes,
  type AgentTokens,
  type IssuedTokens,
  type TokenPurpose,
} from '../../../ports/agent-tokens.ts'
import type { AclConfig } from '../settings.ts'
import { fileWrites } from '../../../system/files/write-queue.ts'
import { readTokens, writeTokens, type ByPurpose } from './token-file.ts'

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
  #set: ByPurpose
  /** The file that stores the tokens. Undefined if they are not persisted. */
  readonly #file: string | undefined
  readonly #log: Logger
  readonly #writes = pLimit(1)
  #issued: IssuedTokens | undefined
  readonly #listeners = new Map<() => void, readonly TokenPurpose[]>()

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
    if (file === undefined) return tokens
    const { secrets, configured } = await readTokens(file)
    // The program that wrote such a file ignored it without the setting, so its tokens may be long outdated.
    if (!configured && !acl.isPersistenceRequested) return tokens
    tokens.#set = secrets
    await tokens.#follow(configured ?? hashesOf(acl.tokens), { isSaved: configured !== undefined })
    return tokens
  }

  get(purpose: TokenPurpose): string {
    const secret = this.#set[purpose] ?? this.#configured[purpose]?.reveal()
    if (secret) return secret
    if (purpose === 'replication') return this.#issued?.replication ?? ''
    const other = standIn[purpose]
    return other === undefined ? '' : this.#issued?.agent || this.get(other)
  }

  use(issued: IssuedTokens): void {
    this.#issued = issued
    issued.changes.add(() => this.#notify(tokenPurposes))
  }

  isRecovery(secret: string): boolean {
    return isSameSecret(secret, this.get('agent_recovery'))
  }

  async set(purpose: TokenPurpose, secret: string): Promise<void> {
    const before = this.get(purpose)
    this.#set = { ...this.#set, [purpose]: secret }
    if (secret !== before) this.#notify([purpose])
    await this.#save().catch(({ message }: Error) => {
      const reason = `the token is in use, but could not be saved and will be lost on restart: ${message}`
      throw failure('api.failed', { reason })
    })
  }

  /** Calls `run` after each change of one of these tokens, over HTTP or in the configuration. */
  onChange(run: () => void, purposes: readonly TokenPurpose[] = tokenPurposes): Stop {
    this.#listeners.set(run, purposes)
    return () => void this.#listeners.delete(run)
  }

  /** Call after a reload. */
  reconfigure({ tokens }: AclConfig): void {
    const before = tokenPurposes.map((purpose) => this.get(purpose))
    const earlier = hashesOf(this.#configured)
    this.#configured = tokens
    void this.#follow(earlier, { isSaved: true })
    this.#notify(tokenPurposes.filter((purpose, at) => this.get(purpose) !== before[at]))
  }

  #notify(changed: readonly TokenPurpose[]): void {
    for (const [run, purposes] of this.#listeners) if (purposes.some((each) => changed.includes(each))) run()
  }

  /**
   * Forgets each token whose purpose has a new one in the configuration. A token that has only been removed there
   * replaces nothing: operators do that after they have set its successor.
   */
  async #follow(earlier: ByPurpose, { isSaved }: { readonly isSaved: boolean }): Promise<void> {
    const now = hashesOf(this.#configured)
    const replaced = tokenPurposes.filter((each) => now[each] !== undefined && now[each] !== earlier[each])
    const stored = Object.entries(this.#set)
    this.#set = Object.fromEntries(stored.filter(([purpose]) => !replaced.includes(purpose as TokenPurpose)))
    this.#warnAboutBoth()
    if (stored.length === 0 || (isSaved && replaced.length === 0)) return
    await this.#save().catch((error: unknown) =>
      this.#log.warn('could not save the tokens; check the disk', { error: String(error) }),
    )
  }

  async #save(): Promise<void> {
    const file = this.#file
    if (file === undefined) return
    const write = (): Promise<void> =>
      writeTokens(file, { secrets: this.#set, configured: hashesOf(this.#configured) })
    // Writes are serialized, so that the file ends up with the latest tokens.
    await fileWrites.unlessStalled(() => this.#writes(write))
  }

  #warnAboutBoth(): void {
    for (const purpose of tokenPurposes) {
      if (!this.#set[purpose] || !this.#configured[purpose]) continue
      this.#log.warn('a token set through the HTTP API overrides the configured token', { purpose })
    }
  }
}

function hashesOf(tokens: AclConfig['tokens']): ByPurpose {
  const secrets = tokenPurposes.map((purpose) => [purpose, tokens[purpose]?.reveal()] as const)
  return Object.fromEntries(
    secrets.flatMap(([purpose, secret]) => (secret ? [[purpose, hash('sha256', secret)]] : [])),
  )
}
