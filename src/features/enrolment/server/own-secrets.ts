/** The tokens that a server uses itself, and its two files: the operator's token, and the record of its keys. */
import pLimit from 'p-limit'
import { operatorAccessorId, replicationAccessorId } from '../../../access/built-in.ts'
import { Listeners } from '../../../base/listeners.ts'
import type { Logger } from '../../../base/logger.ts'
import type { IssuedTokens } from '../../../ports/agent-tokens.ts'
import type { Registry } from '../../../ports/registry.ts'
import { onChange } from '../../../server/leader/passes.ts'
import { keyRecordFile, operatorTokenFile, saveSecret } from '../files.ts'
import { securityTable } from '../tables.ts'
import type { Ledger } from './ledger.ts'
import type { ServerKeys } from './server-keys.ts'
import { tokenIn } from './tokens.ts'

interface SecretParts {
  readonly keys: ServerKeys
  readonly dataDir: string
  readonly log: Logger
}

export class OwnSecrets implements IssuedTokens {
  readonly changes = new Listeners()
  readonly #parts: SecretParts
  readonly #saved = new Map<string, string>()
  readonly #saves = pLimit(1)
  #isStopped = false
  #operator: string | undefined
  agent = ''
  replication: string

  constructor(parts: SecretParts) {
    this.#parts = parts
    this.replication = parts.keys.inUse.clusterKey.token('replication')
  }

  /** For a server without data. The record must be on disk first, or that data would look like an open cluster's. */
  create(): Promise<void> {
    this.#operator = this.#parts.keys.inUse.clusterKey.token('operator')
    return this.#save()
  }

  follow(registry: Pick<Registry, 'state'>, ledger: Pick<Ledger, 'security'>): void {
    const { keys, log } = this.#parts
    const { state } = registry
    const update = (): void => {
      const row = ledger.security
      const key = keys.authority(row?.clusterKey)?.clusterKey
      const secretOf = (accessorId = ''): string | undefined => tokenIn(registry, accessorId)?.secretId
      const before = [this.agent, this.replication].join()
      this.agent = secretOf(row?.serverToken) ?? this.agent
      // A secondary datacenter cannot replicate the next replication token with the last, so it derives it.
      this.replication = key?.token('replication') ?? secretOf(replicationAccessorId) ?? this.replication
      this.#operator = secretOf(operatorAccessorId) ?? this.#operator
      if (before !== [this.agent, this.replication].join()) this.changes.notify()
      this.#saves(() => this.#save()).catch((error: Error) =>
        log.warn('could not save a file; check the disk', { error: error.message }),
      )
    }
    onChange(
      state,
      [...state.table(securityTable).all().topics, ...state.access.all('tokens').topics],
      update,
    )
    keys.changes.add(update)
    update()
  }

  /** Resolves when the save in progress is over. */
  stop(): Promise<void> {
    this.#isStopped = true
    return this.#saves(() => {})
  }

  async #save(): Promise<void> {
    const { keys, dataDir } = this.#parts
    const texts = {
      [keyRecordFile(dataDir)]: JSON.stringify(keys.record),
      [operatorTokenFile(dataDir)]: this.#operator,
    }
    for (const [file, text] of Object.entries(texts)) {
      if (this.#isStopped || !text || this.#saved.get(file) === text) continue
      await saveSecret(file, `${text}\n`)
      this.#saved.set(file, text)
    }
  }
}
