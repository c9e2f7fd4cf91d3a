import { beforeEach, describe, expect, test } from 'vitest'
import { managementPolicyId } from '../../../src/access/built-in.ts'
import { anonymousAccessorId } from '../../../src/base/failure.ts'
import type { TokenRecord } from '../../../src/state/access.ts'
import { aclWorld, managementId, management, type AclWorld } from '../../support/acl-world.ts'

let world: AclWorld
beforeEach(() => {
  world = aclWorld()
})

const id = (reply: { readonly json: unknown }): string => {
  const { ID, AccessorID } = reply.json as { readonly ID?: string; readonly AccessorID?: string }
  return AccessorID ?? ID ?? ''
}
const newPolicy = async (Name: string, Rules = ''): Promise<string> =>
  id(await world.ask('PUT /v1/acl/policy', { Name, Rules }))

describe('policies', () => {
  test('are created, read by id and name, changed and deleted', async () => {
    const rules = 'key_prefix "shop/" { policy = "write" }'
    const created = await world.ask('PUT /v1/acl/policy', {
      name: 'shop',
      Rules: rules,
      Datacenters: ['dc1'],
    })
    expect(created).toMatchObject({
      status: 200,
      json: {
        Name: 'shop',
        Description: '',
        Rules: rules,
        Datacenters: ['dc1'],
        CreateIndex: 12,
        ModifyIndex: 12,
      },
    })
    const path = `/v1/acl/policy/${id(created)}`
    expect((await world.ask(`GET ${path}`)).json).toEqual(created.json)
    expect((await world.ask('GET /v1/acl/policy/name/SHOP')).json).toEqual(created.json)
    const changed = await world.ask(`PUT ${path}`, { Name: 'shop-2' })
    expect(changed.json).toMatchObject({ Name: 'shop-2', Rules: '', CreateIndex: 12, ModifyIndex: 13 })
    expect(changed.json).not.toHaveProperty('Datacenters')
    expect(await world.ask(`DELETE ${path}`)).toMatchObject({ status: 200, text: 'true' })
    expect(await world.ask(`GET ${path}`)).toMatchObject({
      status: 404,
      text: 'Requested policy does not exist: ACL not found',
    })
  })

  test('are listed without their rules', async () => {
    await newPolicy('shop', 'operator = "read"')
    const { json } = await world.ask('GET /v1/acl/policies')
    const rows = json as readonly { readonly Name: string }[]
    expect(rows.map(({ Name }) => Name).toSorted()).toEqual([
      'builtin/global-read-only',
      'global-management',
      'shop',
    ])
    expect(JSON.stringify(json)).not.toContain('Rules')
  })

  test.each([
    [{ Name: '' }, 500, 'Invalid Policy: no Name is set'],
    [{ Name: 'a b' }, 500, /^Invalid Policy: invalid Name\. Only alphanumeric characters/],
    [{ Name: 'builtin/x' }, 500, /^Invalid Policy: invalid Name\. Names cannot be prefixed with/],
    [
      { Name: 'Global-Management' },
      500,
      /^Invalid Policy: A Policy with Name "Global-Management" already exists$/,
    ],
    [{ Name: 'a', ID: 'x' }, 400, 'Cannot specify the ID when creating a new policy'],
    [{ Name: 'a', Rules: 'keys "a" {}' }, 500, /^Failed to parse ACL rules: .*keys.*did you mean/],
    [{ Nam: 'a' }, 400, 'Policy decoding failed: json: unknown field "Nam"'],
  ])('%j is rejected', async (body, status, text) => {
    const reply = await world.ask('PUT /v1/acl/policy', body)
    expect({ status: reply.status, text: reply.text }).toEqual({
      status,
      text: text instanceof RegExp ? expect.stringMatching(text) : text,
    })
  })

  test('that are built in keep their rules and cannot be deleted', async () => {
    const path = '/v1/acl/policy/00000000-0000-0000-0000-000000000001'
    expect(await world.ask(`PUT ${path}`, { Name: 'all', Rules: '' })).toMatchObject({
      status: 500,
      text: 'Changing the Rules for the builtin global-management policy is not permitted',
    })
    expect(await world.ask(`DELETE ${path}`)).toMatchObject({
      status: 500,
      text: 'Delete operation not permitted on the builtin global-management policy',
    })
  })
})

