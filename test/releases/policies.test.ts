/** Generated policies, judged by this release and by the last one. A stored policy must gain no rights. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { builtInPolicies } from '../../src/access/built-in.ts'
import { readPolicy } from '../../src/access/read-policy.ts'
import { namedResources, plainResources } from '../../src/access/rule.ts'
import type { GrantedPolicy } from '../../src/access/token-policies.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { seededRandom } from '../../src/base/random.ts'
import { PolicyCompiler } from '../../src/features/acl/tokens/policy-compiler.ts'
import { authorizerIn, type Authorizer, type Resource } from '../../src/ports/access.ts'
import { isFull } from '../support/full.ts'
import { lastRelease, oldSources } from '../support/old-release.ts'

const sources = oldSources(lastRelease)
const old = {
  ...(await import(join(sources, 'src/features/acl/tokens/policy-compiler.ts'))),
  ...(await import(join(sources, 'src/access/read-policy.ts'))),
} as { PolicyCompiler: typeof PolicyCompiler; readPolicy: typeof readPolicy }

const rounds = isFull ? 10_000 : 300
const random = seededRandom(1)
const pick = <T>(items: readonly T[]): T => items[random.below(items.length)] as T
const some = <T>(max: number, make: () => T): T[] => Array.from({ length: random.below(max + 1) }, make)

type Tree = readonly (readonly [key: string, label: string | undefined, value: string | Tree])[]
const names = ['', 'a', 'ab', '*']
const records: readonly Resource[] = ['key', 'service', 'session', 'query', 'node', 'intention']
const shared: readonly Resource[] = [...plainResources, 'agent', 'event', 'identity']
const aLevel = (): string => pick(['read', 'read', 'write', 'write', 'deny'])

function aRule(): Tree[number] {
  if (random.below(8) === 0) return [pick(plainResources), undefined, aLevel()]
  const resource = pick([...namedResources, 'key', 'key', 'service'])
  const level = resource === 'key' ? pick([aLevel(), aLevel(), 'list']) : aLevel()
  const intentions: Tree = resource === 'service' ? some(1, () => ['intentions', undefined, aLevel()]) : []
  return [resource + pick(['', '_prefix']), pick(names), [['policy', undefined, level], ...intentions]]
}

const mistakes: Tree = [
  ['key', 'a', [['policy', undefined, 'raed']]],
  ['key_prefx', '', [['policy', undefined, 'write']]],
  ['node', 'a', []],
  ['service', undefined, 'read'],
  ['policy', undefined, 'write'],
  ['namespace', undefined, 'x'],
]

function aBlock(): Tree[number] {
  const key = pick(['namespace', 'Namespace', 'namespace_prefix', 'partition'])
  const body = some(3, () => pick([aRule, aRule, aRule, aBlock, () => pick(mistakes)])())
  return [key, pick(['', 'd', 'default', 'x', '*', undefined]), random.below(20) === 0 ? aLevel() : body]
}

function hcl(tree: Tree): string {
  const lines = tree.map(([key, label, value]) =>
    typeof value === 'string'
      ? `${key} = "${value}"`
      : `${key} ${JSON.stringify(label) ?? ''} {\n${hcl(value)}\n}`,
  )
  return lines.join('\n')
}

function json(tree: Tree): string {
  const members = tree.map(([key, label, value]) => {
    const body = typeof value === 'string' ? `"${value}"` : json(value)
    return `"${key}": ${label === undefined ? body : `[{"${label}": ${body}}]`}`
  })
  return `{${members.join(',')}}`
}

const written = (tree: Tree): GrantedPolicy => ({
  name: 'p',
  rules: pick([hcl, json])(tree),
  record: undefined,
})
const aPolicy = (): GrantedPolicy => written(some(5, () => pick([aRule, aBlock])()))

function allowed(authorizer: Authorizer, resources: readonly Resource[]): string {
  let found = ''
  for (const resource of resources)
    for (const access of ['read', 'list', 'write'] as const)
      for (const name of [...names, 'abc', 'z']) {
        if (authorizer.allows(resource, access, name)) found += `${resource}:${access}:${name} `
        if (authorizer.allowsAllBelow(resource, access, name)) found += `${resource}:${access}:${name}… `
      }
  return found
}

const compilers = (['allow', 'deny'] as const).map((policy) => ({
  policy,
  now: new PolicyCompiler(policy, silentLogger),
  before: new old.PolicyCompiler(policy, silentLogger),
}))

test.for(compilers)(
  'a block gives there what its rules give without it, and nothing elsewhere: $policy',
  ({ policy, now, before }) => {
    const nothing = allowed(before.compile([]), records)
    for (let round = 0; round < rounds; round++) {
      const trees = some(3, () => some(6, aRule))
      const plain = written(some(policy === 'deny' ? 3 : 0, aRule))
      const policies = [plain, ...trees.map((tree) => written([['namespace', 'x', tree]]))]
      const ours = now.compile(policies)
      const found = ['x', 'default', 'xy', 'y'].map((name) => allowed(authorizerIn(ours, name), records))
      const expected = [trees.map(written), [plain]].map((same) => allowed(before.compile(same), records))
      expect(found, JSON.stringify(policies)).toEqual([...expected, nothing, nothing])
    }
  },
)

test('every policy that the last release accepts can still be saved', () => {
  const isSaved = (read: typeof readPolicy, text: string): boolean => {
    try {
      read(text, 'request')
      return true
    } catch {
      return false
    }
  }
  const accepted = Array.from({ length: 4 * rounds }, aPolicy).filter(({ rules }) =>
    isSaved(old.readPolicy, rules),
  )
  expect(accepted.length).toBeGreaterThan(rounds)
  expect(accepted.filter(({ rules }) => !isSaved(readPolicy, rules))).toEqual([])
})

/** All match the namespace `xy`, the closest first. */
const labels = [
  ['namespace', 'xy'],
  ['namespace_prefix', 'xy'],
  ['namespace_prefix', 'x'],
  ['namespace_prefix', ''],
] as const
const overlappingPolicies = (): GrantedPolicy[][] =>
  labels.map(([key, label]) => some(2, () => written([[key, label, some(4, aRule)]])))

