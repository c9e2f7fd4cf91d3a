/** Extends the text of a policy by the rules that it lacks, and leaves the rest as it is. */
import { defaultNamespace } from '../domain/namespace.ts'
import { isNamespaced, type Access } from '../ports/access.ts'
import { labelText, rulesIn, type Policy } from './policy.ts'
import { grants, headOf, isPlain, ruleText, stronger, type Rule } from './rule.ts'
import { merge, RuleSet } from './rule-set.ts'

export interface Right extends Rule {
  readonly level: Access
}

/**
 * Appends the rights that `policies` do not give yet. The longest prefix decides, so a rule for what is already
 * allowed could take a stronger right away.
 */
export function withRights(
  text: string,
  wanted: readonly Right[],
  policies: readonly Policy[],
  namespace = defaultNamespace,
): string {
  const rules = [...rulesIn(policies, namespace)]
  const [plain, inBlock]: [string[], string[]] = [[], []]
  let lines = text === '' ? [] : text.replace(/\n$/, '').split('\n')
  for (const right of wanted.toSorted(widestFirst)) {
    const present = new RuleSet(merge([rules]))
    if (!helps(right, present)) continue
    rules.push(right)
    // An argument can be set only once.
    const weaker = ruleText({ ...right, level: 'read' })
    if (isPlain(right.resource)) lines = lines.filter((line) => line.trim() !== weaker)
    const isInBlock = namespace !== defaultNamespace && isNamespaced(right.resource)
    ;(isInBlock ? inBlock : plain).push(lineFor(right, present))
  }
  if (plain.length + inBlock.length === 0) return text
  const head = labelText({ name: namespace, isPrefix: false })
  const block = inBlock.length === 0 ? [] : [`${head} {`, ...inBlock.map((line) => `  ${line}`), '}']
  return `${[...lines, ...plain, ...block].join('\n')}\n`
}

/** Strong rights first, and among equals a prefix before what lies below it. */
function widestFirst(a: Right, b: Right): number {
  if (a.level !== b.level) return stronger(a, b) === a ? -1 : 1
  return Number(b.isPrefix) - Number(a.isPrefix) || a.name.length - b.name.length
}

const ruleFor = (rule: Rule, rules: RuleSet): Rule | undefined =>
  rule.isPrefix ? rules.covering(rule) : rules.deciding(rule.resource, 'write', rule.name)

/** A rule of a token's other policies that would grant less once `after` has replaced `before`. */
export function narrowedRule(
  { before, after }: Record<'before' | 'after', Policy>,
  others: readonly Policy[],
  namespace: string,
): Rule | undefined {
  const setWith = (own: Policy): RuleSet => new RuleSet(merge([rulesIn([own, ...others], namespace)]))
  const [old, next] = [setWith(before), setWith(after)]
  for (const rule of rulesIn([after], namespace)) {
    const [had, has = rule] = [ruleFor(rule, old), ruleFor(rule, next)]
    if (had && had.level !== 'deny' && !grants(has, had.level)) return had
  }
  return undefined
}

function helps(right: Right, present: RuleSet): boolean {
  const rule = ruleFor(right, present)
  if (!rule) return true
  // For the same name, a deny wins anyway.
  const isFinal = rule.level === 'deny' && !rule.isImplied && headOf(rule) === headOf(right)
  return !grants(rule, right.level) && !isFinal
}

/** One rule decides about a service and its intentions, so a new one repeats the half that is not meant to change. */
function lineFor(right: Right, present: RuleSet): string {
  if (right.resource !== 'service' && right.resource !== 'intention') return ruleText(right)
  const half = (resource: Rule['resource']): Rule | undefined =>
    resource === right.resource ? right : present.covering({ ...right, resource })
  const intention = half('intention')
  const intentions = intention && !intention.isImplied ? ` intentions = "${intention.level}"` : ''
  const policy = half('service')?.level ?? 'read'
  return `${headOf({ ...right, resource: 'service' })} { policy = "${policy}"${intentions} }`
}