describe('tokens', () => {
  test('work as soon as they are created, and not any more when they are deleted', async () => {
    await newPolicy('reader', 'acl = "read"')
    const created = await world.ask('PUT /v1/acl/token', { Description: 'd', Policies: [{ Name: 'reader' }] })
    const { SecretID, AccessorID } = created.json as { SecretID: string; AccessorID: string }
    expect(created.json).toMatchObject({
      Policies: [{ Name: 'reader' }],
      Local: false,
      CreateTime: '2026-12-24T08:00:00Z',
    })
    expect(await world.ask('GET /v1/acl/policies', '', SecretID)).toMatchObject({ status: 200 })
    expect(await world.ask('PUT /v1/acl/policy', { Name: 'x' }, SecretID)).toMatchObject({
      status: 403,
      text: `Permission denied: token with AccessorID '${AccessorID}' lacks permission 'acl:write'`,
    })
    expect((await world.ask(`DELETE /v1/acl/token/${AccessorID}`)).text).toBe('true')
    expect(await world.ask('GET /v1/acl/policies', '', SecretID)).toMatchObject({
      status: 403,
      text: 'ACL not found',
    })
  })

  test('show their secrets only to callers with ACL write access, and to their owners', async () => {
    await newPolicy('reader', 'acl = "read"')
    const { json } = await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'reader' }] })
    const { SecretID: reader, AccessorID } = json as { SecretID: string; AccessorID: string }
    for (const path of [
      '/v1/acl/tokens',
      `/v1/acl/token/${AccessorID}`,
      `/v1/acl/token/${AccessorID}?expanded`,
    ]) {
      expect((await world.ask(`GET ${path}`)).text).toContain(reader)
      const seen = await world.ask(`GET ${path}`, '', reader)
      expect(seen.text).toContain('"SecretID":"<hidden>"')
      expect(seen.text).not.toContain(reader)
      expect(seen.text).not.toContain(management)
    }
    expect((await world.ask('GET /v1/acl/token/self', '', reader)).json).toMatchObject({ SecretID: reader })
  })

  test('follow a policy that gets another name', async () => {
    const policy = await newPolicy('old')
    const token = id(await world.ask('PUT /v1/acl/token', { Policies: [{ ID: policy }, { Name: 'old' }] }))
    await world.ask(`PUT /v1/acl/policy/${policy}`, { Name: 'new' })
    expect((await world.ask(`GET /v1/acl/token/${token}`)).json).toMatchObject({
      Policies: [{ ID: policy, Name: 'new' }],
    })
  })

  test('expire', async () => {
    const created = await world.ask('PUT /v1/acl/token', { ExpirationTTL: '1h' })
    expect(created.json).toMatchObject({ ExpirationTime: '2026-12-24T09:00:00Z' })
    const { SecretID, AccessorID } = created.json as { SecretID: string; AccessorID: string }
    expect((await world.ask('GET /v1/acl/token/self', '', SecretID)).status).toBe(200)
    expect((await world.ask('GET /v1/acl/tokens')).text).toContain(AccessorID)
    world.nowMs += 3_600_000
    expect(await world.ask('GET /v1/acl/token/self', '', SecretID)).toMatchObject({
      status: 403,
      text: 'ACL not found',
    })
    expect((await world.ask('GET /v1/acl/tokens')).text).not.toContain(AccessorID)
    expect((await world.ask(`GET /v1/acl/token/${AccessorID}`)).status).toBe(404)
  })

  test('can be cloned, with another description', async () => {
    const policy = await newPolicy('p')
    const token = id(await world.ask('PUT /v1/acl/token', { Description: 'd', Policies: [{ ID: policy }] }))
    const clone = await world.ask(`PUT /v1/acl/token/${token}/clone`, { Description: 'e' })
    expect(clone.json).toMatchObject({ Description: 'e', Policies: [{ ID: policy }] })
    expect(id(clone)).not.toBe(token)
  })

  test('are found by their policies and roles', async () => {
    const policy = await newPolicy('p')
    const first = id(await world.ask('PUT /v1/acl/token', { Policies: [{ ID: policy }] }))
    const second = id(await world.ask('PUT /v1/acl/token', { ServiceIdentities: [{ ServiceName: 'web' }] }))
    const found = async (query: string): Promise<string[]> => {
      const { json } = await world.ask(`GET /v1/acl/tokens?${query}`)
      return (json as { AccessorID: string }[]).map(({ AccessorID }) => AccessorID)
    }
    expect(await found(`policy=${policy}`)).toEqual([first])
    expect(await found('servicename=web')).toEqual([second])
    expect(await world.ask('GET /v1/acl/tokens?policy=a&role=b')).toMatchObject({
      status: 500,
      text: 'can only filter by one of policy, role, serviceName, or methodName at a time',
    })
  })

  test('with all their policies', async () => {
    const policy = await newPolicy('p', 'operator = "read"')
    const role = id(await world.ask('PUT /v1/acl/role', { Name: 'r', Policies: [{ ID: policy }] }))
    const body = { Roles: [{ ID: role }], ServiceIdentities: [{ ServiceName: 'web' }] }
    const token = id(await world.ask('PUT /v1/acl/token', body))
    expect((await world.ask(`GET /v1/acl/token/${token}?expanded`)).json).toMatchObject({
      Roles: [{ ID: role, Name: 'r' }],
      ExpandedPolicies: [
        { ID: policy, Rules: 'operator = "read"' },
        { Rules: expect.stringContaining('service "web"') as string },
      ],
      ExpandedRoles: [{ ID: role }],
      AgentACLDefaultPolicy: 'deny',
      ResolvedByAgent: 'n1',
    })
  })

  test('may expire after years, as in Consul 1.21', async () => {
    const { json } = await world.ask('PUT /v1/acl/token', { ExpirationTTL: '87600h' })
    const { CreateTime, ExpirationTime } = json as { CreateTime: string; ExpirationTime: string }
    expect(Date.parse(ExpirationTime) - Date.parse(CreateTime)).toBe(87_600 * 3_600_000)
  })

  test.each([
    [{ Policies: [{ Name: 'zz' }] }, 'No such ACL policy with name "zz"'],
    [{ Roles: [{ ID: 'zz' }] }, 'No such ACL role with ID "zz"'],
    [{ ExpirationTTL: '1s' }, 'ExpirationTime cannot be less than 1m0s in the future (was 1s)'],
    [{ ExpirationTime: '9999-01-01T00:00:00Z' }, /^ExpirationTime cannot be more than 2562047h0m0s in/],
    [{ AccessorID: 'x' }, 'Invalid Token: AccessorID - not a valid UUID'],
    [{ SecretID: management }, 'Invalid Token: SecretID is already in use'],
    [{ AccessorID: management }, 'Invalid Token: AccessorID is already in use'],
    [{ ServiceIdentities: [{ ServiceName: 'Web' }] }, /^Service identity "Web" has an invalid name\./],
    [{ NodeIdentities: [{ NodeName: 'n' }] }, 'Node identity is missing the datacenter field on this token'],
    [{ TemplatedPolicies: [{ TemplateName: 'x' }] }, 'no such ACL templated policy with Name "x"'],
    [
      { TemplatedPolicies: [{ TemplateName: 'builtin/service' }] },
      /^validation error for templated policy "builtin\/service"/,
    ],
    [
      { Local: true, ServiceIdentities: [{ ServiceName: 'web', Datacenters: ['dc1'] }] },
      'Service identity "web" cannot specify a list of datacenters on a local token',
    ],
  ])('%j is rejected', async (body, text) => {
    const reply = await world.ask('PUT /v1/acl/token', body)
    expect({ status: reply.status, text: reply.text }).toEqual({
      status: 500,
      text: text instanceof RegExp ? expect.stringMatching(text) : text,
    })
  })

  test('keep their secret, their locality and their end', async () => {
    const token = id(await world.ask('PUT /v1/acl/token', {}))
    const refusals: [object, string][] = [
      [{ SecretID: management }, "Changing a token's SecretID is not permitted"],
      [{ Local: true }, `Cannot toggle local mode of ${token}`],
      [{ ExpirationTTL: '1h' }, `Cannot change expiration time of ${token}`],
      [{ AccessorID: management }, 'Token Accessor ID in URL and payload do not match'],
    ]
    for (const [body, text] of refusals) {
      expect((await world.ask(`PUT /v1/acl/token/${token}`, body)).text).toBe(text)
    }
  })

  test('of callers without one, and the one in use, cannot be deleted', async () => {
    expect((await world.ask('DELETE /v1/acl/token/00000000-0000-0000-0000-000000000002')).text).toBe(
      'Delete operation not permitted on the anonymous token',
    )
    expect((await world.ask('DELETE /v1/acl/token/22222222-2222-4222-8222-222222222222')).text).toBe(
      "Deletion of the request's authorization token is not permitted",
    )
  })
})

