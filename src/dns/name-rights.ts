/** Determines which names DNS may answer: those that this agent's token may read. */
import type { Authorizer, Caller, Callers } from '../ports/access.ts'
import type { Clock } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'

interface RightsParts {
  readonly callers: Callers
  /** The secret of the token, which may change. */
  readonly secret: () => string
  /** On a server. Its state tells the rights once it has caught up, and each new log entry may change them. */
  readonly registry?: { readonly state: { readonly applied: number }; isCaughtUp(): boolean } | undefined
  readonly clock: Clock
  readonly log: Logger
}

const nothing: Authorizer = { id: 'nothing', allows: () => false, allowsAllBelow: () => false }
/** While the state stays the same, the token is not checked for every query, because that would take longer than answering it. */
const recheckMs = 100

export class NameRights {
  readonly #parts: RightsParts
  readonly #listeners: (() => void)[] = []
  #authorizer = nothing
  #nextCheckAtMs = Number.NEGATIVE_INFINITY
  #isRefused = false
  #known = Promise.withResolvers<void>()
  #isKnown = false
  #secret = ''
  #applied: number | undefined
  #isAsync = false

  constructor(parts: RightsParts) {
    this.#parts = parts
  }

  /** Call this for every query. */
  refresh(nowMs = this.#parts.clock.nowMs()): void {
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
      // Queries wait for the rights of a new token, instead of using those of the previous one.
      if (isNew) this.#take({ authorizer: nothing, isUnresolved: true })
      found.then(
        (caller) => secret === this.#secret && this.#take(caller),
        (error: unknown) => secret === this.#secret && this.#refuse(error),
      )
    } catch (error) {
      this.#refuse(error)
    }
  }

  get isKnown(): boolean {
    return this.#isKnown
  }

  /** Resolves when the rights are known. Undefined if they are, or if another server applies them meanwhile. */
  get pending(): Promise<void> | undefined {
    return this.#isKnown || !this.#canResolve() ? undefined : this.#known.promise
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

  readonly #take = ({ authorizer, isUnresolved = false }: Omit<Caller, 'accessorId'>): void => {
    this.#isRefused = false
    if (!isUnresolved) this.#known.resolve()
    else if (this.#isKnown) this.#known = Promise.withResolvers()
    this.#isKnown = !isUnresolved
    if (authorizer.id === this.#authorizer.id) return
    this.#authorizer = authorizer
    for (const run of this.#listeners) run()
  }

  readonly #refuse = (error: unknown): void => {
    const wasRefused = this.#isRefused
    this.#take({ authorizer: nothing })
    this.#isRefused = true
    if (wasRefused) return
    const reason = (error as Error).message
    this.#parts.log.error('DNS answers no names because the token in acl.tokens.dns is invalid', { reason })
  }
}
