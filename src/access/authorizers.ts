import type { Access, Authorizer, Resource } from '../ports/access.ts'
import { grants, type Rule } from './rule.ts'
import { merge, RuleSet } from './rule-set.ts'

/** The policy that applies where no rule matches. It never grants `acl`. */
export type DefaultPolicy = 'allow' | 'deny'

interface PoolSettings {
  readonly defaultPolicy: DefaultPolicy
  /** A cryptographic hash: equal for equal texts only. */
  readonly hash: (text: string) => string
}

/** Compiles each set of rules once: tokens with equal rules share the authorizer for as long as one of them is in use. */
export class Authorizers {
  readonly #settings: PoolSettings
  readonly #known = new Map<string, WeakRef<Authorizer>>()
  #sweepAt = 64

  constructor(settings: PoolSettings) {
    this.#settings = settings
  }

  of(policies: Iterable<readonly Rule[]>): Authorizer {
    const { defaultPolicy, hash } = this.#settings
    const rules = merge(policies)
    const id = hash(canonical(rules, defaultPolicy))
    const known = this.#known.get(id)?.deref()
    if (known) return known
    const authorizer = new RuleAuthorizer(id, new RuleSet(rules), defaultPolicy)
    this.#known.set(id, new WeakRef(authorizer))
    if (this.#known.size >= this.#sweepAt) this.#sweep()
    return authorizer
  }

  #sweep(): void {
    for (const [id, authorizer] of this.#known) if (!authorizer.deref()) this.#known.delete(id)
    this.#sweepAt = 2 * Math.max(this.#known.size, 32)
  }
}

/** Allows nothing. */
export const denied: Authorizer = { id: 'denied', allows: () => false, allowsAllBelow: () => false }

/** Whether a rule, or the default policy where there is none, allows something. */
export function isAllowed(
  rule: Rule | undefined,
  { resource, access }: { readonly resource: Resource; readonly access: Access },
  defaultPolicy: DefaultPolicy,
): boolean {
  return rule ? grants(rule, access) : defaultPolicy === 'allow' && resource !== 'acl'
}

class RuleAuthorizer implements Authorizer {
  readonly id: string
  readonly #rules: RuleSet
  readonly #default: DefaultPolicy

  constructor(id: string, rules: RuleSet, defaultPolicy: DefaultPolicy) {
    this.id = id
    this.#rules = rules
    this.#default = defaultPolicy
  }

  allows(resource: Resource, access: Access, name: string): boolean {
    return isAllowed(this.#rules.deciding(resource, access, name), { resource, access }, this.#default)
  }

  allowsAllBelow(resource: Resource, access: Access, prefix: string): boolean {
    const rule = this.#rules.decidingAllBelow(resource, access, prefix)
    return isAllowed(rule, { resource, access }, this.#default)
  }
}

function canonical(rules: readonly Rule[], defaultPolicy: DefaultPolicy): string {
  const lines = rules.map(({ resource, isPrefix, name, level }) =>
    JSON.stringify([resource, isPrefix, name, level]),
  )
  return [defaultPolicy, ...lines.toSorted()].join('\n')
}