test('a role grants its policies, and deleting a policy removes it from the role', async () => {
  const policy = await newPolicy('p', 'acl = "read"')
  const created = await world.ask('PUT /v1/acl/role', { Name: 'team', Policies: [{ Name: 'p' }] })
  const token = await world.ask('PUT /v1/acl/token', { Roles: [{ Name: 'team' }] })
  const { SecretID } = token.json as { SecretID: string }
  expect((await world.ask('GET /v1/acl/roles', '', SecretID)).json).toMatchObject([{ Name: 'team' }])
  expect((await world.ask(`GET /v1/acl/roles?policy=${policy}`)).json).toMatchObject([{ Name: 'team' }])
  await world.ask(`DELETE /v1/acl/policy/${policy}`)
  expect((await world.ask('GET /v1/acl/role/name/team')).json).not.toHaveProperty('Policies')
  expect((await world.ask('GET /v1/acl/roles', '', SecretID)).status).toBe(403)
  expect((await world.ask(`DELETE /v1/acl/role/${id(created)}`)).text).toBe('true')
})

// Consul 1.21.4 closes the connection, so test/compat has no answer.
test.each(['policy', 'role'])('an absent %s cannot be deleted', async (kind) => {
  expect(await world.ask(`DELETE /v1/acl/${kind}/11111111-0000-4000-8000-000000000000`)).toMatchObject({
    status: 404,
    text: `Cannot find ${kind} to delete`,
  })
})

