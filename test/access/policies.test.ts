import { createHash } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { Authorizers, type DefaultPolicy } from '../../src/access/authorizers.ts'
import { builtInPolicies } from '../../src/access/built-in.ts'
import { explain } from '../../src/access/explain.ts'
import { readPolicy } from '../../src/access/read-policy.ts'
import { fillIn, policyTemplates, invalidVariables } from '../../src/access/templates.ts'
import type { Access, Authorizer, Resource } from '../../src/ports/access.ts'

const hash = (text: string): string => createHash('sha256').update(text).digest('base64')
const pools = {
  allow: new Authorizers({ defaultPolicy: 'allow', hash }),
  deny: new Authorizers({ defaultPolicy: 'deny', hash }),
}
const compile = (texts: readonly string[], defaultPolicy: DefaultPolicy = 'deny'): Authorizer =>
  pools[defaultPolicy].of(texts.map((text) => readPolicy(text, 'request')))

/** `key:read:a/b`; with `*` at the end of the access it is asked for everything below. */
function allows(authorizer: Authorizer, question: string): boolean {
  const [resource, access = '', ...name] = question.split(':') as [Resource, ...string[]]
  const isBelow = access.endsWith('*')
  const level = access.replace('*', '') as Access
  return authorizer[isBelow ? 'allowsAllBelow' : 'allows'](resource, level, name.join(':'))
}

type Case = readonly [policies: readonly string[], allowed: readonly string[], denied: readonly string[]]

