/** What saving and explaining say about namespace blocks that do not do what they seem to. */
import { expect, test } from 'vitest'
import { warningsHeader, warningsIn } from '../../../src/domain/warnings-header.ts'
import { aclWorld, type AclWorld } from '../../support/acl-world.ts'

const keys = (level: string, prefix = ''): string => `key_prefix "${prefix}" { policy = "${level}" }\n`
const services = 'service_prefix "" { policy = "read" }\n'
const exact = (rules: string, name = 'prod'): string => `namespace "${name}" {\n${rules}\n}\n`
const prefixed = (rules: string, name = ''): string => `namespace_prefix "${name}" {\n${rules}\n}\n`
const links = (...names: string[]) => names.map((Name) => ({ Name }))

async function save(world: AclWorld, path: string, body: object) {
  const { status, headers, json } = await world.ask(`PUT /v1/acl/${path}`, body)
  expect(status).toBe(200)
  return { ...(json as { ID: string; AccessorID: string }), warnings: warningsIn(headers[warningsHeader]) }
}

test.for([
  [exact('Key "a" { policy = "read" }') + prefixed(services, 'de'), []],
  [exact(keys('deny')), []],
  [exact(services, 'default'), ['move its rules out of the block']],
  [exact(services, '*'), ['there are no wildcards']],
  [exact(services, 'Dev'), ['use lower-case letters']],
  [exact(''), ['an empty block grants nothing']],
  [exact(`${services}policy = "write" acl = "write"`), ['"policy" grants nothing', '"acl" grants nothing']],
  [exact('agent "a" { policy = "read" } agent "b" { policy = "read" }'), ['"agent" grants nothing']],
  [exact('kye "a" { policy = "read" }'), ['namespace "prod": there are no rules called "kye"']],
  [prefixed(services) + exact(keys('raed')), ['this block denies everything']],
  [prefixed(services) + exact(keys('read')), ['displaces']],
] as const)('a policy is saved with a warning for each mistake: %j', async ([Rules, parts]) => {
  const { warnings } = await save(aclWorld(), 'policy', { Name: 'a', Rules })
  expect(warnings).toEqual(parts.map((part) => expect.stringContaining(part)))
})

test.for<readonly [string, wide: string, close: string, warnsWith: string, builtIn?: string]>([
  ['another resource', services, exact(keys('read')), 'deny'],
  ['a longer prefix', services, prefixed(keys('read'), 'team-'), 'deny'],
  ['only a deny', keys('read'), exact(keys('deny', 's/')), 'deny'],
  ['a lower level', keys('write'), exact(keys('read')), 'allow deny'],
  ['a lifted restriction', keys('read', 'a'), exact(services), 'allow deny', 'global-management'],
  ['a right that a built-in policy has too', services, exact(keys('read')), '', 'global-management'],
  ['repeated rules', services, exact(services + keys('read')), ''],
  ['a higher level', keys('read'), exact(keys('write')), ''],
  ['a deny of the same keys', keys('read'), exact(keys('deny')), ''],
  ['the same label', services, prefixed(keys('read')), ''],
  ['blocks that apply nowhere', services, exact('', 'default') + exact('', 'Dev'), ''],
])(
  'a token is warned only if displacing changes a right: %s',
  async ([, wide, close, warnsWith, builtIn]) => {
    for (const defaultPolicy of ['allow', 'deny'] as const) {
      const world = aclWorld({ defaultPolicy })
      await save(world, 'policy', { Name: 'wide', Rules: prefixed(wide) })
      await save(world, 'policy', { Name: 'close', Rules: close })
      const { warnings } = await save(world, 'token', { Policies: links('wide', 'close', builtIn ?? 'wide') })
      expect(warnings, defaultPolicy).toHaveLength(warnsWith.includes(defaultPolicy) ? 1 : 0)
    }
  },
)

test('each way to bring two blocks together warns once, and an explanation names both', async () => {
  const text =
    'namespace "prod" of the policy keys displaces namespace_prefix "" of the policy dns, so rules such as service_prefix "" { policy = "read" } do not apply there; to keep them, repeat them in namespace "prod"'
  const world = aclWorld()
  const warningsOf = async (path: string, body: object) => (await save(world, path, body)).warnings
  const [dnsBody, otherBody] = [
    { Name: 'dns', Rules: prefixed(services) },
    { Name: 'other', Rules: exact(services, 'dev') },
  ]
  const [dns, other] = [await save(world, 'policy', dnsBody), await save(world, 'policy', otherBody)]
  const policy = await save(world, 'policy', { Name: 'keys' })
  const roleBody = { Name: 'reader', Policies: links('keys') }
  const role = await save(world, 'role', roleBody)
  const { AccessorID, warnings } = await save(world, 'token', {
    Policies: links('dns', 'other'),
    Roles: links('reader'),
  })
  expect(warnings).toEqual([])
  const ofToken = [`for the token ${AccessorID}, ${text}`]
  expect(await warningsOf(`policy/${policy.ID}`, { Name: 'keys', Rules: exact(keys('read')) })).toEqual(
    ofToken,
  )
  expect(await warningsOf(`role/${role.ID}`, roleBody)).toEqual(ofToken)
  expect(await warningsOf(`token/${AccessorID}/clone`, {})).toEqual([text])
  expect(await warningsOf('role', { Name: 'both', Policies: links('dns', 'keys') })).toEqual([text])
  expect(await warningsOf(`policy/${dns.ID}`, dnsBody)).toEqual([`for the role both, ${text}`])
  expect(await warningsOf(`policy/${other.ID}`, otherBody)).toEqual([])
  const question = { AccessorID, Resource: 'service', Segment: 'web', Namespace: 'prod' }
  const explained = async (Access: string) =>
    (await world.ask('POST /v1/internal/acl/explain', { ...question, Access })).json
  expect(await explained('read')).toEqual({ Allow: false, Displaced: text })
  expect(await explained('write')).toEqual({ Allow: false })
})

test.for([
  ['key "shop/*" { policy = "read" }', ['use key_prefix "shop/"']],
  [keys('read', '/shop/'), ['do not begin with a slash']],
  [exact(keys('read', '*')), ['use key_prefix ""']],
  [keys('read', 'shop/'), []],
] as const)('saving the key rule %s warns of %j', async ([Rules, hints]) => {
  const { warnings } = await save(aclWorld(), 'policy', { Name: 'p', Rules })
  expect(warnings).toEqual(hints.map((hint) => expect.stringContaining(hint)))
})
