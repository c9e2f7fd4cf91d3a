import { defaultNamespace } from '../base/rules/namespace.ts'
import type { NamespacedPermission } from '../ports/access.ts'
import { isAllowed, type DefaultPolicy } from './authorizers.ts'
import { labelText, rulesIn, type Policy } from './policy.ts'
import { headOf, isPlain, type Rule } from './rule.ts'
import { merge, RuleSet } from './rule-set.ts'

export interface NamedPolicy extends Policy {
  readonly name: string
}

export interface Explanation {
  readonly allowed: boolean
  /** Undefined where the default policy decides. */
  readonly decidedBy: { readonly policy: string; readonly rule: string } | undefined
}

/** Names the rule that allows or denies something, and the policy that has it. */
export function explain(
  { resource, access, name, namespace = defaultNamespace }: NamespacedPermission,
  policies: readonly NamedPolicy[],
  defaultPolicy: DefaultPolicy,
): Explanation {
  const rules = new RuleSet(merge([rulesIn(policies, namespace)]))
  const rule = rules.deciding(resource, access, name)
  return {
    allowed: isAllowed(rule, { resource, access }, defaultPolicy),
    decidedBy: rule && originOf(rule, policies),
  }
}

function originOf(rule: Rule, policies: readonly NamedPolicy[]): Explanation['decidedBy'] {
  for (const { name: policy, rules, blocks } of policies) {
    if (rules.includes(rule)) return { policy, rule: textOf(rule) }
    const block = blocks.find((each) => each.rules.includes(rule))
    if (block?.fault) return { policy, rule: `it cannot be read: ${block.fault}` }
    if (block) return { policy, rule: `${labelText(block)} { ${textOf(rule)} }` }
  }
  return undefined
}

/** As it is written in a policy. Rules for intentions are part of the rule for their service. */
function textOf(rule: Rule): string {
  const { resource, level, isImplied } = rule
  if (isPlain(resource)) return `${resource} = "${level}"`
  if (resource !== 'intention') return `${headOf(rule)} { policy = "${level}" }`
  const head = headOf({ ...rule, resource: 'service' })
  return isImplied ? `${head} (implies intentions = "${level}")` : `${head} { intentions = "${level}" }`
}
