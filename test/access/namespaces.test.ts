/** What a token may do in each namespace. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import type { DefaultPolicy } from '../../src/access/authorizers.ts'
import { builtInPolicies, type BuiltInPolicy } from '../../src/access/built-in.ts'
import { readPolicy } from '../../src/access/read-policy.ts'
import { fillIn, policyTemplates } from '../../src/access/templates.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { PolicyCompiler } from '../../src/features/acl/tokens/policy-compiler.ts'
import {
  authorizerIn,
  hasRightIn,
  type Access,
  type Authorizer,
  type Resource,
} from '../../src/ports/access.ts'

type Given = string | BuiltInPolicy
const [management, readOnly] = builtInPolicies as [BuiltInPolicy, BuiltInPolicy]
// All rows share these, so that rights which are wrongly taken for equal show up.
const compilers = {
  allow: new PolicyCompiler('allow', silentLogger),
  deny: new PolicyCompiler('deny', silentLogger),
}

function compile(policies: readonly Given[], defaultPolicy: DefaultPolicy = 'deny'): Authorizer {
  const named = policies.map((rules) =>
    typeof rules === 'string' ? { name: 'global-management', rules } : rules,
  )
  return compilers[defaultPolicy].compile(named.map((policy) => ({ ...policy, record: undefined })))
}

const keys = (level: string, prefix = ''): string => `key_prefix "${prefix}" { policy = "${level}" }\n`
const exact = (name: string, rules: string): string => `namespace "${name}" {\n${rules}\n}\n`
const prefixed = (name: string, rules: string): string => `namespace_prefix "${name}" {\n${rules}\n}\n`
const records = ['key', 'service', 'session', 'query', 'node', 'intention']
const shared = ['acl', 'operator', 'keyring', 'mesh', 'peering', 'agent', 'event']
const each = (namespace: string, resources: readonly string[], access = 'read'): string =>
  resources.map((resource) => `${namespace}:${resource}:${access}:a`).join(' ')

/** Permissions are written `namespace:resource:access:name`. */
const table: readonly (readonly [
  rule: string,
  policies: readonly Given[],
  allowed: string,
  denied: string,
  defaultPolicy?: DefaultPolicy,
])[] = [
  [
    'a block grants rights in its namespace alone',
    [exact('dev', management.rules)],
    each('dev', records, 'write'),
    ['default', 'prod', 'dev2', 'de'].map((name) => each(name, records)).join(' '),
  ],
  [
    'a prefix covers the names that start with it',
    [prefixed('team-', keys('read'))],
    'team-a:key:read:a',
    'team:key:read:a my-team-a:key:read:a team-a:key:write:a',
  ],
  [
    'the exact name beats every prefix, also in another policy',
    [prefixed('dev', keys('write') + 'node "a" { policy = "read" }'), exact('dev', keys('read'))],
    'dev:key:read:a dev2:key:write:a',
    'dev:key:write:a dev:node:read:a',
  ],
  [
    'the longest prefix beats shorter ones',
    [prefixed('team-', keys('read')), prefixed('', keys('write'))],
    'team-a:key:read:a dev:key:write:a',
    'team-a:key:write:a',
  ],
  [
    'an empty block decides too',
    [prefixed('', keys('write')), exact('prod', '')],
    'dev:key:write:a',
    'prod:key:read:a',
  ],
  [
    'blocks with the same name are merged',
    [exact('dev', keys('read')) + exact('dev', keys('write', 'a')), exact('dev', keys('write', 'b'))],
    'dev:key:write:a dev:key:write:b dev:key:read:c',
    'dev:key:write:c',
  ],
  [
    'a deny counts in every block that matches',
    [
      prefixed('p', keys('deny', 's/')),
      exact('prod', keys('write') + keys('write', 's/')),
      exact('dev', keys('write')),
    ],
    'prod:key:write:a dev:key:write:s/a',
    'prod:key:read:s/a',
  ],
  [
    'a more specific rule beats such a deny, as among plain rules',
    [prefixed('p', keys('deny')), exact('prod', keys('read', 'a'))],
    'prod:key:read:a',
    'prod:key:read:b',
  ],
  [
    'plain rules for records cover only default, whatever their policy is called',
    [management.rules],
    each('default', records, 'write'),
    each('dev', records),
  ],
  [
    'so do identities and templates',
    policyTemplates.map((template) => fillIn(template, 'a')),
    'default:service:write:a default:node:write:a',
    each('dev', records),
  ],
  [
    'so does a plain deny',
    [keys('deny'), exact('dev', keys('read'))],
    'dev:key:read:a',
    'default:key:read:a',
  ],
  [
    'blocks grant nothing in default',
    [exact('default', keys('write')), prefixed('', keys('write'))],
    'dev:key:write:a',
    'default:key:read:a',
  ],
  [
    'stored blocks deny nothing in default',
    [keys('write') + exact('default', keys('deny')) + prefixed('', keys('deny')), exact('dev', keys('read'))],
    'default:key:write:a',
    'dev:key:read:a',
  ],
  ['shared rights are equal everywhere', [readOnly.rules], each('dev', shared), each('dev', shared, 'write')],
  [
    'blocks grant no shared rights',
    [exact('dev', `policy = "write"\n${management.rules}`)],
    'dev:key:write:a',
    `${each('dev', shared)} ${each('default', shared)}`,
  ],
  [
    'stored blocks deny no shared rights',
    ['operator = "read"', exact('dev', `operator = "deny"\n${keys('read')}`)],
    'dev:operator:read: dev:key:read:a',
    'dev:operator:write:',
  ],
  [
    'partitions and nested blocks are ignored',
    [
      `partition "default" { ${exact('dev', keys('read'))} } partition "dev" { ${keys('read')} }`,
      exact('prod', keys('read', 'b') + exact('dev', keys('read'))),
    ],
    'prod:key:read:b',
    'dev:key:read:a prod:key:read:a default:key:read:a',
  ],
  [
    'an unreadable block denies the records of its namespaces',
    [management, prefixed('de', keys('dney')), exact('dev', keys('write', 'a'))],
    'default:key:write:a prod:key:write:a dev:acl:write:',
    each('dev', records),
    'allow',
  ],
  [
    'so does one that is no block',
    ['{"namespace": {"dev": "read"}}'],
    'default:key:write:a prod:key:write:a',
    'dev:key:read:a',
    'allow',
  ],
  [
    'a block without a name may mean any namespace',
    ['namespace = "dev"'],
    'default:key:write:a',
    'dev:key:read:a prod:key:read:a',
    'allow',
  ],
  ['null is no block', ['{"namespace": null}'], 'dev:key:write:a', 'dev:acl:read:', 'allow'],
  [
    'an unreadable policy denies everything',
    [management, keys('dney')],
    '',
    'dev:key:read:a dev:operator:read: default:key:read:a',
    'allow',
  ],
  [
    'global-management covers every namespace, also beside a block',
    [management, exact('dev', keys('read'))],
    `${each('dev', records, 'write')} ${each('prod', records, 'write')}`,
    '',
  ],
  [
    'global-read-only reads every namespace',
    [readOnly, keys('write')],
    each('dev', records),
    each('dev', records, 'write'),
  ],
  [
    'plain denies follow a global policy',
    [management, keys('deny', 's/') + keys('read', 's/a')],
    'dev:key:write:a default:key:read:s/a',
    'dev:key:read:s/a',
  ],
  [
    'a block restricts a global policy',
    [management, exact('prod', keys('deny'))],
    'dev:key:write:a default:key:write:a',
    'prod:key:read:a',
  ],
  [
    'the default policy applies in each namespace',
    [exact('prod', keys('read'))],
    'dev:key:write:a prod:node:write:a',
    'prod:key:write:a dev:acl:read:',
    'allow',
  ],
  [
    'with the default policy allow, a plain deny holds in every namespace',
    [keys('deny') + keys('write', 'w/')],
    'dev:key:write:w/a dev:node:write:a',
    'dev:key:read:a prod:key:read:a',
    'allow',
  ],
  [
    'so does a plain rule that only reads',
    [readOnly.rules],
    each('dev', records),
    each('dev', records, 'write'),
    'allow',
  ],
  [
    'blocks decide before such rules, which fill their gaps',
    [
      keys('deny') + keys('write', 's/a'),
      prefixed('', keys('read', 'r')),
      exact('dev', keys('write', 'w') + keys('deny', 's/')),
    ],
    'dev:key:write:w dev:key:read:r',
    'dev:key:read:a dev:key:read:s/a dev:key:write:r',
    'allow',
  ],
  [
    'displaced blocks decide before the default policy allow',
    [prefixed('', keys('read')), exact('prod', keys('deny', 's/') + keys('write', 'w/'))],
    'prod:key:read:a prod:key:write:w/a prod:node:write:a',
    'prod:key:write:a prod:key:read:s/a',
    'allow',
  ],
  [
    'the closest of them decides, even against a more specific rule',
    [prefixed('', keys('read') + keys('read', 'ab')), prefixed('p', keys('write', 'a')), exact('prod', '')],
    'prod:key:write:ab',
    'prod:key:write:b',
    'allow',
  ],
  [
    'they do not restrict a built-in policy',
    [management, prefixed('', keys('read', 'a')), exact('prod', keys('deny', 's/'))],
    'prod:key:write:a',
    'dev:key:write:a',
    'allow',
  ],
  [
    'JSON has the same blocks',
    [
      '{"Namespace": [{"dev": [{"key": {"a": {"policy": "read"}}}]}], "NAMESPACE_PREFIX": {"p": {"key": {"b": {"policy": "read"}}}}}',
    ],
    'dev:key:read:a prod:key:read:b',
    'dev:key:read:b dev2:key:read:a',
  ],
]

