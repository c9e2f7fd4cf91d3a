/** Reads the text of policies: HCL or JSON. */
import { defaultNamespace } from '../domain/namespace.ts'
import { exactText } from '../formats/exact-json.ts'
import { buildHcl } from '../formats/hcl.ts'
import { parseJson } from '../formats/json.ts'
import { buildJson, keepMembers, Members, withoutTrailingCommas, type Member } from '../formats/members.ts'
import { nearest } from '../formats/nearest.ts'
import { isNamespaced, type Resource } from '../ports/access.ts'
import {
  isPossibleLabel,
  labelText,
  matches,
  unreadableBlock,
  type Block,
  type BlockLabel,
  type Policy,
} from './policy.ts'
import { headOf, isPlain, namedResources, plainResources, ruleText, type Level, type Rule } from './rule.ts'

/**
 * Where a policy comes from. Consul accepts and ignores misspelt rules. In a `request` they are an error; in the `state`
 * they may come from Consul, so they are ignored there too. An `update` is a request that keeps the stored text, such as a rename.
 */
export type PolicySource = 'request' | 'update' | 'state'

/** Throws a `SyntaxError` that names the rule at fault. */
export function readPolicy(text: string, source: PolicySource): Policy {
  const isStrict = source !== 'state'
  const { all } = parse(text, source)
  const isArgument = ([key]: Member): boolean => isPlain(key.toLowerCase() as Resource)
  const plain = [...argumentsOf(all.filter(isArgument), isStrict)].flatMap(([key, value]) =>
    plainRule(key as Resource, value),
  )
  const named = all
    .filter((member) => !isArgument(member) && !isNamespaceBlock(member))
    .flatMap(([key, value]) => {
      const kind = kinds.get(key.toLowerCase())
      if (kind) return namedRules(kind, value, isStrict)
      if (isStrict) refuseUnlessHarmless(key, value)
      return []
    })
  const blocks = all.filter(isNamespaceBlock).flatMap((member) => namespaceBlocks(member, isStrict))
  if (isStrict) requirePlainDenies(blocks, named)
  return { rules: [...plain, ...named], blocks }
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

const blockKeys = ['namespace', 'namespace_prefix']
/** In Consul, `policy` is the right to change the namespace itself. */
const knownInBlock: ReadonlySet<string> = new Set([
  ...kinds.keys(),
  ...plainResources,
  ...blockKeys,
  'policy',
])
const isNamespaceBlock = ([key]: Member): boolean => blockKeys.includes(key.toLowerCase())

/** False only for a text without such a block, which is then not worth parsing. An escape could spell the keyword. */
export const mayHaveNamespaceBlock = (rules: string): boolean => /namespace|\\/i.test(rules)

function namespaceBlocks([key, value]: Member, isStrict: boolean): readonly Block[] {
  const isPrefix = key.toLowerCase() === 'namespace_prefix'
  return [value ?? []].flat().flatMap((named: unknown) =>
    named instanceof Members
      ? named.all.map(([name, body]) => readBlock({ name, isPrefix }, body, isStrict))
      : // Without a name, it may be meant for any namespace. It is read as a list of something that is no block.
        [readBlock({ name: '', isPrefix: true }, [named], isStrict)],
  )
}

/**
 * Release 0.8.0 saved any block without a `deny`, and tools save the same policies again and again. So only a
 * block with a `deny` can be refused.
 */
function readBlock(label: BlockLabel, body: unknown, isRequest: boolean): Block {
  const isStrict = isRequest && containsDeny(body)
  try {
    const members = blocksIn(body, 'namespace "dev" { key "a" { policy = "read" } }').flatMap(
      ({ all }) => all,
    )
    if (isStrict) checkLabelOfDeny(label)
    const unused = members.map(([key]) => key).filter((key) => !kindInBlock(key))
    const unknown = unused.filter((key) => !knownInBlock.has(key.toLowerCase()))
    const ignored = unused.filter((key) => knownInBlock.has(key.toLowerCase()))
    const rules = members.flatMap((member) => rulesInBlock(member, isStrict))
    return { ...label, unknown, rules, ...(ignored.length > 0 && { ignored }) }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    const fault = `${labelText(label)}: ${error.message}`
    if (isStrict) throw new SyntaxError(fault)
    return unreadableBlock(label, fault)
  }
}

function checkLabelOfDeny(label: BlockLabel): void {
  if (!label.isPrefix && label.name === defaultNamespace) {
    throw new SyntaxError(
      'blocks never apply to the namespace "default", so the "deny" would have no effect there; move it out of the block',
    )
  }
  if (!isPossibleLabel(label)) {
    throw new SyntaxError(
      'no namespace can have this name, so the "deny" would have no effect; use lower-case letters, digits and inner dashes',
    )
  }
}

/** A deny in `namespace_prefix ""` looks as if it covered everything, but alone it leaves `default` open. */
function requirePlainDenies(blocks: readonly Block[], plain: readonly Rule[]): void {
  const isWrittenDeny = ({ level, isImplied }: Rule): boolean => level === 'deny' && !isImplied
  const denied = new Set(plain.filter(isWrittenDeny).map(headOf))
  for (const block of blocks) {
    if (block.fault !== undefined || !matches(block, defaultNamespace)) continue
    const lone = block.rules.find((rule) => isWrittenDeny(rule) && !denied.has(headOf(rule)))
    if (!lone) continue
    throw new SyntaxError(
      `${labelText(block)}: blocks never apply to the namespace "default", so the "deny" would have no effect there; also write ${ruleText(lone)} outside the block`,
    )
  }
}

function kindInBlock(key: string): Kind | undefined {
  const kind = kinds.get(key.toLowerCase())
  return kind && isNamespaced(kind.resource) ? kind : undefined
}

function rulesInBlock([key, value]: Member, isStrict: boolean): readonly Rule[] {
  const kind = kindInBlock(key)
  if (kind) return namedRules(kind, value, isStrict)
  if (!isStrict || !containsDeny(value)) return []
  const remedy =
    (!kinds.has(key.toLowerCase()) && hint(key, kinds.keys())) ||
    '; a block takes rules for keys, services, sessions, queries and nodes'
  throw new SyntaxError(
    `${JSON.stringify(key)} is ignored in a block, so its "deny" would have no effect${remedy}`,
  )
}

const enterpriseRules = ['partition', 'partition_prefix']

/** Consul without Enterprise ignores these blocks, and policies for Nomad often have them. */
function refuseUnlessHarmless(key: string, value: unknown): void {
  const name = JSON.stringify(key)
  if (!enterpriseRules.includes(key.toLowerCase())) {
    throw new SyntaxError(
      `there are no rules called ${name}${hint(key, [...plainResources, ...kinds.keys(), ...blockKeys])}`,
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
