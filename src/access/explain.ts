import { defaultNamespace } from '../domain/namespace.ts'
import type { Use } from '../ports/access.ts'
import { isAllowed, type DefaultPolicy } from './authorizers.ts'
import { BlockComparison, displacementText } from './displacement.ts'
import { labelText, type NamedPolicy } from './policy.ts'
import { grants, ruleText, type Rule } from './rule.ts'

export interface Explanation {
  readonly allowed: boolean
  /** Undefined where the default policy decides. */
  readonly decidedBy: { readonly policy: string; readonly rule: string } | undefined
  /** Names a rule that would decide otherwise if its block were not displaced. */
  readonly displaced?: string
}

/** Names the rule that allows or denies something, and the policy that has it. */
export function explain(
  { resource, access, name, isBelow, namespace = defaultNamespace }: Use,
  policies: readonly NamedPolicy[],
  defaultPolicy: DefaultPolicy,
): Explanation {
  const comparison = new BlockComparison(policies, namespace, defaultPolicy)
  const deciding = isBelow ? 'decidingAllBelow' : 'deciding'
  const rule = comparison.actual[deciding](resource, access, name)
  const allowed = isAllowed(rule, { resource, access }, defaultPolicy)
  const rival = comparison.combined[deciding](resource, access, name)
  const [displacement] = rival && grants(rival, access) !== allowed ? comparison.displacementsOf(rival) : []
  return {
    allowed,
    decidedBy: rule && originOf(rule, policies),
    ...(displacement && { displaced: displacementText(displacement) }),
  }
}

function originOf(rule: Rule, policies: readonly NamedPolicy[]): Explanation['decidedBy'] {
  for (const { name: policy, rules, blocks } of policies) {
    if (rules.includes(rule)) return { policy, rule: ruleText(rule) }
    const block = blocks.find((each) => each.rules.includes(rule))
    if (block?.fault) return { policy, rule: `it cannot be read: ${block.fault}` }
    if (block) return { policy, rule: `${labelText(block)} { ${ruleText(rule)} }` }
  }
  return undefined
}
