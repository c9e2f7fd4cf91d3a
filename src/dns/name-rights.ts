/** Determines which names DNS may answer: those that this agent's token may read. */
import type { Authorizer, Caller, Callers } from '../ports/access.ts'
import type { Clock } from '../base/clock.ts'
import type { Condition } from '../domain/condition.ts'
import { UnconfirmedError } from '../base/unconfirmed-error.ts'

interface RightsParts {
  readonly callers: Callers
  /** The secret of the token, which may change. */
  readonly secret: () => string
  /** Set on a server. Its state determines the permissions once it has caught up, and each new log entry may change them. */
  readonly registry?: { readonly state: { readonly applied: number }; isCaughtUp(): boolean } | undefined
  readonly clock: Clock
}

const nothing: Authorizer = { id: 'nothing', allows: () => false, allowsAllBelow: () => false }
const unresolved: Caller = { accessorId: 'unresolved', authorizer: nothing, isUnresolved: true }
/** While the state stays the same, the token is not checked for every query, because that would take longer than answering it. */
const recheckMs = 100
/** A client agent keeps checking the token for this long after the last query. An idle agent must not query servers. */
const inUseMs = 60_000

export class NameRights {
  /** Undefined before the first check of the token, and while it is rejected. */
  caller: Caller | undefined
  readonly #parts: RightsParts
  readonly #listeners: (() => void)[] = []
  #authorizer = nothing
  #nextCheckAtMs = Number.NEGATIVE_INFINITY
  #queriedAtMs = Number.NEGATIVE_INFINITY
  #refusal: Error | undefined
  #known = Promise.withResolvers<void>()
  #isSettled = false
  #secret = ''
  #applied: number | undefined
  #isAsync = false

  constructor(parts: RightsParts) {
    this.#parts = parts
  }

  /** Call this for every query. */
  refresh(nowMs = this.#parts.clock.nowMs()): void {
    this.#queriedAtMs = nowMs
    this.#check(nowMs)
  }

  conditions(): readonly Condition[] {
    const nowMs = this.#parts.clock.nowMs()
    if (this.#parts.registry || this.#refusal || nowMs - this.#queriedAtMs < inUseMs) this.#check(nowMs)
    const refusal = this.#refusal
    if (!refusal || refusal instanceof UnconfirmedError) return []
    const problem = `DNS answers SERVFAIL, because its token is rejected: ${refusal.message}`
    return [{ code: 'token-refused', message: `${problem}; set acl.tokens.dns to a valid token` }]
  }

  #check(nowMs: number): void {
    const secret = this.#parts.secret()
    const applied = this.#parts.registry?.state.applied
    const isNew = secret !== this.#secret
    // A lookup that has to wait is not repeated for each log entry.
    const isCurrent = applied === this.#applied || this.#isAsync
    if (nowMs < this.#nextCheckAtMs && !isNew && isCurrent) return
    if (!this.#canResolve()) return
    this.#nextCheckAtMs = nowMs + recheckMs
    this.#secret = secret
    this.#applied = applied
    try {
      const found = this.#parts.callers.of(secret)
      this.#isAsync = found instanceof Promise
      if (!(found instanceof Promise)) return this.#take(found)
      // Queries wait for the permissions of a new token, instead of using those of the previous one.
      if (isNew) this.#take(unresolved)
      found.then(
        (caller) => secret === this.#secret && this.#take(caller),
        (error: unknown) => secret === this.#secret && this.#refuse(error),
      )
    } catch (error) {
      this.#refuse(error)
    }
  }

  /** A token that does not exist has no permissions to apply. Only a server may answer then, and it rejects the token. */
  get isKnown(): boolean {
    return this.#isSettled && !this.#refusal
  }

  /** Resolves when the token is resolved or rejected. Undefined if that has happened, or if another server applies the token meanwhile. */
  get pending(): Promise<void> | undefined {
    return this.#isSettled || !this.#canResolve() ? undefined : this.#known.promise
  }

  get authorizer(): Authorizer {
    return this.#authorizer
  }

  onChange(run: () => void): void {
    this.#listeners.push(run)
  }

  #canResolve(): boolean {
    return this.#parts.registry?.isCaughtUp() ?? true
  }

  readonly #take = (caller: Caller | undefined, refusal?: Error): void => {
    const { authorizer = nothing, isUnresolved = false } = caller ?? {}
    this.caller = caller
    this.#refusal = refusal
    if (!isUnresolved) this.#known.resolve()
    else if (this.#isSettled) this.#known = Promise.withResolvers()
    this.#isSettled = !isUnresolved
    if (authorizer.id === this.#authorizer.id) return
    this.#authorizer = authorizer
    for (const run of this.#listeners) run()
  }

  readonly #refuse = (error: unknown): void => this.#take(undefined, error as Error)
}