test('templated policies are built in', async () => {
  expect((await world.ask('GET /v1/acl/templated-policies')).json).toHaveProperty('builtin/service')
  const path = '/v1/acl/templated-policy'
  expect((await world.ask(`GET ${path}/name/builtin/dns`)).json).toMatchObject({
    TemplateName: 'builtin/dns',
  })
  expect((await world.ask(`POST ${path}/preview/builtin/service`, { name: 'web' })).json).toMatchObject({
    Rules: expect.stringContaining('service "web"') as string,
  })
  expect(await world.ask(`POST ${path}/preview/builtin/service`, {})).toMatchObject({ status: 400 })
})

describe('the first token', () => {
  beforeEach(
    () => void world.registry.apply({ type: 'change-access', set: {}, remove: { tokens: [managementId] } }),
  )

  test('is created once, and again after a reset by an operator', async () => {
    const first = await world.ask('PUT /v1/acl/bootstrap', '', '')
    const { ID, SecretID } = first.json as { ID: string; SecretID: string }
    expect(ID).toBe(SecretID)
    expect((await world.ask('GET /v1/acl/tokens', '', SecretID)).status).toBe(200)
    const index = world.registry.index
    const again = await world.ask('PUT /v1/acl/bootstrap', '', '')
    expect(again).toMatchObject({
      status: 403,
      text: `Permission denied: ACL bootstrap no longer allowed (reset index: ${index})`,
    })
    world.resets.push(1)
    expect((await world.ask('PUT /v1/acl/bootstrap', '', '')).text).toBe(
      `Invalid bootstrap reset index (specified 1, reset index: ${index})`,
    )
    world.resets[0] = index
    expect((await world.ask('PUT /v1/acl/bootstrap', '', '')).status).toBe(200)
    expect(world.resets).toEqual([])
  })

  test('has its rights at once, also before the leader has written the built-in policies', async () => {
    world.registry.apply({ type: 'change-access', set: {}, remove: { policies: [managementPolicyId] } })
    const { SecretID } = (await world.ask('PUT /v1/acl/bootstrap', '', '')).json as { SecretID: string }
    expect((await world.ask('PUT /v1/acl/token', {}, SecretID)).status).toBe(200)
  })

  test('a new leader applies its log before it decides which built-in records are missing', async () => {
    const { registry } = world
    const anonymous = registry.state.access.one('tokens', anonymousAccessorId)
    const logged = { ...(anonymous.run().value as TokenRecord), description: 'for DNS' }
    registry.apply({ type: 'change-access', set: {}, remove: { tokens: [anonymousAccessorId] } })
    registry.readBarrier = async () =>
      void registry.apply({ type: 'change-access', set: { tokens: [logged] }, remove: {} })
    await world.ask('PUT /v1/acl/bootstrap', '', '')
    expect(anonymous.run().value?.description).toBe('for DNS')
  })

  test('can have a chosen secret', async () => {
    const BootstrapSecret = '33333333-3333-4333-8333-333333333333'
    expect((await world.ask('PUT /v1/acl/bootstrap', { BootstrapSecret: 'x' }, '')).status).toBe(500)
    expect((await world.ask('PUT /v1/acl/bootstrap', { BootstrapSecret }, '')).json).toMatchObject({
      SecretID: BootstrapSecret,
    })
    const again = await world.ask('PUT /v1/acl/bootstrap', { BootstrapSecret }, '')
    expect(again.status).toBe(403)
    expect(again.text).toContain('bootstrap no longer allowed')
    // An unusable secret does not use up a reset.
    world.resets.push(world.registry.index)
    expect((await world.ask('PUT /v1/acl/bootstrap', { BootstrapSecret }, '')).status).toBe(500)
    expect(world.resets).toHaveLength(1)
  })
})

