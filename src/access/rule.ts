/** One line of a policy, such as `key_prefix "shop/" { policy = "read" }`. */
import { printable } from '../formats/printable.ts'
import type { Access, Resource } from '../ports/access.ts'

export type Level = 'deny' | 'read' | 'list' | 'write'

export interface Rule {
  readonly resource: Resource
  /** Empty for resources without names. */
  readonly name: string
  /** It applies to all names that begin with `name`. */
  readonly isPrefix: boolean
  readonly level: Level
  /**
   * Every service rule also covers that service's intentions. This marks the rule implied by `policy`, which any explicit `intentions`
   * overrides.
   */
  readonly isImplied?: true
}

/** Resources whose rules have names, such as `key "a"` and `key_prefix "a"`. */
export const namedResources = [
  'agent',
  'event',
  'identity',
  'key',
  'node',
  'query',
  'service',
  'session',
] as const
/** Resources with at most one rule in a policy, such as `acl = "read"`. */
export const plainResources = ['acl', 'keyring', 'mesh', 'operator', 'peering'] as const

const reach: Readonly<Record<Level, number>> = { deny: 0, read: 1, list: 2, write: 3 }

export function grants({ level }: Rule, access: Access): boolean {
  return reach[level] >= reach[access]
}

const byStrength: readonly Level[] = ['read', 'list', 'write', 'deny']

/** Of two rules for the same name: deny wins over write, write over list, and list over read. */
export function stronger(one: Rule, other: Rule): Rule {
  if (one.isImplied !== other.isImplied) return one.isImplied ? other : one
  return byStrength.indexOf(other.level) > byStrength.indexOf(one.level) ? other : one
}

/** As it is written in a policy. */
export function headOf({ resource, name, isPrefix }: Omit<Rule, 'level'>): string {
  if (isPlain(resource)) return resource
  return `${resource}${isPrefix ? '_prefix' : ''} ${quoted(name)}`
}

/** Quotes a name for HCL, where `${` begins a template. */
export function quoted(name: string): string {
  return printable(JSON.stringify(name)).replaceAll('${', String.raw`\u0024{`)
}

export function isPlain(resource: Resource): boolean {
  return (plainResources as readonly Resource[]).includes(resource)
}

/** As it is written in a policy. Rules for intentions are part of the rule for their service. */
export function ruleText(rule: Rule): string {
  const { resource, level, isImplied } = rule
  if (isPlain(resource)) return `${resource} = "${level}"`
  if (resource !== 'intention') return `${headOf(rule)} { policy = "${level}" }`
  const head = headOf({ ...rule, resource: 'service' })
  return isImplied ? `${head} (implies intentions = "${level}")` : `${head} { intentions = "${level}" }`
}
