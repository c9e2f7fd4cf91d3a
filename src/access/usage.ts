/**
 * Trial mode: denies nothing but access to tokens, snapshots and encryption keys, and records what each token was used for and what it
 * would have been denied.
 */
import {
  authorizerIn,
  namespaceOfRight,
  type Access,
  type Authorizer,
  type Caller,
  type Origin,
  type ReadScope,
  type Resource,
  type UsageRecord,
  type Use,
} from '../ports/access.ts'
import type { Denial } from '../ports/denials.ts'
import { BoundedMap } from '../base/bounded-map.ts'
import { namespacesMax } from '../domain/namespace.ts'
import { condense } from './suggest.ts'

/** `acl` covers tokens and snapshots. */
const protectedResources: readonly Resource[] = ['acl', 'keyring']

/** The number of most recently used tokens that are tracked. */
const tokensMax = 4_096
/** The maximum number of uses per token and namespace. Beyond that, uses of similar names are merged. */
const usesMax = 1_000

/** What one token did. */
export interface TokenUsage {
  readonly accessorId: string
  readonly uses: readonly Use[]
}

interface Seen {
  /** By namespace, and then by `keyOf`. */
  readonly uses: Map<string | undefined, Map<string, Use>>
  /** The kinds of permission whose denial has been reported. */
  readonly reported: Set<string>
}

/** `isFirst` is true once for each token and kind of permission. */
type OnDenial = (denial: Denial, details: { origin: Origin | undefined; isFirst: boolean }) => void

export class Usage implements UsageRecord {
  readonly #byToken = new BoundedMap<string, Seen>({ countMax: tokensMax })
  readonly #callers = new WeakMap<Caller, Caller>()
  readonly #onDenial: OnDenial

  constructor(onDenial: OnDenial) {
    this.#onDenial = onDenial
  }

  /** The same caller, with the permissions of trial mode. */
  observed(caller: Caller): Caller {
    const known = this.#callers.get(caller)
    if (known) return known
    const observed = {
      accessorId: caller.accessorId,
      description: caller.description,
      authorizer: new ObservedAuthorizer(caller, this),
    }
    this.#callers.set(caller, observed)
    return observed
  }

  /** What a token did, denied or not. */
  usesOf(accessorId: string): readonly Use[] {
    return [...(this.#byToken.get(accessorId)?.uses.values() ?? [])].flatMap((there) => [...there.values()])
  }

  /** Returns and clears everything recorded so far. */
  take(): readonly TokenUsage[] {
    const busy = [...this.#byToken].filter(([, { uses }]) => uses.size > 0)
    return busy.map(([accessorId, seen]) => {
      const taken = { accessorId, uses: this.usesOf(accessorId) }
      seen.uses.clear()
      return taken
    })
  }

  note(accessorId: string, use: Use): void {
    const { uses } = this.#usageOf(accessorId)
    const { namespace } = use
    const there = uses.get(namespace) ?? new Map<string, Use>()
    uses.set(namespace, there.set(keyOf(use), use))
    if (there.size <= usesMax) return
    const fewer = condense([...there.values()], usesMax / 2).map((each): Use => ({ ...each, namespace }))
    uses.set(namespace, new Map(fewer.map((each) => [keyOf(each), each])))
  }

  noteDenial(accessorId: string, right: Use, origin?: Origin): void {
    const { reported } = this.#usageOf(accessorId)
    const kind = `${right.resource} ${right.access}`
    this.#onDenial({ accessorId, result: 'trial', right }, { origin, isFirst: !reported.has(kind) })
    reported.add(kind)
  }

  #usageOf(accessorId: string): Seen {
    const usage: Seen = this.#byToken.get(accessorId) ?? {
      uses: new BoundedMap({ countMax: namespacesMax + 1 }),
      reported: new Set(),
    }
    this.#byToken.set(accessorId, usage)
    return usage
  }
}

const keyOf = ({ resource, access, name, isBelow = false, namespace = '' }: Use): string =>
  `${namespace} ${resource} ${access} ${isBelow} ${name}`

class ObservedAuthorizer implements Authorizer {
  /** Unique per token, so that tokens share no cached responses and each one's use is recorded. */
  readonly id: string
  readonly isTrial = true
  readonly #accessorId: string
  readonly enforced: Authorizer
  readonly #usage: Usage
  readonly #namespace: string | undefined
  readonly #origin: Origin | undefined

  constructor({ accessorId, authorizer }: Caller, usage: Usage, namespace?: string, origin?: Origin) {
    this.id = `${authorizer.id} of ${accessorId}`
    this.#accessorId = accessorId
    this.enforced = authorizer
    this.#usage = usage
    this.#namespace = namespace
    this.#origin = origin
  }

  in(namespace: string): Authorizer {
    const caller = { accessorId: this.#accessorId, authorizer: authorizerIn(this.enforced, namespace) }
    return new ObservedAuthorizer(caller, this.#usage, namespace, this.#origin)
  }

  usedFrom(origin: Origin): Authorizer {
    const caller = { accessorId: this.#accessorId, authorizer: this.enforced }
    return new ObservedAuthorizer(caller, this.#usage, this.#namespace, origin)
  }

  allowsAnyRecord(): boolean {
    return true
  }

  allows(resource: Resource, access: Access, name: string): boolean {
    return this.#decide(this.enforced.allows(resource, access, name), { resource, access, name })
  }

  allowsAllBelow(resource: Resource, access: Access, prefix: string): boolean {
    const isAllowed = this.enforced.allowsAllBelow(resource, access, prefix)
    // Other permission checks only determine whether each record must be checked individually, which trial mode needs to see.
    if (resource !== 'key') return isAllowed && protectedResources.includes(resource)
    if (!isAllowed && access !== 'write') return false
    return this.#decide(isAllowed, { resource, access, name: prefix, isBelow: true })
  }

  noteRead(scope: ReadScope): void {
    this.#usage.note(this.#accessorId, this.#located({ ...scope, access: 'read' }))
  }

  #located(use: Use): Use {
    const namespace = namespaceOfRight(use.resource, this.#namespace)
    return namespace ? { ...use, namespace } : use
  }

  #decide(isAllowed: boolean, use: Use): boolean {
    if (!isAllowed && protectedResources.includes(use.resource)) return false
    this.#usage.note(this.#accessorId, this.#located(use))
    if (!isAllowed) this.#usage.noteDenial(this.#accessorId, this.#located(use), this.#origin)
    return true
  }
}