test.for(compilers)(
  'a token has the rights of the last release, unless its plain rules restrict the default policy allow: $policy',
  ({ policy, now, before }) => {
    const outcomes = new Set<string>()
    for (let round = 0; round < rounds; round++) {
      const builtIn = round % 4 === 0 ? [{ ...pick(builtInPolicies), record: undefined }] : []
      const overlapping = round % 3 === 0 ? [] : overlappingPolicies().flat()
      const policies = [...overlapping, aPolicy(), ...some(2, aPolicy), ...builtIn]
      const [ours, theirs] = [now.compile(policies), before.compile(policies)]
      for (const namespace of ['default', 'x', 'xy', 'y']) {
        const rightsOf = (token: Authorizer): string => {
          const there = authorizerIn(token, namespace)
          return allowed(there, [...records, ...shared]) + (there.allowsAnyRecord?.() ? 'any' : '')
        }
        const expected = rightsOf(theirs)
        const [now, then] = [rightsOf(ours), expected].map((rights) => new Set(rights.split(' '))) as [
          Set<string>,
          Set<string>,
        ]
        const inDefault = new Set(allowed(ours, records).split(' '))
        const isRestricted = (right: string): boolean =>
          policy === 'allow' && namespace !== 'default' && !inDefault.has(right)
        const lost = [...then.difference(now)].filter((right) => !isRestricted(right))
        expect(
          [...now.difference(then), ...lost].filter(Boolean),
          `${namespace} ${JSON.stringify(policies)}`,
        ).toEqual([])
        outcomes.add(expected)
      }
    }
    expect(outcomes.size).toBeGreaterThan(rounds / 3)
  },
)
