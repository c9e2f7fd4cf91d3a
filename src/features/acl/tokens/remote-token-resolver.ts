import type { GrantedPolicy } from '../../../access/token-policies.ts'
import { BoundedMap } from '../../../base/bounded-map.ts'
import type { Clock } from '../../../base/clock.ts'
import { codeOf, isUnconfirmed } from '../../../base/error-code.ts'
import { failure, isFailure } from '../../../base/failure.ts'
import type { Logger } from '../../../base/logger.ts'
import { unknownTokenCodes } from '../../../base/reply-error.ts'
import { UnconfirmedError } from '../../../base/unconfirmed-error.ts'
import { denied, type Caller, type Callers } from '../../../ports/access.ts'
import { apiRequest, hadNoEffect, type ApiHandler, type ApiReply } from '../../../ports/request.ts'
import type { AclConfig } from '../settings.ts'
import { hashOf, PolicyCompiler } from './policy-compiler.ts'

interface RemoteParts {
  /** Sends a request to a server that knows the tokens. */
  readonly ask: ApiHandler
  readonly clock: Clock
  readonly wallNowMs: () => number
  readonly log: Logger
}

interface RemoteSettings {
  /** The datacenter in which the permissions must be valid. */
  readonly datacenter: string
  readonly acl: Pick<AclConfig, 'defaultPolicy' | 'downPolicy' | 'cacheMs'>
  /** Whether only an up-to-date server may respond. */
  readonly needsCurrent?: boolean
}

interface Resolved {
  readonly caller: Caller
  /** The token's expiration time, in wall-clock time. */
  readonly expiresAtMs: number
}

interface Known extends Resolved {
  readonly untilMs: number
}

interface Lookup {
  readonly answer: Promise<Caller>
  /** Resolves when a renewal has taken too long. */
  readonly overdue: Promise<void>
}

/** More than the number of services on an agent. Beyond this, the oldest tokens are evicted from the cache. */
const knownMax = 4_096
/** Waiting longer for a renewal would expire the TTL checks whose heartbeats use the token. */
const renewalWaitMsMax = 1_000
/** A token that has been idle for longer must be revalidated first, because it may have been revoked long ago. */
const inUseMs = 60_000

/** Fetches token permissions from a server and caches them. */
export class RemoteCallers implements Callers {
  readonly #parts: RemoteParts
  readonly #settings: RemoteSettings
  readonly #compiler: PolicyCompiler
  /** The caller used for tokens that no server could resolve. */
  readonly #unresolved: Caller
  /** The cached tokens, keyed by the hash of the secret, oldest first. */
  readonly #known = new BoundedMap<string, Known>({ countMax: knownMax })
  /** Whether the current outage has already been logged. */
  #isOutageLogged = false
  readonly #asking = new Map<string, Lookup>()

  constructor(parts: RemoteParts, settings: RemoteSettings) {
    const { defaultPolicy, downPolicy } = settings.acl
    this.#parts = parts
    this.#settings = settings
    this.#compiler = new PolicyCompiler(defaultPolicy, parts.log)
    const isAllowed = downPolicy === 'allow' || (downPolicy !== 'deny' && defaultPolicy === 'allow')
    const authorizer = isAllowed ? new PolicyCompiler('allow', parts.log).compile([]) : denied
    const trustsSavedTokens = !isAllowed && downPolicy !== 'deny'
    this.#unresolved = { accessorId: 'unresolved', authorizer, isUnresolved: !isAllowed, trustsSavedTokens }
  }

