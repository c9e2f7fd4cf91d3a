/** Writes the smallest policy that allows a recorded set of accesses. */
import { compareKeys, compareText } from '../base/order.ts'
import type { Access, Use } from '../ports/access.ts'
import { labelText } from './policy.ts'
import { grants, headOf, isPlain, stronger, type Level, type Rule } from './rule.ts'
import { RuleTable } from './rule-table.ts'

/** More names than this in one folder, or of another resource, become a single rule with a prefix. */
const siblingsMax = 8

/** HCL; empty if nothing was done. */
export function suggestPolicy(uses: Iterable<Use>): string {
  return [...Map.groupBy(uses, ({ namespace = '' }) => namespace)]
    .toSorted(compareKeys)
    .map(([name, there]) => (name === '' ? rulesFor(there) : inBlock(name, rulesFor(there))))
    .join('\n')
}

function inBlock(name: string, rules: string): string {
  const indented = rules.split('\n').map((line) => line && `  ${line}`)
  return `${labelText({ name, isPrefix: false })} {\n${indented.join('\n')}}\n`
}

function rulesFor(uses: readonly Use[]): string {
  const byResource = Map.groupBy(uses.map(neededRule), ({ resource }) => resource)
  const rules = new Map([...byResource].map(([resource, needed]) => [resource, essential(needed)]))
  const intentions = rules.get('intention') ?? []
  rules.delete('intention')
  if (intentions.length > 0) rules.set('service', withIntentions(rules.get('service') ?? [], intentions))
  return [...rules.values()]
    .flat()
    .map((rule) => [headOf(rule), rule] as const)
    .toSorted(compareKeys)
    .map(([head, rule]) => write(head, rule, intentions))
    .join('\n')
}

/** Expresses the accesses in one namespace with fewer uses, and generalizes them if there are still more than `max`. */
export function condense(uses: readonly Use[], max: number): readonly Use[] {
  const byResource = Map.groupBy(uses.map(neededRule), ({ resource }) => resource)
  const rules = [...byResource.values()].flatMap(essential)
  const joined = rules.length <= max ? rules : [...Map.groupBy(rules, kindOf).values()].flatMap(inOne)
  return joined.map(({ resource, name, isPrefix, level }) => ({
    resource,
    name,
    access: level as Access,
    isBelow: isPrefix,
  }))
}

const kindOf = ({ resource, level }: Rule): string => `${resource} ${level}`

function inOne(rules: readonly Rule[]): readonly Rule[] {
  const [first] = rules as [Rule]
  if (rules.length <= siblingsMax) return rules
  return [{ ...first, name: commonStart(rules.map(({ name }) => name)), isPrefix: true }]
}

function neededRule({ resource, access, name, isBelow }: Use): Rule {
  // Only lists of keys below a prefix need `list`.
  const isPrefix = isBelow === true || access === 'list'
  return {
    resource,
    name: isPlain(resource) ? '' : name,
    isPrefix: isPrefix && !isPlain(resource),
    level: access,
  }
}

function essential(needed: readonly Rule[]): readonly Rule[] {
  let rules = withoutCovered(needed)
  for (;;) {
    const joined = withoutCovered(withFolders(rules))
    if (joined.length === rules.length) return rules
    rules = joined
  }
}

/**
 * Omits rules that a shorter prefix already allows. Every remaining nested rule is therefore stronger, so nothing is lost although the
 * longest prefix wins.
 */
function withoutCovered(rules: readonly Rule[]): readonly Rule[] {
  const kept: Rule[] = []
  const enclosing: Rule[] = []
  for (const rule of rules.toSorted(outerFirst)) {
    while (enclosing.length > 0 && !rule.name.startsWith((enclosing.at(-1) as Rule).name)) enclosing.pop()
    const outer = enclosing.at(-1)
    const last = kept.at(-1)
    const isRepeated = last?.name === rule.name && last.isPrefix === rule.isPrefix
    if ((outer && covers(outer, rule)) || (isRepeated && covers(last, rule))) continue
    kept.push(rule)
    if (rule.isPrefix) enclosing.push(rule)
  }
  return kept
}

/** Sorts by name. For equal names, prefixes come first, strongest first. */
function outerFirst(a: Rule, b: Rule): number {
  if (a.name !== b.name) return compareText(a.name, b.name)
  if (a.isPrefix !== b.isPrefix) return a.isPrefix ? -1 : 1
  return stronger(a, b) === a ? -1 : 1
}

function covers(outer: Rule, { level }: Rule): boolean {
  return level === 'deny' || grants(outer, level)
}

function withFolders(rules: readonly Rule[]): readonly Rule[] {
  const groups = Map.groupBy(rules, (rule) => `${rule.level} ${folderOf(rule)}`)
  return [...groups.values()].flatMap((group) => {
    const [first] = group as [Rule]
    if (group.length <= siblingsMax) return group
    const name = first.resource === 'key' ? folderOf(first) : commonStart(group.map((rule) => rule.name))
    return [{ ...first, name, isPrefix: true }]
  })
}

/** `a/b/` for the key `a/b/c`, and `a/` for the prefix `a/b/`. Other names have no folders. */
function folderOf({ resource, name }: Rule): string {
  return resource === 'key' ? name.slice(0, name.lastIndexOf('/', name.length - 2) + 1) : ''
}

function commonStart(names: readonly string[]): string {
  return names.reduce((common, name) => {
    let length = 0
    while (length < common.length && common[length] === name[length]) length += 1
    return common.slice(0, length)
  })
}

/** Intentions are part of the rule for their service, which must not take away what was allowed without it. */
function withIntentions(services: readonly Rule[], intentions: readonly Rule[]): readonly Rule[] {
  const table = new RuleTable(services)
  const missing = intentions.filter(
    (intention) => !services.some((service) => isSamePlace(service, intention)),
  )
  return [
    ...services,
    ...missing.map((rule) => {
      const level: Level = table.forName(rule.name)?.level ?? 'read'
      return { ...rule, resource: 'service' as const, level }
    }),
  ]
}

function isSamePlace(one: Rule, other: Rule): boolean {
  return one.name === other.name && one.isPrefix === other.isPrefix
}

function write(head: string, rule: Rule, intentions: readonly Rule[]): string {
  if (isPlain(rule.resource)) return `${head} = "${rule.level}"\n`
  const intention = rule.resource === 'service' && intentions.find((each) => isSamePlace(each, rule))
  const lines = [`policy = "${rule.level}"`, ...(intention ? [`intentions = "${intention.level}"`] : [])]
  return `${head} {\n${lines.map((line) => `  ${line}\n`).join('')}}\n`
}