test.for(table)('%s', ([, policies, allowed, denied, defaultPolicy]) => {
  const asked = `${allowed} ${denied}`.trim().split(' ')
  const views = [policies, policies.toReversed()].map((ordered) => compile(ordered, defaultPolicy))
  for (const view of [...views, ...views.map((root) => authorizerIn(root, 'elsewhere'))]) {
    const found = asked.filter((permission) => {
      const [namespace, ...rest] = permission.split(':') as [string, Resource, Access, string]
      return authorizerIn(view, namespace).allows(...rest)
    })
    expect(found.join(' ')).toBe(allowed)
  }
})

test('tokens share cached responses only if their rights are equal in all namespaces', () => {
  const blocks = [
    exact('a', ''),
    exact('b', ''),
    prefixed('a', ''),
    exact('a', keys('read')),
    exact('a', keys('x')),
  ]
  const roots = ['', ...blocks, management, management.rules].map((policy) => compile([policy]))
  roots.push(compile([readOnly, management.rules]))
  const ids = roots.flatMap((root) => ['default', 'a', 'b'].map((name) => authorizerIn(root, name).id))
  expect(new Set(ids).size).toBe(ids.length)
  expect(compile(blocks)).toBe(compile(blocks.toReversed()))
})

test.for<readonly [readonly Given[], DefaultPolicy, string]>([
  [['operator = "write"'], 'deny', ''],
  [[keys('read', 'a')], 'deny', 'default'],
  [[exact('dev', 'session "a" { policy = "read" }'), exact('prod', keys('deny'))], 'deny', 'dev'],
  [[readOnly], 'deny', 'default dev prod'],
  [
    [exact('dev', keys('deny')), exact('prod', readOnly.rules.replaceAll('read', 'deny'))],
    'allow',
    'default dev',
  ],
  [[keys('dney')], 'allow', ''],
])(
  'a token has a right in the namespaces where it may read a record: %#',
  ([policies, defaultPolicy, names]) => {
    const authorizer = compile(policies, defaultPolicy)
    expect(['default', 'dev', 'prod'].filter((name) => hasRightIn(authorizer, name)).join(' ')).toBe(names)
  },
)