describe('policies allow and deny as in Consul:', () => {
  test.each<[what: string, ...Case]>([
    [
      'a rule for one name beats every prefix',
      ['key_prefix "a" { policy = "write" } key "ab" { policy = "deny" }'],
      ['key:write:a', 'key:write:abc'],
      ['key:read:ab', 'key:read:b'],
    ],
    [
      'the longest prefix wins, however weak',
      [
        'key_prefix "" { policy = "write" } key_prefix "a/" { policy = "read" } key_prefix "a/b/c" { policy = "deny" }',
      ],
      ['key:write:a', 'key:read:a/b/', 'key:write:b'],
      ['key:write:a/x', 'key:read:a/b/cd'],
    ],
    [
      'prefixes that end where another begins do not hide it',
      [
        'key_prefix "a" { policy = "read" } key_prefix "ab" { policy = "deny" } key_prefix "abc" { policy = "write" }',
      ],
      ['key:read:ac', 'key:write:abcd', 'key:read:a'],
      ['key:read:abd', 'key:read:ab', 'key:read:b'],
    ],
    [
      'of several policies deny beats write, write beats list, list beats read',
      [
        'key "a" { policy = "write" } key "b" { policy = "list" } key "c" { policy = "read" } acl = "read"',
        'key "a" { policy = "deny" } key "b" { policy = "read" } key "c" { policy = "write" } acl = "write"',
      ],
      ['key:list:b', 'key:write:c', 'acl:write:'],
      ['key:read:a', 'key:write:b'],
    ],
    [
      'list lies between read and write',
      [
        'key_prefix "a" { policy = "read" } key_prefix "b" { policy = "list" } key_prefix "c" { policy = "write" }',
      ],
      ['key:read:a', 'key:list:b', 'key:read:b', 'key:list:c'],
      ['key:list:a', 'key:write:b'],
    ],
    [
      'a recursive delete needs write for everything below',
      [
        'key_prefix "a/" { policy = "write" } key_prefix "b/" { policy = "write" } key "b/x" { policy = "read" }',
      ],
      ['key:write*:a/', 'key:write*:a/b', 'key:write*:b/y'],
      ['key:write*:', 'key:write*:b/', 'key:write*:a', 'key:write*:c'],
    ],
    [
      'reading all services needs a prefix rule and no denial',
      [
        'service_prefix "" { policy = "read" } node_prefix "" { policy = "read" } node "x" { policy = "deny" }',
      ],
      ['service:read*:', 'node:read:y'],
      ['service:write*:', 'node:read*:', 'session:read*:'],
    ],
    [
      'whoever may use a service may read intentions for it',
      [
        'service "a" { policy = "write" } service "b" { policy = "read" intentions = "write" } service "c" { policy = "deny" }',
      ],
      ['intention:read:a', 'intention:write:b', 'intention:read:*'],
      ['intention:write:a', 'intention:read:c', 'intention:write:*'],
    ],
    [
      'explicit intentions beat those that follow from another policy',
      ['service "a" { policy = "deny" }', 'service "a" { policy = "read" intentions = "write" }'],
      ['intention:write:a'],
      ['service:read:a'],
    ],
    [
      'all intentions need write without exception',
      ['service_prefix "" { policy = "read" intentions = "write" }'],
      ['intention:write:*', 'intention:write:x'],
      ['service:write:x'],
    ],
    [
      'operator rules stand for mesh and peering until these have their own',
      ['operator = "write" mesh = "read"'],
      ['operator:write:', 'peering:write:', 'mesh:read:'],
      ['mesh:write:', 'keyring:read:'],
    ],
    [
      'the name does not matter for resources without names',
      ['operator = "read" keyring = "write"'],
      ['operator:read:x', 'keyring:write:x'],
      ['operator:write:x'],
    ],
    [
      'each kind of name has rules of its own',
      [
        ['agent', 'event', 'identity', 'node', 'query', 'service', 'session']
          .map(
            (resource) => `${resource} "a" { policy = "write" } ${resource}_prefix "b" { policy = "read" }`,
          )
          .join('\n'),
      ],
      ['agent', 'event', 'identity', 'node', 'query', 'service', 'session'].flatMap((resource) => [
        `${resource}:write:a`,
        `${resource}:read:bc`,
      ]),
      ['agent', 'event', 'identity', 'node', 'query', 'service', 'session'].flatMap((resource) => [
        `${resource}:read:ab`,
        `${resource}:write:b`,
      ]),
    ],
    [
      'JSON says the same as HCL',
      [
        '{"key": {"a": {"policy": "read"}, "b": {"Policy": "WRITE"}}, "key_prefix": [{"c": {"policy": "list"}}, {"": {"policy": "deny"}}], "acl": "read"}',
      ],
      ['key:read:a', 'key:write:b', 'key:list:cc', 'acl:read:'],
      ['key:write:a', 'key:read:x', 'acl:write:'],
    ],
    [
      'every block of a repeated name in JSON counts',
      [
        '{"key_prefix": {"vault/": {"policy": "deny"}}, "key_prefix": {"": {"policy": "read"}}}',
        '{"node": {"a": {"policy": "deny"}, "a": {"policy": "read"}, "b": {"policy": "write"}, "b": {"policy": "read"}}}',
        '{"service": [{"a": {"policy": "deny"}}], "SERVICE": {"a": {"policy": "read"}}, "service": {"b": {"policy": "read"}}}',
      ],
      ['key:read:a', 'node:write:b', 'service:read:b'],
      ['key:read:vault/key', 'node:read:a', 'service:read:a'],
    ],
    [
      'the last value of a repeated argument counts, in any case of letters',
      [
        '{"key": {"a": {"policy": "write", "policy": "read"}}, "acl": "read", "acl": "deny"}',
        'operator = "write" Operator = "read"',
      ],
      ['key:read:a', 'operator:read:'],
      ['key:write:a', 'acl:read:', 'operator:write:'],
    ],
    [
      'JSON may have trailing commas, and null for a rule without a name',
      [
        String.raw`{"key": [{"a,}": [{"policy": "read",},], "\",]\\": {"policy": "read"}},], "operator": null, }`,
      ],
      ['key:read:a,}', 'key:read:",]\\'],
      ['key:read:a }', 'operator:read:'],
    ],
    [
      'blocks for Consul Enterprise are accepted and grant nothing',
      [
        'key "a" { policy = "read" } namespace "default" { acl = "write" } namespace_prefix "" { key "b" { policy = "read" } }',
      ],
      ['key:read:a'],
      ['acl:read:', 'key:read:b'],
    ],
    [
      'an empty policy says nothing',
      ['', '\n# nothing\n', 'acl = ""', '{}'],
      [],
      ['key:read:a', 'acl:read:'],
    ],
  ])('%s', (_, policies, allowed, denied) => {
    const authorizer = compile(policies)
    expect(allowed.filter((question) => !allows(authorizer, question))).toEqual([])
    expect(denied.filter((question) => allows(authorizer, question))).toEqual([])
  })

  test('the default policy holds where no rule does, and never for acl', () => {
    const authorizer = compile(['key_prefix "a" { policy = "read" } key "c/d" { policy = "read" }'], 'allow')
    const allowed = [
      'key:write:b',
      'key:write*:b',
      'service:read*:',
      'operator:write:',
      'mesh:write:',
      'intention:write:*',
    ]
    expect(allowed.filter((question) => !allows(authorizer, question))).toEqual([])
    const denied = ['key:write:a', 'key:write*:', 'key:write*:c', 'acl:read:', 'acl:write:']
    expect(denied.filter((question) => allows(authorizer, question))).toEqual([])
  })

  test('the built-in policies allow to write and to read everything', () => {
    const [management, readOnly] = builtInPolicies.map(({ rules }) => compile([rules])) as [
      Authorizer,
      Authorizer,
    ]
    const resources: readonly Resource[] = [
      ...(['acl', 'agent', 'event', 'intention', 'key', 'keyring', 'mesh', 'node', 'operator'] as const),
      ...(['peering', 'query', 'service', 'session'] as const),
    ]
    for (const resource of resources) {
      expect(management.allows(resource, 'write', 'x')).toBe(true)
      expect(management.allowsAllBelow(resource, 'write', '')).toBe(true)
      expect(readOnly.allowsAllBelow(resource, 'read', '')).toBe(true)
      expect(readOnly.allows(resource, 'write', 'x')).toBe(false)
    }
  })
})

