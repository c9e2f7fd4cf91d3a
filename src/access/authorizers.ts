import { BoundedMap } from '../base/bounded-map.ts'
import { defaultNamespace, namespacesMax } from '../domain/namespace.ts'
import {
  namespacedResources,
  type Access,
  type Authorizer,
  type ListedResource,
  type Resource,
} from '../ports/access.ts'
import { rankedBlocks, rulesIn, rulesOfBlocks, type Policy } from './policy.ts'
import { grants, type Rule } from './rule.ts'
import { merge, RuleSet } from './rule-set.ts'

export { denied } from '../ports/access.ts'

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

  of(policies: readonly Policy[]): Authorizer {
    const { defaultPolicy, hash } = this.#settings
    const rules = merge([rulesIn(policies, defaultNamespace)])
    const id = hash([defaultPolicy, ...linesOf(rules), ...linesForNamespaces(policies)].join('\n'))
    const known = this.#known.get(id)?.deref()
    if (known) return known
    const authorizer = compile(id, rules, policies, this.#settings)
    this.#known.set(id, new WeakRef(authorizer))
    if (this.#known.size >= this.#sweepAt) this.#sweep()
    return authorizer
  }

  #sweep(): void {
    for (const [id, authorizer] of this.#known) if (!authorizer.deref()) this.#known.delete(id)
    this.#sweepAt = 2 * Math.max(this.#known.size, 32)
  }
}

/** Whether a rule, or the default policy where there is none, allows something. */
export function isAllowed(
  rule: Rule | undefined,
  { resource, access }: { readonly resource: Resource; readonly access: Access },
  defaultPolicy: DefaultPolicy,
): boolean {
  return rule ? grants(rule, access) : defaultPolicy === 'allow' && resource !== 'acl'
}

/**
 * The merged rules that decide in a namespace.
 *
 * A token may be read-only in `namespace_prefix ""`, and then get a block that only denies prod's secrets. That
 * block displaces the first, so with the default policy `allow`, the token could delete all other keys of prod.
 * Displaced blocks therefore fill the gaps, closest first. The plain rules fill the last ones, or each new namespace
 * would be open to a token that is read-only or denied. With `deny` neither does, because there it would grant rights.
 */
export function effectiveRules(
  policies: readonly Policy[],
  namespace: string,
  defaultPolicy: DefaultPolicy,
): readonly Rule[] {
  let rules = merge([rulesIn(policies, namespace)])
  if (defaultPolicy === 'deny') return rules
  const displaced = rankedBlocks(policies, namespace).slice(1).map(rulesOfBlocks)
  for (const fallback of [...displaced, rulesIn(policies, defaultNamespace)]) {
    const closer = new RuleSet(rules)
    rules = merge([rules, fallback.filter((rule) => !closer.covering(rule))])
  }
  return rules
}

/** The authorizer for `default`, which has these merged rules. Those for other namespaces are compiled at their first use. */
function compile(
  id: string,
  rules: readonly Rule[],
  policies: readonly Policy[],
  settings: PoolSettings,
): Authorizer {
  let others: Map<string, Authorizer> | undefined
  const inNamespace = (namespace: string): Authorizer => {
    if (namespace === defaultNamespace) return inDefault
    others ??= new BoundedMap({ countMax: namespacesMax })
    const known = others.get(namespace)
    if (known) return known
    const there = effectiveRules(policies, namespace, settings.defaultPolicy)
    const authorizer = new RuleAuthorizer(`${id} in ${namespace}`, there, settings, inNamespace)
    others.set(namespace, authorizer)
    return authorizer
  }
  const inDefault = new RuleAuthorizer(id, rules, settings, inNamespace)
  return inDefault
}

class RuleAuthorizer implements Authorizer {
  readonly id: string
  readonly in: (namespace: string) => Authorizer
  readonly #rules: RuleSet
  readonly #default: DefaultPolicy
  readonly #hash: PoolSettings['hash']
  #readIds: Partial<Record<ListedResource, string>> | undefined

  constructor(
    id: string,
    merged: readonly Rule[],
    { defaultPolicy, hash }: PoolSettings,
    inNamespace: RuleAuthorizer['in'],
  ) {
    this.id = id
    this.in = inNamespace
    this.#rules = new RuleSet(merged)
    this.#default = defaultPolicy
    this.#hash = hash
  }

  allows(resource: Resource, access: Access, name: string): boolean {
    return isAllowed(this.#rules.deciding(resource, access, name), { resource, access }, this.#default)
  }

  allowsAllBelow(resource: Resource, access: Access, prefix: string): boolean {
    const rule = this.#rules.decidingAllBelow(resource, access, prefix)
    return isAllowed(rule, { resource, access }, this.#default)
  }

  readId(resource: ListedResource): string {
    return ((this.#readIds ??= {})[resource] ??= this.#hash(this.#describeReads(resource)))
  }

  /** The names are enough: an exception below a readable prefix always denies, and any other always allows. */
  #describeReads(resource: ListedResource): string {
    const exceptions = this.#rules.readExceptions(resource, this.#default === 'allow')
    return JSON.stringify([this.#default, exceptions.map(({ isPrefix, name }) => [isPrefix, name])])
  }

  allowsAnyRecord(resource?: Resource): boolean {
    if (!resource) return namespacedResources.some(this.allowsAnyRecord.bind(this))
    return isAllowed(this.#rules.decidingAny(resource, 'read'), { resource, access: 'read' }, this.#default)
  }
}

function linesOf(rules: readonly Rule[]): readonly string[] {
  return rules
    .map(({ resource, isPrefix, name, level }) => JSON.stringify([resource, isPrefix, name, level]))
    .toSorted()
}

/** What `rulesIn` depends on besides the merged plain rules. Tokens that differ only here must not share an authorizer. */
function linesForNamespaces(policies: readonly Policy[]): readonly string[] {
  const blocks = policies.flatMap((policy) => policy.blocks)
  const isGlobal = policies.some((policy) => policy.isGlobal)
  const global = isGlobal ? policies.map((policy) => [policy.isGlobal, policy.rules]) : []
  return [...blocks, ...global].map((part) => JSON.stringify(part)).toSorted()
}