describe('saving a policy', () => {
  test.each([
    exact('dev', `policy = "write"\nacl = "write"\n${keys('deny')}`),
    exact('de', keys('deny')),
    `partition "a" { ${keys('read')} }`,
    prefixed('team-', keys('deny')) + prefixed('', keys('read')),
    exact('dev', keys('raed')),
    exact('Not a name', 'key_prefx "" { policy = "read" }'),
    'namespace = "dev"',
  ])('accepts %j', (text) => {
    expect(readPolicy(text, 'request').rules).toEqual([])
  })

  test.for([
    [keys('deny', 's/'), true],
    [keys('read', 's/'), false],
    [keys('deny', 't/'), false],
    ['key "s/" { policy = "deny" }', false],
    ['service_prefix "s/" { policy = "deny" }', false],
  ] as const)('a deny for all namespaces needs the same plain deny: %j', ([plain, isAccepted]) => {
    const save = () => readPolicy(prefixed('', keys('deny', 's/')) + plain, 'request')
    if (isAccepted) expect(save().blocks).toHaveLength(1)
    else expect(save).toThrow('also write key_prefix "s/" { policy = "deny" } outside the block')
  })

  test.each([
    [exact('default', keys('deny')), 'namespace "default": blocks never apply to the namespace "default"'],
    [prefixed('', keys('deny')), 'namespace_prefix "": blocks never apply'],
    [prefixed('de', keys('deny')), 'blocks never apply'],
    [exact('Prod', keys('deny')), 'no namespace can have this name'],
    [exact('team-', keys('deny')), 'no namespace can have this name'],
    [prefixed('*', keys('deny')), 'no namespace can have this name'],
    [exact('dev', 'acl = "deny"'), '"acl" is ignored in a block'],
    [exact('dev', 'policy = "deny"'), '"policy" is ignored in a block'],
    [
      exact('dev', 'agent "a" { policy = "deny" }'),
      '"agent" is ignored in a block, so its "deny" would have no effect; a block takes',
    ],
    [exact('dev', exact('dev', keys('deny'))), '"namespace" is ignored in a block'],
    [exact('dev', 'key_prefx "" { policy = "deny" }'), 'did you mean "key_prefix"?'],
    [
      exact('dev', keys('deny') + keys('raed', 'a')),
      'namespace "dev": key_prefix "a" has the invalid policy',
    ],
    ['{"namespace": {"dev": {"key": {"a": {"policy": "deny", "policy": "read"}}}}}', 'again after "deny"'],
    [`partition "a" { ${exact('dev', keys('deny'))} }`, 'Consul Enterprise only'],
  ])('refuses a deny that would not do what it says: %j', (text, reason) => {
    expect(() => readPolicy(text, 'request')).toThrow(reason)
    expect(() => readPolicy(text, 'update')).toThrow(reason)
    expect(readPolicy(text, 'state').rules).toEqual([])
  })
})

test("the manual's policy for an application covers each context that Spring reads, and no other application", () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/namespaces.md'), 'utf8')
  const inProd = authorizerIn(compile([/-name=web-prod -rules='([^']*)'/.exec(page)?.[1] ?? '']), 'prod')
  const contexts = ['web', 'web,prod', 'application', 'application,prod']
  const isReadable = (name: string): boolean => inProd.allowsAllBelow('key', 'read', `config/${name}/`)
  expect([...contexts, 'webshop'].filter(isReadable)).toEqual(contexts)
})