describe('an invalid policy is rejected:', () => {
  test.each([
    ['keys "a" { policy = "read" }', 'there are no rules called "keys"; did you mean "key"?'],
    [
      'key_prefx "a" { policy = "read" }',
      'there are no rules called "key_prefx"; did you mean "key_prefix"?',
    ],
    ['{"sevice": {"a": {"policy": "read"}}}', 'there are no rules called "sevice"; did you mean "service"?'],
    [
      'partition "default" { key "a" { policy = "deny" } }',
      '"partition" rules exist in Consul Enterprise only, so the "deny" in them would have no effect; move it out of the block',
    ],
    [
      '{"key": {"a": {"policy": "deny", "policy": "read"}}}',
      'key "a" sets "policy" again after "deny", which would have no effect; keep only one',
    ],
    [
      'operator = "deny" Operator = "read"',
      'the policy sets "operator" again after "deny", which would have no effect; keep only one',
    ],
    [
      '{"key": {"a": {"policy": "deny"}}, "key": null}',
      'a rule must be written like this: key "…" { policy = "read" }',
    ],
    ['{"acl": "read",, "key": {}}', 'At 1:16: property name expected in JSON'],
    ['{,}', 'At 1:2: value expected in JSON'],
    ['key "a" { polcy = "read" }', 'key "a" has an unknown argument "polcy"; did you mean "policy"?'],
    ['key "a" { policy = "read" intentions = "read" }', 'key "a" has an unknown argument "intentions"'],
    ['key "a" { }', 'key "a" has no policy; use deny, read, list or write'],
    ['service "a" { policy = "list" }', 'service "a" has the invalid policy "list"; use deny, read or write'],
    [
      'service "a" { policy = "read" intentions = "x" }',
      'service "a": intentions has the invalid policy "x"; use deny, read or write',
    ],
    ['operator = "all"', 'operator has the invalid policy "all"; use deny, read or write'],
    ['operator { policy = "read" }', 'operator has the invalid policy {…}; use deny, read or write'],
    ['key = "read"', 'a rule must be written like this: key "…" { policy = "read" }'],
    ['{"key": {"a": "read"}}', 'a rule must be written like this: key "a" { policy = "read" }'],
    ['acl = "read"\nacl = "write"', 'At 2:1: the argument "acl" was set before; each can only be set once'],
    ['key "a" { policy = "read"', 'At 1:26: expected a name, got the end of the text'],
    ['{"key"', 'At 1:7: colon expected in JSON'],
  ])('%s', (text, reason) => {
    expect(() => readPolicy(text, 'request')).toThrow(new SyntaxError(reason))
  })

  test('but a stored policy that overrides a deny has the effect that it had in Consul', () => {
    const text =
      '{"key": {"a": {"policy": "deny", "policy": "read"}}, "namespace": {"default": {"acl": "deny"}}}'
    expect(readPolicy(text, 'state').rules).toEqual([
      { resource: 'key', name: 'a', isPrefix: false, level: 'read' },
    ])
  })

  test('fields that Consul ignores are ignored in a stored policy', () => {
    const text = 'keys "a" {} acl = "read" acl = "write" key "a" { policy = "read" sentinel { code = "x" } }'
    const rules = readPolicy(text, 'state').rules
    expect(rules).toEqual([
      { resource: 'acl', name: '', isPrefix: false, level: 'write' },
      { resource: 'key', name: 'a', isPrefix: false, level: 'read' },
    ])
    expect(() => readPolicy('acl = "all"', 'state')).toThrow(SyntaxError)
  })
})

