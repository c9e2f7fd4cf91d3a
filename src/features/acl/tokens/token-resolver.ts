import {
  awaitsCopies,
  findToken,
  hasCopies,
  policiesOf,
  type GrantedPolicy,
} from '../../../access/token-policies.ts'
import { anonymousAccessorId, failure } from '../../../base/failure.ts'
import type { Logger } from '../../../base/logger.ts'
import { UnconfirmedError } from '../../../base/unconfirmed-error.ts'
import type { Authorizer, Caller, Callers } from '../../../ports/access.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { Query, TokenRecord } from '../../../state/index.ts'
import type { AclConfig } from '../settings.ts'
import { hashOf, PolicyCompiler } from './policy-compiler.ts'

interface CallersParts {
  readonly registry: Pick<Registry, 'state' | 'datacenter' | 'readBarrier' | 'isCaughtUp' | 'contact'>
  readonly log: Logger
  readonly wallNowMs: () => number
}

/** Replaced whenever any policy or role changes. */
interface Basis {
  readonly policies: number
  readonly roles: number
  readonly restores: number
}

interface KnownCaller {
  readonly caller: Caller
  readonly policies: readonly GrantedPolicy[]
  /** The last one for which these were the token's policies. */
  basis: Basis
}

const refusedMax = 4_096

/** Looks up tokens and their permissions in the state of this server. */
export class StateCallers implements Callers {
  readonly #parts: CallersParts
  readonly #compiler: PolicyCompiler
  readonly #nobody: Caller
  /** A changed token has a new record. */
  readonly #callers = new WeakMap<TokenRecord, KnownCaller>()
  /** Hashes of secrets that match no token, and whether a leader has confirmed that. */
  readonly #refused = new Map<string, boolean>()
  #basis: Basis = { policies: 0, roles: 0, restores: 0 }
  readonly #policies: Query<unknown>
  readonly #roles: Query<unknown>

  constructor(parts: CallersParts, { defaultPolicy }: Pick<AclConfig, 'defaultPolicy'>) {
    const { access } = parts.registry.state
    this.#parts = parts
    this.#compiler = new PolicyCompiler(defaultPolicy, parts.log)
    this.#nobody = { accessorId: anonymousAccessorId, authorizer: this.#compiler.compile([]) }
    this.#policies = access.all('policies')
    this.#roles = access.all('roles')
  }

  of(secret: string): Caller | Promise<Caller> {
    const caller = this.find(secret)
    if (caller) return caller
    // The anonymous token may be missing until a leader has written it.
    return secret === '' ? this.#nobody : this.#findLate(secret)
  }

  /** Returns undefined if this server does not have the token. */
  find(secret: string): Caller | undefined {
    const { access } = this.#parts.registry.state
    const token = findToken(access, secret, { hashOf, nowMs: this.#parts.wallNowMs() })
    return token && this.#callerOf(token)
  }

  authorizerOf(accessorId: string): Authorizer | undefined {
    const token = this.#parts.registry.state.access.one('tokens', accessorId).run().value
    return token && this.#callerOf(token).authorizer
  }

  #callerOf(token: TokenRecord): Caller {
    const { access } = this.#parts.registry.state
    const basis = this.#currentBasis()
    const known = this.#callers.get(token)
    if (known?.basis === basis) return known.caller
    const policies = policiesOf(token, { access, datacenter: this.#parts.registry.datacenter })
    // Otherwise a change to one policy would compile the rules of every token that is in use.
    if (known && haveSameRules(known.policies, policies)) {
      known.basis = basis
      return known.caller
    }
    const { accessorId, expiresAtMs } = token
    const description = token.person ?? token.description
    const caller = { accessorId, description, expiresAtMs, authorizer: this.#compiler.compile(policies) }
    this.#callers.set(token, { caller, policies, basis })
    return caller
  }

  /** In a secondary datacenter, whether the state decides about this token: it is local, or the tables have been copied. */
  decides(secret: string): boolean {
    const { access } = this.#parts.registry.state
    return hasCopies(access) || (access.tokenBySecret(hashOf(secret))?.isLocal ?? false)
  }

  /** Whether this server has the token, but not yet all its policies and roles. */
  isIncomplete(secret: string): boolean {
    const { access } = this.#parts.registry.state
    const nowMs = this.#parts.wallNowMs()
    const token = findToken(access, secret, { hashOf, nowMs })
    return token !== undefined && awaitsCopies(token, access, nowMs)
  }

  /**
   * Waits until the local state is up to date, because another server may have just created the token. Requests that
   * repeat an invalid secret do not wait.
   */
  async #findLate(secret: string): Promise<Caller> {
    const { registry } = this.#parts
    const key = hashOf(secret)
    let isConfirmed = this.#refused.get(key)
    if (isConfirmed === undefined || (!isConfirmed && registry.contact().knownLeader)) {
      isConfirmed = true
      // Without a leader, uses the local state as it is.
      await registry.readBarrier('default')?.catch(() => (isConfirmed = false))
    }
    const caller = this.find(secret)
    if (caller) return caller
    if (!registry.isCaughtUp()) throw failure('raft.no-leader')
    if (this.#refused.size >= refusedMax) this.#refused.clear()
    this.#refused.set(key, isConfirmed)
    const error = failure(this.#hasTokens() ? 'access.unknown-token' : 'access.not-bootstrapped')
    throw isConfirmed ? error : new UnconfirmedError(error)
  }

  /** Whether any token except the anonymous one exists. */
  #hasTokens(): boolean {
    const { access } = this.#parts.registry.state
    return access.bootstrappedAt > 0 || access.all('tokens').run().value.length > 1
  }

  #currentBasis(): Basis {
    const { restores } = this.#parts.registry.state
    const [policies, roles] = [this.#policies.run().index, this.#roles.run().index]
    const basis = this.#basis
    if (policies === basis.policies && roles === basis.roles && restores === basis.restores) return basis
    return (this.#basis = { policies, roles, restores })
  }
}

const haveSameRules = (before: readonly GrantedPolicy[], after: readonly GrantedPolicy[]): boolean =>
  before.length === after.length &&
  before.every(({ id, rules }, at) => id === after[at]?.id && rules === after[at]?.rules)