  of(secret: string): Caller | Promise<Caller> {
    const key = hashOf(secret)
    const known = this.#known.get(key)
    const isExpired = known !== undefined && this.#isExpired(known)
    if (known && this.#parts.clock.nowMs() < known.untilMs) {
      return isExpired ? Promise.reject(failure('access.unknown-token')) : known.caller
    }
    const { answer, overdue } = this.#asking.get(key) ?? this.#ask(key, secret)
    const { downPolicy } = this.#settings.acl
    if (!known || isExpired || downPolicy === 'deny') return answer
    if (downPolicy !== 'async-cache') {
      if (this.#parts.clock.nowMs() >= known.untilMs + inUseMs) return answer
      return Promise.race([answer, overdue.then(() => (this.#isExpired(known) ? answer : known.caller))])
    }
    // The next request for this token gets the result.
    answer.catch(() => {})
    return known.caller
  }

  forget(): void {
    this.#known.clear()
  }

  #isExpired({ expiresAtMs }: Resolved): boolean {
    return this.#parts.wallNowMs() >= expiresAtMs
  }

  #ask(key: string, secret: string): Lookup {
    const { promise: overdue, resolve } = Promise.withResolvers<void>()
    const cancelTimer = this.#parts.clock.after(renewalWaitMsMax, resolve)
    const answer = this.#resolve(key, secret).finally(() => {
      cancelTimer()
      this.#asking.delete(key)
    })
    this.#asking.set(key, { answer, overdue })
    return { answer, overdue }
  }

  async #resolve(key: string, secret: string): Promise<Caller> {
    const extendsCache = this.#settings.acl.downPolicy.endsWith('-cache')
    try {
      const resolved = await this.#fetch(secret, { mayRetry: !(extendsCache && this.#known.get(key)) })
      this.#isOutageLogged = false
      return this.#remember(key, resolved)
    } catch (error) {
      // Read only now, because a move to another cluster ends the lookup, and empties the cache.
      const known = this.#known.get(key)
      const isExtended = known !== undefined && extendsCache
      // A server without a leader may not have received the token yet.
      if (isUnknownToken(error) && !(isExtended && error instanceof UnconfirmedError)) {
        this.#known.delete(key)
        throw error
      }
      // Expired tokens are also rejected while no server is reachable.
      if (known && this.#isExpired(known)) throw failure('access.unknown-token')
      this.#logOutage(error)
      return isExtended ? this.#remember(key, known) : this.#unresolved
    }
  }

  /** Logs each outage once. */
  #logOutage(error: unknown): void {
    const { log } = this.#parts
    if (!this.#isOutageLogged) {
      log.warn('cannot fetch token permissions from a server; acl.down_policy applies', {
        policy: this.#settings.acl.downPolicy,
        error: error instanceof Error ? error.message : String(error),
      })
    }
    this.#isOutageLogged = true
  }

  #remember(key: string, { caller, expiresAtMs }: Resolved): Caller {
    const untilMs = this.#parts.clock.nowMs() + this.#settings.acl.cacheMs
    this.#known.set(key, { caller, expiresAtMs, untilMs })
    return caller
  }

  async #fetch(secret: string, { mayRetry }: { readonly mayRetry: boolean }): Promise<Resolved> {
    const { datacenter, needsCurrent } = this.#settings
    const mode = needsCurrent ? 'consistent' : 'stale'
    const target = `/v1/internal/acl/rights?${mode}&datacenter=${encodeURIComponent(datacenter)}`
    const headers = { 'x-consul-token': secret }
    const ask = (): Promise<ApiReply> => this.#parts.ask({ ...apiRequest('GET', target), headers })
    let reply = await ask()
    // This route may give up after one server, whose failure is not an outage. The next request goes to another one.
    if (mayRetry && (codeOf(reply) === 'agent.no-servers' || hadNoEffect(reply))) reply = await ask()
    const code = unknownTokenCodes.find((each) => each === codeOf(reply))
    if (code) throw isUnconfirmed(reply) ? new UnconfirmedError(failure(code)) : failure(code)
    if (reply.status !== 200) throw new Error(`${reply.status}: ${reply.body.toString()}`)
    const rights = JSON.parse(reply.body.toString()) as TokenRights
    const policies = rights.Policies.map(({ ID, Name, Rules }) => ({
      id: ID,
      name: Name,
      rules: Rules,
      record: undefined,
    }))
    const { AccessorID: accessorId, Description: description, ExpiresAtMs: expiresAtMs } = rights
    const caller = { accessorId, description, expiresAtMs, authorizer: this.#compiler.compile(policies) }
    return { caller, expiresAtMs: expiresAtMs ?? Infinity }
  }
}

export const isUnknownToken = (error: unknown): boolean =>
  unknownTokenCodes.some((code) => isFailure(error, code))

/** Response of `/v1/internal/acl/rights`. */
export interface TokenRights {
  readonly AccessorID: string
  readonly Description?: string
  /** Absent if the token does not expire. */
  readonly ExpiresAtMs?: number
  /** The index of the latest change to the token, its roles or its policies. */
  readonly ModifyIndex: number
  readonly Policies: readonly {
    /** Only for the built-in policies. */
    readonly ID?: string
    readonly Name: GrantedPolicy['name']
    readonly Rules: GrantedPolicy['rules']
  }[]
}