describe('templated policies', () => {
  const rightsOf = (template: string, name = ''): Authorizer => {
    const found = policyTemplates.find((each) => each.name === template)
    return compile([fillIn(found as (typeof policyTemplates)[number], name)])
  }

  test.each<[template: string, allowed: readonly string[], denied: readonly string[]]>([
    [
      'builtin/service',
      ['service:write:web', 'service:write:web-sidecar-proxy', 'service:read*:', 'node:read*:'],
      ['service:write:db', 'node:write:web', 'key:read:a'],
    ],
    [
      'builtin/node',
      ['node:write:web', 'service:read*:'],
      ['node:read:db', 'service:write:web', 'agent:read:web'],
    ],
    ['builtin/dns', ['node:read*:', 'service:read*:', 'query:read*:'], ['service:write:web', 'key:read:a']],
    [
      'builtin/nomad-server',
      ['acl:write:', 'agent:read*:', 'node:read*:', 'service:write*:'],
      ['key:read:a'],
    ],
    [
      'builtin/nomad-client',
      ['agent:read*:', 'node:read*:', 'service:write*:', 'key:read*:'],
      ['acl:read:', 'key:write:a'],
    ],
    [
      'builtin/api-gateway',
      ['mesh:read:', 'node:read*:', 'service:read*:', 'service:write:web'],
      ['mesh:write:', 'service:write:db'],
    ],
  ])('%s', (template, allowed, denied) => {
    const authorizer = rightsOf(template, 'web')
    expect(allowed.filter((question) => !allows(authorizer, question))).toEqual([])
    expect(denied.filter((question) => allows(authorizer, question))).toEqual([])
  })

  test('take the names that identities may have', () => {
    const reasons = policyTemplates.map((template) => [template.name, invalidVariables(template, 'Web')])
    expect(Object.fromEntries(reasons)).toMatchObject({
      'builtin/service': expect.stringContaining('"Web" has an invalid name'),
      'builtin/node': expect.stringContaining('"Web" has an invalid name'),
      'builtin/api-gateway': undefined,
      'builtin/dns': undefined,
    })
    expect(policyTemplates.filter((template) => invalidVariables(template, '') !== undefined)).toHaveLength(3)
    expect(policyTemplates.filter((template) => invalidVariables(template, 'a-b_1') !== undefined)).toEqual(
      [],
    )
  })
})

