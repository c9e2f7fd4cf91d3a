/** Finds the rules that have no effect only because a closer namespace block displaces theirs. */
import type { Steps } from '../base/steps.ts'
import { effectiveRules, type DefaultPolicy } from './authorizers.ts'
import { isPossibleLabel, labelText, rankedBlocks, rulesOfBlocks } from './policy.ts'
import type { Block, BlockLabel, NamedPolicy } from './policy.ts'
import { ruleText, type Rule } from './rule.ts'
import { merge, RuleSet } from './rule-set.ts'

export interface BlockOfPolicy {
  readonly policy: string
  readonly block: Block
}

export interface Displacement extends BlockOfPolicy {
  readonly rule: Rule
  readonly by: BlockOfPolicy
}

/** Compares a token's rules in one namespace with those that it would have if all matching blocks counted. */
export class BlockComparison {
  readonly actual: RuleSet
  readonly combined: RuleSet
  readonly #policies: readonly NamedPolicy[]
  readonly #closest: readonly Block[]
  readonly #displaced: readonly Block[]

  constructor(policies: readonly NamedPolicy[], namespace: string, defaultPolicy: DefaultPolicy) {
    const ranks = rankedBlocks(policies, namespace)
    const rules = effectiveRules(policies, namespace, defaultPolicy)
    const isAllDenied = ranks.flat().some(({ fault }) => fault !== undefined)
    this.#policies = policies
    this.#closest = ranks[0] ?? []
    this.#displaced = isAllDenied ? [] : ranks.slice(1).flat()
    this.actual = new RuleSet(rules)
    this.combined = new RuleSet(merge([rules, rulesOfBlocks(this.#displaced)]))
  }

  /** One for each policy with a closest block. Empty unless the rule's block is displaced. */
  displacementsOf(rule: Rule): readonly Displacement[] {
    const [own] = this.#inPolicies(this.#displaced.filter(({ rules }) => rules.includes(rule)))
    return own ? this.#inPolicies(this.#closest).map((by) => ({ ...own, rule, by })) : []
  }

  /** The first rule of each policy that would change a right if its block counted. */
  lostRules(): readonly Rule[] {
    const isLost = (rule: Rule): boolean =>
      !rule.isImplied &&
      this.combined.covering(rule) === rule &&
      this.actual.covering(rule)?.level !== rule.level
    const lost = new Set(rulesOfBlocks(this.#displaced).filter(isLost))
    return this.#policies.flatMap(({ blocks }) => rulesOfBlocks(blocks).find((rule) => lost.has(rule)) ?? [])
  }

  #inPolicies(blocks: readonly Block[]): readonly BlockOfPolicy[] {
    const wanted = new Set(blocks)
    return this.#policies.flatMap((policy) => {
      const block = policy.blocks.find((each) => wanted.has(each))
      return block ? [{ policy: policy.name, block }] : []
    })
  }
}

/** Each label costs a pass over all rules of the token. */
const labelsMax = 128

/** No valid label has an asterisk, so for a prefix this stands for the names that no closer block matches. */
const namespaceFor = ({ name, isPrefix }: BlockLabel): string => (isPrefix ? `${name}*` : name)

/** Also covers namespaces that do not exist yet. */
export function* displacementsAmong(
  policies: readonly NamedPolicy[],
  defaultPolicy: DefaultPolicy,
): Steps<readonly Displacement[]> {
  const labels = policies.flatMap(({ blocks }) => blocks).filter(isPossibleLabel)
  const found: Displacement[] = []
  for (const namespace of new Set(labels.map(namespaceFor)).values().take(labelsMax)) {
    yield
    if (rankedBlocks(policies, namespace).length < 2) continue
    const comparison = new BlockComparison(policies, namespace, defaultPolicy)
    for (const rule of comparison.lostRules()) yield found.push(...comparison.displacementsOf(rule))
  }
  return found
}

export function displacementText({ rule, by, ...own }: Displacement): string {
  const place = ({ policy, block }: BlockOfPolicy): string => `${labelText(block)} of the policy ${policy}`
  return `${place(by)} displaces ${place(own)}, so rules such as ${ruleText(rule)} do not apply there; to keep them, repeat them in ${labelText(by.block)}`
}
