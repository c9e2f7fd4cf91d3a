/** What an enrolled host presents and trusts. A change is saved before it is used. */
import { rm } from 'node:fs/promises'
import { isDeepStrictEqual } from 'node:util'
import { Listeners } from '../../../base/listeners.ts'
import type { Logger } from '../../../base/logger.ts'
import { Keyring } from '../../../gossip/index.ts'
import type { IssuedTokens } from '../../../ports/agent-tokens.ts'
import type { TlsSettings, TlsSource } from '../../../ports/tls.ts'
import { enrolmentFile, hostKeyFile, saveSecret, type Enrolment } from '../files.ts'
import { tlsWith } from '../secured.ts'

interface IdentityParts {
  /** The host key, in PEM. */
  readonly key: string
  readonly enrolment: Enrolment
  readonly dataDir: string
  readonly log: Logger
}

export class Identity implements TlsSource, IssuedTokens {
  /** Notified of a new token. */
  readonly changes = new Listeners()
  readonly keyring = Keyring.managed('this host gets the gossip key from a server, and will ask again')
  readonly #parts: IdentityParts
  readonly #tlsChanges = new Listeners()
  #enrolment: Enrolment

  constructor(parts: IdentityParts) {
    this.#parts = parts
    this.#enrolment = parts.enrolment
    this.keyring.replace(parts.enrolment.gossipKeys)
  }

  get enrolment(): Enrolment {
    return this.#enrolment
  }

  get agent(): string {
    return this.#enrolment.token
  }

  get current(): TlsSettings {
    const { certificate, authorities } = this.#enrolment
    return tlsWith({ certificate, key: this.#parts.key, authorities })
  }

  onChange(run: () => void): () => void {
    return this.#tlsChanges.add(run)
  }

  /** `onSaved` runs before the change takes effect. A full disk must not cut the host off, so it then only warns. */
  async change(news: Partial<Enrolment>, onSaved: () => void = () => {}): Promise<void> {
    const { dataDir, log } = this.#parts
    const [before, after] = [this.#enrolment, { ...this.#enrolment, ...news }]
    if (isDeepStrictEqual(before, after)) return
    await saveSecret(enrolmentFile(dataDir), JSON.stringify(after)).catch(({ message }: Error) =>
      log.warn("could not save this host's enrolment; check the disk", { error: message }),
    )
    this.#enrolment = after
    onSaved()
    this.keyring.replace(after.gossipKeys)
    if (!isDeepStrictEqual(before.authorities, after.authorities)) this.#tlsChanges.notify()
    if (before.token !== after.token) this.changes.notify()
  }

  /** The directory stays, so that the agent does not start as an open one. */
  async erase(): Promise<void> {
    const { dataDir } = this.#parts
    for (const file of [enrolmentFile(dataDir), hostKeyFile(dataDir)]) await rm(file, { force: true })
  }
}