test('callers can query their permissions, and which rule decides', async () => {
  await newPolicy('shop', 'key_prefix "shop/" {\n  policy = "write"\n}')
  const { json } = await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'shop' }] })
  const { SecretID, AccessorID } = json as { SecretID: string; AccessorID: string }
  const asked = [
    { Resource: 'key', Access: 'write', Segment: 'shop/a' },
    { Resource: 'key', Access: 'write-prefix', Segment: 'shop/' },
    { Resource: 'acl', Access: 'read' },
  ]
  const answers = (await world.ask('POST /v1/internal/acl/authorize', asked, SecretID)).json as {
    Allow: boolean
  }[]
  expect(answers.map(({ Allow }) => Allow)).toEqual([true, true, false])
  const why = { Resource: 'key', Access: 'write', Segment: 'shop/a' }
  const rule = { Allow: true, Policy: 'shop', Rule: 'key_prefix "shop/" { policy = "write" }' }
  expect((await world.ask('POST /v1/internal/acl/explain', why, SecretID)).json).toEqual(rule)
  expect((await world.ask('POST /v1/internal/acl/explain', { ...why, AccessorID })).json).toEqual(rule)
  expect((await world.ask('POST /v1/internal/acl/explain', { ...why, AccessorID }, SecretID)).status).toBe(
    403,
  )
  expect((await world.ask('POST /v1/internal/acl/explain', { ...why, Segment: 'x' }, SecretID)).json).toEqual(
    {
      Allow: false,
    },
  )
  expect(
    await world.ask('POST /v1/internal/acl/authorize', [{ Resource: 'x', Access: 'read' }]),
  ).toMatchObject({
    status: 400,
    text: 'Invalid ACL resource requested: "x"',
  })
})

test('in a secondary datacenter, the primary one handles global records', async () => {
  const asked: string[] = []
  world = aclWorld({ primaryDatacenter: 'dc0', replicatesTokens: true })
  world.registry.others.set('dc0', async ({ method, path }) => {
    asked.push(`${method} ${path}`)
    return { status: 200, headers: {}, body: Buffer.from('true'), appliedIndex: 1_000 }
  })
  await world.ask('PUT /v1/acl/policy', { Name: 'p' })
  await world.ask('PUT /v1/acl/token', {})
  const local = await world.ask('PUT /v1/acl/token', { Local: true })
  expect(local.json).toMatchObject({ Local: true })
  await world.ask(`DELETE /v1/acl/token/${id(local)}`)
  expect(
    (await world.ask('DELETE /v1/acl/token/44444444-4444-4444-8444-444444444444')).appliedIndex,
  ).toBeUndefined()
  expect(asked).toEqual([
    'PUT /v1/acl/policy',
    'PUT /v1/acl/token',
    'DELETE /v1/acl/token/44444444-4444-4444-8444-444444444444',
  ])
})
