/** Reads the text of policies: HCL or JSON. */
import { exactText } from '../base/syntax/exact-json.ts'
import { buildHcl } from '../base/syntax/hcl.ts'
import {
  buildJson,
  keepMembers,
  Members,
  withoutTrailingCommas,
  type Member,
} from '../base/syntax/members.ts'
import { nearest } from '../base/syntax/nearest.ts'
import { parseJson } from '../base/text.ts'
import type { Resource } from '../ports/access.ts'
import { headOf, isPlain, namedResources, plainResources, type Level, type Rule } from './rule.ts'

/**
 * Where a policy comes from. Consul accepts and ignores misspelt rules. In a `request` they are an error; in the `state`
 * they may come from Consul, so they are ignored there too. An `update` is a request that keeps the stored text, such as a rename.
 */
export type PolicySource = 'request' | 'update' | 'state'

/** Throws a `SyntaxError` that names the rule at fault. */
export function readPolicy(text: string, source: PolicySource): readonly Rule[] {
  const isStrict = source !== 'state'
  const { all } = parse(text, source)
  const isArgument = ([key]: Member): boolean => isPlain(key.toLowerCase() as Resource)
  const plain = [...argumentsOf(all.filter(isArgument), isStrict)].flatMap(([key, value]) =>
    plainRule(key as Resource, value),
  )
  const named = all
    .filter((member) => !isArgument(member))
    .flatMap(([key, value]) => {
      const kind = kinds.get(key.toLowerCase())
      if (kind) return namedRules(kind, value, isStrict)
      if (isStrict) refuseUnlessHarmless(key, value)
      return []
    })
  return [...plain, ...named]
}

/** Keeps repeated names, because every block counts, in JSON as in HCL. */
function parse(text: string, source: PolicySource): Members {
  if (!text.trimStart().startsWith('{')) {
    const rules = { refusesRepeats: source !== 'state', refusesHiddenLines: source === 'request' }
    return buildHcl(text, keepMembers, rules) as Members
  }
  const json = withoutTrailingCommas(text)
  parseJson(json)
  return buildJson(json, keepMembers) as Members
}

/** Keyed by lower-case name. The last value of a name wins, as in Consul, but a request cannot lose a `deny` this way. */
function argumentsOf(
  members: readonly Member[],
  isStrict: boolean,
  head = 'the policy',
): ReadonlyMap<string, unknown> {
  const values = new Map<string, unknown>()
  for (const [key, value] of members) {
    const name = key.toLowerCase()
    if (isStrict && isDeny(values.get(name)) && !isDeny(value)) {
      throw new SyntaxError(
        `${head} sets ${JSON.stringify(name)} again after "deny", which would have no effect; keep only one`,
      )
    }
    values.set(name, value)
  }
  return values
}

const isDeny = (value: unknown): boolean => typeof value === 'string' && value.toLowerCase() === 'deny'

const kinds: ReadonlyMap<string, Kind> = new Map(
  namedResources.flatMap((resource): [string, Kind][] => [
    [resource, { resource, isPrefix: false }],
    [`${resource}_prefix`, { resource, isPrefix: true }],
  ]),
)

function plainRule(resource: Resource, value: unknown): readonly Rule[] {
  if (value === '' || value === null) return []
  const rule = { resource, name: '', isPrefix: false }
  return [{ ...rule, level: levelOf(headOf(rule), value, levels) }]
}

type Kind = Pick<Rule, 'resource' | 'isPrefix'>

function namedRules(kind: Kind, value: unknown, isStrict: boolean): readonly Rule[] {
  return blocksIn(value, `${headOf({ ...kind, name: '…' })} { policy = "read" }`).flatMap((named) =>
    named.all.flatMap(([name, body]) => {
      const head = headOf({ ...kind, name })
      return blocksIn(body, `${head} { policy = "read" }`).flatMap((block) =>
        rulesOf({ ...kind, name }, block, isStrict),
      )
    }),
  )
}

const levels: readonly Level[] = ['deny', 'read', 'write']
const keyLevels: readonly Level[] = ['deny', 'read', 'list', 'write']

function rulesOf(about: Omit<Rule, 'level'>, block: Members, isStrict: boolean): readonly Rule[] {
  const head = headOf(about)
  const { resource } = about
  const hasIntentions = resource === 'service' || resource === 'identity'
  const fields = argumentsOf(block.all, isStrict, head)
  const known = hasIntentions ? ['policy', 'intentions'] : ['policy']
  const unknown = [...fields.keys()].find((key) => !known.includes(key))
  if (isStrict && unknown !== undefined) {
    throw new SyntaxError(`${head} has an unknown argument ${JSON.stringify(unknown)}${hint(unknown, known)}`)
  }
  const level = levelOf(head, fields.get('policy'), resource === 'key' ? keyLevels : levels)
  const rule = { ...about, level }
  if (resource !== 'service') return [rule]
  const intentions = fields.get('intentions') ?? ''
  const intention = { ...about, resource: 'intention' } as const
  return [
    rule,
    intentions === ''
      ? { ...intention, level: level === 'deny' ? 'deny' : 'read', isImplied: true }
      : { ...intention, level: levelOf(`${head}: intentions`, intentions, levels) },
  ]
}

function blocksIn(value: unknown, example: string): readonly Members[] {
  const blocks: readonly unknown[] = Array.isArray(value) ? value : [value]
  if (blocks.every((block) => block instanceof Members)) return blocks
  throw new SyntaxError(`a rule must be written like this: ${example}`)
}

function levelOf(head: string, value: unknown, allowed: readonly Level[]): Level {
  const level = allowed.find((each) => typeof value === 'string' && each === value.toLowerCase())
  if (level) return level
  const found = value === undefined ? 'no policy' : `the invalid policy ${shown(value)}`
  throw new SyntaxError(`${head} has ${found}; use ${allowed.slice(0, -1).join(', ')} or ${allowed.at(-1)}`)
}

function shown(value: unknown): string {
  if (value instanceof Members) return '{…}'
  return Array.isArray(value) ? '[…]' : exactText(value)
}

const enterpriseRules = ['namespace', 'namespace_prefix', 'partition', 'partition_prefix']

/** Consul without Enterprise ignores these blocks, and policies for Nomad often have them. */
function refuseUnlessHarmless(key: string, value: unknown): void {
  const name = JSON.stringify(key)
  if (!enterpriseRules.includes(key.toLowerCase())) {
    throw new SyntaxError(
      `there are no rules called ${name}${hint(key, [...plainResources, ...kinds.keys()])}`,
    )
  }
  if (containsDeny(value)) {
    throw new SyntaxError(
      `${name} rules exist in Consul Enterprise only, so the "deny" in them would have no effect; move it out of the block`,
    )
  }
}

function containsDeny(value: unknown): boolean {
  for (const pending = [value]; pending.length > 0;) {
    const next = pending.pop()
    if (isDeny(next)) return true
    if (next instanceof Members) for (const [, inner] of next.all) pending.push(inner)
    else if (Array.isArray(next)) for (const inner of next) pending.push(inner)
  }
  return false
}

function hint(word: string, candidates: Iterable<string>): string {
  const meant = nearest(word.toLowerCase(), candidates)
  return meant === undefined ? '' : `; did you mean ${JSON.stringify(meant)}?`
}
