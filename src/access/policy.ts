/** A policy that has been read, and which of a token's rules apply in a namespace. */
import { defaultNamespace, namespaceFault } from '../domain/namespace.ts'
import { isNamespaced, namespacedResources } from '../ports/access.ts'
import { quoted, type Rule } from './rule.ts'

export interface Policy {
  /** The plain rules, which stand outside all blocks. */
  readonly rules: readonly Rule[]
  readonly blocks: readonly Block[]
  /** Its plain rules cover every namespace. Only the built-in policies do. */
  readonly isGlobal?: boolean
}

/** `namespace "dev"` or `namespace_prefix "team-"`. */
export interface BlockLabel {
  readonly name: string
  readonly isPrefix: boolean
}

export interface NamedPolicy extends Policy {
  readonly name: string
}

export interface Block extends BlockLabel {
  /** Only for resources that each namespace has. */
  readonly rules: readonly Rule[]
  /** Why it cannot be read. Its rules then deny everything. */
  readonly fault?: string
  /** Kinds of rule that do not exist, and are probably misspelt. */
  readonly unknown?: readonly string[]
  /** Kinds of rule that exist, but have no effect in a block. */
  readonly ignored?: readonly string[]
}

export function unreadableBlock(label: BlockLabel, fault: string): Block {
  const rules = namespacedResources.map((resource): Rule => ({
    resource,
    name: '',
    isPrefix: true,
    level: 'deny',
  }))
  return { ...label, rules, fault }
}

export function matches({ name, isPrefix }: BlockLabel, namespace: string): boolean {
  return isPrefix ? namespace.startsWith(name) : namespace === name
}

/** Whether any valid name matches it, which may be `default`. */
export function isPossibleLabel({ name, isPrefix }: BlockLabel): boolean {
  return (isPrefix ? [name, `${name}a`] : [name]).some((each) => namespaceFault(each) === undefined)
}

/** As it is written in a policy. */
export function labelText({ name, isPrefix }: BlockLabel): string {
  return `namespace${isPrefix ? '_prefix' : ''} ${quoted(name)}`
}

/** The rules of a token's policies that apply in a namespace, not yet merged. */
export function rulesIn(policies: readonly Policy[], namespace: string): readonly Rule[] {
  const plain = policies.flatMap(({ rules }) => rules)
  if (namespace === defaultNamespace) return plain
  const shared = plain.filter(({ resource }) => !isNamespaced(resource))
  const ranks = rankedBlocks(policies, namespace)
  // What cannot be read may be a deny, so no other rule may make an exception to it.
  const unreadable = ranks.flat().find(({ fault }) => fault !== undefined)
  if (unreadable) return [...shared, ...unreadable.rules]
  const [closest = [], ...displaced] = ranks.map(rulesOfBlocks)
  const ofBlocks = [...closest, ...denies(displaced.flat())]
  const global = policies.flatMap(({ rules, isGlobal }) => (isGlobal ? rules : []))
  // A token for "everything but secrets/" must not gain the secrets of each new namespace.
  return [...shared, ...ofBlocks, ...global, ...(global.length > 0 ? denies(plain) : [])]
}

/** The blocks that apply in a namespace, grouped by label. The closest come first, and displace the rest. */
export function rankedBlocks(policies: readonly Policy[], namespace: string): readonly (readonly Block[])[] {
  if (namespace === defaultNamespace) return []
  const matching = policies.flatMap(({ blocks }) => blocks).filter((block) => matches(block, namespace))
  return [...Map.groupBy(matching, closeness)].sort(([a], [b]) => b - a).map(([, blocks]) => blocks)
}

export const rulesOfBlocks = (blocks: readonly Block[]): readonly Rule[] =>
  blocks.flatMap(({ rules }) => rules)

const closeness = ({ name, isPrefix }: BlockLabel): number => (isPrefix ? name.length : Infinity)
const denies = (rules: readonly Rule[]): readonly Rule[] => rules.filter(({ level }) => level === 'deny')
