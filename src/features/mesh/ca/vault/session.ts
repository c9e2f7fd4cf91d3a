/** Keeps a Vault token valid: renews it at half of its lifetime, and logs in again when renewal no longer works. */
import type { Condition } from '../../../../domain/condition.ts'
import type { VaultSettings } from '../vault-configuration.ts'
import { VaultClient, type VaultReply, type VaultRequest } from './client.ts'
import { loginWith } from './login.ts'
import type { VaultParts } from './parts.ts'

interface Lease {
  readonly token: string
  readonly isRenewable: boolean
  /** The lifetime that a renewal requests. */
  readonly fullMs: number
  /** When the lease was requested, in monotonic time, and its remaining lifetime then; infinite if it never expires. */
  readonly fromMs: number
  readonly grantedMs: number
}

const lookup: VaultRequest = { target: 'auth/token/lookup-self' }
const warningMs = 7 * 24 * 3_600_000
/** The minimum time between two logins that are triggered by a rejected token. */
const loginBackoffMs = 5_000

/** Vault reports lifetimes in seconds, with 0 for no expiry. */
const lifetimeOf = (seconds: unknown): number => 1_000 * Number(seconds) || Infinity

export class VaultSession {
  readonly client: VaultClient
  readonly #settings: VaultSettings
  readonly #parts: VaultParts
  #lease: Lease | undefined
  #loginAtMs = -Infinity
  #refreshing: Promise<Lease> | undefined

  constructor(settings: VaultSettings, parts: VaultParts) {
    this.client = new VaultClient(settings, parts.clock)
    this.#settings = settings
    this.#parts = parts
  }

  /** The time until the token next needs a renewal or a login. */
  get dueInMs(): number {
    const lease = this.#lease
    return lease ? lease.fromMs + lease.grantedMs / 2 - this.#parts.clock.nowMs() : 0
  }

  async keep(): Promise<void> {
    if (this.dueInMs <= 0) await this.#refresh()
  }

  /** Rejects unless the request succeeds. */
  async ask(request: VaultRequest): Promise<VaultReply> {
    const { client } = this
    const lease = this.#lease && this.#leftMs(this.#lease) > 0 ? this.#lease : await this.#refresh()
    const reply = await client.send(request, lease.token)
    if (reply.status !== 403) return client.accepted(request, reply)
    const isCurrent = (): boolean => this.#lease?.token === lease.token
    if (isCurrent() && (await this.#isRevoked(lease)) && isCurrent()) await this.#refresh()
    return client.accepted(request, isCurrent() ? reply : await client.send(request, this.#lease?.token))
  }

  /** A token that is renewed on time always has at least half of its lifetime left. */
  conditions(): Condition[] {
    const lease = this.#lease
    if (!lease || this.#settings.AuthMethod) return []
    const leftMs = this.#leftMs(lease)
    if (leftMs >= Math.min(warningMs, lease.fullMs / 3)) return []
    const minute = new Date(this.#parts.wallNowMs() + leftMs).toISOString().slice(0, 16)
    const end = `${leftMs > 0 ? 'expires' : 'expired'} at ${minute}Z`
    const message = `the Vault token cannot be renewed, and ${end}; give proconsul connect ca set-config a periodic Token, or an AuthMethod`
    return [{ code: 'mesh-vault-token-expiring', message }]
  }

  #leftMs({ fromMs, grantedMs }: Lease): number {
    return fromMs + grantedMs - this.#parts.clock.nowMs()
  }

  /** Status 403 may also mean that the policy does not cover the path, which a new login would not fix. */
  async #isRevoked({ token }: Lease): Promise<boolean> {
    if (!this.#settings.AuthMethod || this.#parts.clock.nowMs() - this.#loginAtMs < loginBackoffMs)
      return false
    return (await this.client.send(lookup, token)).status === 403
  }

  #refresh(): Promise<Lease> {
    return (this.#refreshing ??= this.#nextLease()
      .then((lease) => (this.#lease = lease))
      .finally(() => (this.#refreshing = undefined)))
  }

  async #nextLease(): Promise<Lease> {
    const { AuthMethod, Token } = this.#settings
    if (!AuthMethod) {
      const found = await this.#lookUp(Token)
      return (await this.#renewed(found)) ?? found
    }
    // Try a renewal first, because the login credential may have been used up.
    const renewed = this.#lease && (await this.#renewed(this.#lease))
    if (renewed && renewed.grantedMs > renewed.fullMs / 2) return renewed
    const lease = await this.#granted(await loginWith(AuthMethod, this.#parts))
    this.#loginAtMs = lease.fromMs
    return lease
  }

  async #lookUp(token: string): Promise<Lease> {
    const fromMs = this.#parts.clock.nowMs()
    const { data } = this.client.accepted(lookup, await this.client.send(lookup, token))
    const fullMs = lifetimeOf(data['period'] || data['creation_ttl'])
    // A token also reports a TTL of 0 during its last second.
    const grantedMs = data['expire_time'] ? 1_000 * Number(data['ttl']) : lifetimeOf(data['ttl'])
    return { token, isRenewable: data['renewable'] === true, fullMs, fromMs, grantedMs }
  }

  /** Undefined if Vault does not renew it. */
  async #renewed({ token, isRenewable, fullMs }: Lease): Promise<Lease | undefined> {
    if (!isRenewable || fullMs === Infinity) return undefined
    const request = { target: 'auth/token/renew-self', body: { increment: `${fullMs / 1_000}s` } }
    return this.#granted(request, token).then(
      (lease) => (lease.grantedMs < Infinity ? { ...lease, token, fullMs } : undefined),
      () => undefined,
    )
  }

  async #granted(request: VaultRequest, sent?: string): Promise<Lease> {
    const fromMs = this.#parts.clock.nowMs()
    const { auth } = this.client.accepted(request, await this.client.send(request, sent))
    const token = sent ?? auth['client_token']
    if (typeof token !== 'string' || token === '')
      throw this.client.failure(`responded to ${request.target} without a token`)
    const grantedMs = lifetimeOf(auth['lease_duration'])
    return { token, isRenewable: auth['renewable'] === true, fullMs: grantedMs, fromMs, grantedMs }
  }
}
