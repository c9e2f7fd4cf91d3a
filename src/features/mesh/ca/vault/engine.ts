/** One Vault PKI engine. It may hold several CAs (issuers), one of which is the default. */
import type { X509Certificate } from 'node:crypto'
import { isSameAuthority } from '../authority.ts'
import { certificatesIn } from '../pem.ts'
import { mountOf } from '../vault-configuration.ts'
import type { VaultReply, VaultRequest } from './client.ts'
import type { VaultSession } from './session.ts'

/** The maximum number of issuers that are read when searching for one. */
const issuersMax = 1_000

export const secondsOf = (ms: number): string => `${Math.max(1, Math.floor(ms / 1_000))}s`

export function certificateIn(pem: unknown): X509Certificate | undefined {
  return typeof pem === 'string' ? certificatesIn(pem)[0] : undefined
}

export class PkiEngine {
  readonly mount: string
  readonly #session: VaultSession
  readonly #namespace: string

  constructor(session: VaultSession, mount: string, namespace: string) {
    this.mount = mountOf(mount)
    this.#session = session
    this.#namespace = namespace
  }

  ask(target: string, more: Omit<VaultRequest, 'target'> = {}): Promise<VaultReply> {
    return this.#session.ask({ ...more, target: `${this.mount}/${target}`, namespace: this.#namespace })
  }

  /** Resolves with the certificate in the response. */
  async issue(target: string, body: object): Promise<X509Certificate> {
    const certificate = certificateIn((await this.ask(target, { body })).data['certificate'])
    if (certificate) return certificate
    throw this.#session.client.failure(`responded to ${this.mount}/${target} without a certificate`)
  }

  /** Mounts the engine if it is missing, and resolves with its default issuer, if it has one. */
  async mounted(lifetimeMs: number): Promise<X509Certificate | undefined> {
    // This needs no permission on `sys/mounts`.
    const { status, text } = await this.ask('ca/pem', { tolerated: 404 })
    if (status !== 404) return certificateIn(text)
    const config = { max_lease_ttl: secondsOf(lifetimeMs) }
    const body = { type: 'pki', description: 'the service mesh of Proconsul', config }
    await this.#session.ask({ target: `sys/mounts/${this.mount}`, body, namespace: this.#namespace })
    return undefined
  }

  async isDefault(certificate: X509Certificate): Promise<boolean> {
    const found = certificateIn((await this.ask('ca/pem')).text)
    return found !== undefined && isSameAuthority(found, certificate)
  }

  /** The ID of the issuer with this certificate. Undefined if the engine lacks it, or is not mounted. */
  async idOf(certificate: X509Certificate): Promise<string | undefined> {
    const { keys } = (await this.ask('issuers?list=true', { tolerated: 404 })).data
    for (const key of Array.isArray(keys) ? keys.slice(0, issuersMax) : []) {
      const id = encodeURIComponent(String(key))
      const found = certificateIn((await this.ask(`issuer/${id}/json`)).data['certificate'])
      if (found && isSameAuthority(found, certificate)) return id
    }
    return undefined
  }
}