test('equal rules share one authorizer, in whatever order and form they are written', () => {
  const one = compile(['key "a" { policy = "read" } acl = "read"', 'key "a" { policy = "write" }'])
  const same = compile(['{"acl": "read"}', 'key "a" { policy = "write" }'])
  expect(same).toBe(one)
  expect(compile(['acl = "read"']).id).not.toBe(one.id)
  expect(compile(['acl = "read" key "a" { policy = "write" }'], 'allow').id).not.toBe(one.id)
})

test('an explanation names the rule that decides and its policy', () => {
  const policies = [
    { name: 'shop', ...readPolicy('key_prefix "shop/" { policy = "write" } operator = "read"', 'state') },
    {
      name: 'freeze',
      ...readPolicy('key_prefix "shop/" { policy = "deny" } service "a" { policy = "read" }', 'state'),
    },
  ]
  const ask = (resource: Resource, access: Access, name: string): unknown =>
    explain({ resource, access, name }, policies, 'allow')
  expect(ask('key', 'read', 'shop/a')).toEqual({
    allowed: false,
    decidedBy: { policy: 'freeze', rule: 'key_prefix "shop/" { policy = "deny" }' },
  })
  expect(ask('mesh', 'read', '')).toEqual({
    allowed: true,
    decidedBy: { policy: 'shop', rule: 'operator = "read"' },
  })
  expect(ask('intention', 'write', 'a')).toEqual({
    allowed: false,
    decidedBy: { policy: 'freeze', rule: 'service "a" (implies intentions = "read")' },
  })
  expect(ask('key', 'write', 'else')).toEqual({ allowed: true, decidedBy: undefined })
})

test.each([
  ['{"acl":"deny","acl":"DENY"}', { resource: 'acl', level: 'deny' }],
  ['identity "a" { policy = "read" intentions = "write" }', { resource: 'identity', level: 'read' }],
])('%s is one valid rule', (text, rule) => {
  expect(readPolicy(text, 'request').rules).toMatchObject([rule])
})

test.each([
  ['{"key":[{"a":{"policy":"read"}},"deny"]}', 'a rule must be written like this'],
  ['{"acl":["read"]}', 'the invalid policy […]'],
  ['{"partition":[{"a":[{"acl":"deny"}]}]}', 'the "deny" in them would have no effect'],
])('a list hides no mistake: %s', (text, message) => {
  expect(() => readPolicy(text, 'request')).toThrow(message)
})

test.each([
  ['# note\racl = "read"\r', 0, true],
  ['acl = "read" // note\r\r  mesh = "deny"', 1, true],
  ['# one\r# two\racl = "read"\nmesh = "read"', 1, true],
  ['acl = "read"\rmesh = "read"\r', 2, false],
  ['acl = "read"\r# one\r\r // two\r', 1, false],
  ['# note\r\nacl = "read"\r\n', 1, false],
  ['# note\r\r\nacl = "read"', 1, false],
  ['/* # one\rtwo */\racl = "read"', 1, false],
  ['key "a#b" {\rpolicy = "read"\r}', 1, false],
])('%j has %i rules when stored; a write of it is rejected: %s', (text, count, isRejected) => {
  expect(readPolicy(text, 'state').rules).toHaveLength(count)
  expect(readPolicy(text, 'update').rules).toHaveLength(count)
  const write = () => readPolicy(text, 'request')
  if (isRejected) expect(write).toThrow(/^At 1:\d+: .* use LF or CRLF/)
  else expect(write().rules).toHaveLength(count)
})
