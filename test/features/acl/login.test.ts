import { SignJWT } from 'jose'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { KubernetesAuth } from '../../../src/features/acl/login/kubernetes.ts'
import { aclWorld, type AclWorld } from '../../support/acl-world.ts'
import { Issuer, Kubernetes, reviewer } from './issuers.ts'

const issuer = new Issuer()
const kubernetes = new Kubernetes()
beforeAll(() => Promise.all([issuer.start(), kubernetes.start()]))
afterAll(() => Promise.all([issuer.stop(), kubernetes.stop()]))

let world: AclWorld
beforeEach(() => {
  world = aclWorld()
  issuer.intercept = kubernetes.intercept = () => {}
})

async function aMethod(fields: object, rule: object = {}): Promise<void> {
  const method = await world.ask('PUT /v1/acl/auth-method', { Name: 'm', ...fields })
  expect(method.text).toMatch(/^\{/)
  const binding = { AuthMethod: 'm', BindType: 'service', BindName: '${value.service}', ...rule }
  expect((await world.ask('PUT /v1/acl/binding-rule', binding)).text).toMatch(/^\{/)
}

const login = (BearerToken: string, more: object = {}) =>
  world.ask('POST /v1/acl/login', { AuthMethod: 'm', BearerToken, ...more }, '')

describe('with a JWT', () => {
  const mappings = {
    ClaimMappings: { sub: 'service', '/org/unit': 'unit' },
    ListClaimMappings: { groups: 'groups' },
  }
  const keys = { JWTValidationPubKeys: [] as string[], ...mappings }
  beforeEach(() => {
    keys.JWTValidationPubKeys = [issuer.publicKey]
  })

  test('a token has the permissions of the binding rules until it logs out', async () => {
    await aMethod(
      { Type: 'jwt', Config: keys, MaxTokenTTL: '1h' },
      { Selector: 'ops in list.groups and value.unit==eu' },
    )
    const jwt = await issuer.issue({ sub: 'Web', org: { unit: 'eu' }, groups: ['dev', 'ops'] })
    const reply = await login(jwt, { Meta: { host: 'h7' } })
    expect(reply.json).toMatchObject({
      Description: 'token created via login: {"host":"h7"}',
      ServiceIdentities: [{ ServiceName: 'web' }],
      Local: true,
      AuthMethod: 'm',
      ExpirationTime: '2026-12-24T09:00:00Z',
    })
    const { SecretID } = reply.json as { SecretID: string }
    const asked = [{ Resource: 'service', Access: 'write', Segment: 'web' }]
    expect((await world.ask('POST /v1/internal/acl/authorize', asked, SecretID)).json).toMatchObject([
      { Allow: true },
    ])
    expect(await world.ask('POST /v1/acl/logout', '', SecretID)).toMatchObject({ status: 200, text: 'true' })
    expect(await world.ask('POST /v1/acl/logout', '', SecretID)).toMatchObject({
      status: 403,
      text: 'ACL not found',
    })
  })

  test('a method with capitals in its name finds its binding rules', async () => {
    await aMethod({ Name: 'Corp', Type: 'jwt', Config: keys }, { AuthMethod: 'Corp' })
    const reply = await login(await issuer.issue({ sub: 'web' }), { AuthMethod: 'Corp' })
    expect(reply.json).toMatchObject({ ServiceIdentities: [{ ServiceName: 'web' }] })
  })

  test("Nomad's two rules tell services from tasks", async () => {
    await world.ask('PUT /v1/acl/role', { Name: 'tasks' })
    const Config = { ...keys, ClaimMappings: { nomad_service: 'nomad_service' } }
    const service = { Selector: '"nomad_service" in value', BindName: '${value.nomad_service}' }
    await aMethod({ Type: 'jwt', Config }, service)
    const task = { Selector: '"nomad_service" not in value', BindType: 'role', BindName: 'tasks' }
    await world.ask('PUT /v1/acl/binding-rule', { AuthMethod: 'm', ...task })
    const ofService = await login(await issuer.issue({ nomad_service: 'web' }))
    expect(ofService.json).toMatchObject({ ServiceIdentities: [{ ServiceName: 'web' }] })
    expect(ofService.json).not.toHaveProperty('Roles')
    const ofTask = await login(await issuer.issue({}))
    expect(ofTask.json).toMatchObject({ Roles: [{ Name: 'tasks' }] })
    expect(ofTask.json).not.toHaveProperty('ServiceIdentities')
  })

  test('a token may do nothing beyond its rules, and nothing after MaxTokenTTL', async () => {
    await aMethod({ Type: 'jwt', Config: keys, MaxTokenTTL: '1h' })
    const { SecretID } = (await login(await issuer.issue({ sub: 'web' }))).json as { SecretID: string }
    const register = (Service: string) =>
      world.ask(
        'POST /v1/internal/acl/authorize',
        [{ Resource: 'service', Access: 'write', Segment: Service }],
        SecretID,
      )
    expect((await register('db')).json).toMatchObject([{ Allow: false }])
    for (const line of ['PUT /v1/kv/a', 'PUT /v1/acl/auth-method', 'PUT /v1/acl/binding-rule']) {
      expect((await world.ask(line, {}, SecretID)).status).toBe(403)
    }
    expect((await register('web')).json).toMatchObject([{ Allow: true }])
    world.nowMs += 3_600_000
    // Callers are cached until a write, or until the clock of timers advances.
    await world.ask('PUT /v1/kv/a')
    expect((await register('web')).status).toBe(403)
  })

  describe('a write does not undo a deletion that precedes it in the log', () => {
    type Ids = Readonly<Partial<Record<'AccessorID' | 'ID', string>>>
    /** Runs `write` while the deletion is in flight. Entries are applied in order, once `write` has proposed one or has ended. */
    async function duringDeletion<T>(path: string, write: () => Promise<T>): Promise<T> {
      const [proposed, committed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
      let entries = 0
      vi.spyOn(world.registry, 'write').mockImplementation(async (command) => {
        ;(++entries === 1 ? proposed : committed).resolve()
        await committed.promise
        return world.registry.apply(command)
      })
      const deletion = world.ask(`DELETE /v1/acl/${path}`)
      await proposed.promise
      const result = await write().finally(committed.resolve)
      expect((await deletion).status).toBe(200)
      return result
    }
    const deleted = { status: 500, text: expect.stringContaining('was deleted') }
    const rule = { AuthMethod: 'm', BindType: 'service', BindName: 'web' }
    const logIn = async () => login(await issuer.issue({ sub: 'web' }))
    beforeEach(() => aMethod({ Type: 'jwt', Config: keys }))

    test.for([
      ['a login', logIn],
      ['a new binding rule', () => world.ask('PUT /v1/acl/binding-rule', rule)],
    ] as const)('%s', async ([, write]) => {
      expect(await duringDeletion('auth-method/M', write)).toMatchObject(deleted)
      expect(world.registry.write).toHaveBeenCalledTimes(1)
    })

    test.for([
      ['policy', { Name: 'p' }],
      ['role', { Name: 'r' }],
      ['token', {}],
      ['binding-rule', rule],
    ] as const)('an update of a %s', async ([kind, body]) => {
      const { AccessorID, ID = AccessorID } = (await world.ask(`PUT /v1/acl/${kind}`, body)).json as Ids
      const update = () => world.ask(`PUT /v1/acl/${kind}/${ID}`, body)
      expect(await duringDeletion(`${kind}/${ID}`, update)).toMatchObject(deleted)
      expect(world.registry.write).toHaveBeenCalledTimes(1)
    })

    test('an update of a token whose auth method is deleted', async () => {
      const { AccessorID } = (await logIn()).json as Ids
      const update = () => world.ask(`PUT /v1/acl/token/${AccessorID}`, { Local: true })
      expect(await duringDeletion('auth-method/m', update)).toMatchObject(deleted)
    })

    test('a login on a new leader, which has yet to apply the deletion', async () => {
      vi.spyOn(world.registry, 'readBarrier').mockImplementation(async () => {
        world.registry.apply({ type: 'change-access', set: {}, remove: { authMethods: ['m'] } })
      })
      expect(await logIn()).toMatchObject(deleted)
    })

    test('but an auth method can be created again at once', async () => {
      const create = () => world.ask('PUT /v1/acl/auth-method', { Name: 'm', Type: 'jwt', Config: keys })
      expect((await duringDeletion('auth-method/m', create)).status).toBe(200)
      expect((await world.ask('GET /v1/acl/auth-method/m')).status).toBe(200)
    })
  })

  test('the rules of another auth method do not apply', async () => {
    await aMethod({ Type: 'jwt', Config: keys })
    await world.ask('PUT /v1/acl/auth-method', { Name: 'other', Type: 'jwt', Config: keys })
    expect((await login(await issuer.issue({ sub: 'web' }), { AuthMethod: 'other' })).status).toBe(403)
  })

  test.each(['web" { policy = "write" } key_prefix "', '*', '', '${value.unit}'])(
    'the claim %j does not become a name',
    async (sub) => {
      await aMethod({ Type: 'jwt', Config: keys })
      expect((await login(await issuer.issue({ sub }))).text).toContain('invalid bind name')
    },
  )

  test('a rule with an invalid name for this login leaves the other rules in effect', async () => {
    await aMethod({ Type: 'jwt', Config: keys })
    const [{ Name }] = (await world.ask('GET /v1/acl/auth-methods')).json as [{ Name: string }]
    await world.ask('PUT /v1/acl/binding-rule', { AuthMethod: Name, BindType: 'service', BindName: 'all' })
    const { json } = await login(await issuer.issue({ sub: 'first.last' }))
    expect(json).toMatchObject({ ServiceIdentities: [{ ServiceName: 'all' }] })
  })

  test('a login fails if its method stops trusting the issuer while the keys are fetched', async () => {
    await aMethod({ Type: 'jwt', Config: { JWKSURL: `${issuer.url}/keys`, ...mappings } })
    const Config = { JWTValidationPubKeys: [new Issuer().publicKey], ...mappings }
    issuer.intercept = async () => {
      await world.ask('PUT /v1/acl/auth-method/m', { Config })
    }
    expect((await login(await issuer.issue({ sub: 'web' }))).text).toContain('signature verification failed')
  })

  test('a JWT may end in a newline', async () => {
    await aMethod({ Type: 'jwt', Config: keys })
    expect((await login(`${await issuer.issue({ sub: 'web' })}\r\n`)).status).toBe(200)
  })

  test('a login without a matching rule fails', async () => {
    await aMethod({ Type: 'jwt', Config: keys }, { Selector: 'value.unit==eu' })
    expect(await login(await issuer.issue({ sub: 'web', org: { unit: 'us' } }))).toMatchObject({
      status: 403,
      text: 'Permission denied: no binding rule matches',
    })
  })

  test('keys are found by discovery, and only tokens of that issuer count', async () => {
    await aMethod({
      Type: 'jwt',
      Config: { OIDCDiscoveryURL: issuer.url, BoundAudiences: ['a'], ...mappings },
    })
    const claims = { sub: 'web', iss: issuer.url, aud: 'a' }
    expect((await login(await issuer.issue(claims))).status).toBe(200)
    expect((await login(await issuer.issue({ ...claims, iss: 'http://other' }))).text).toContain(
      'a different issuer',
    )
  })

  test('keys come from a JWKS', async () => {
    await aMethod({ Type: 'jwt', Config: { JWKSURL: `${issuer.url}/keys`, ...mappings } })
    expect((await login(await issuer.issue({ sub: 'web' }))).status).toBe(200)
    const before = issuer.asked.length
    for (const sub of ['web', 'db']) await login(await issuer.issue({ sub }))
    expect(issuer.asked.length).toBe(before)
  })

  test.each<[string, object, object, Parameters<Issuer['issue']>[1], RegExp]>([
    ['expired', {}, {}, { exp: -120 }, /the token is expired/],
    ['expired within the tolerance for clocks', {}, {}, { exp: -30 }, /^\{/],
    ['expired, without tolerance', { ClockSkewLeeway: -1 }, {}, { exp: -30 }, /the token is expired/],
    ['not valid yet', {}, {}, { exp: 600, nbf: 300 }, /the token is not valid yet/],
    ['without any time', {}, {}, {}, /no issue time, notbefore, or expiration time/],
    ['old, with no end', {}, {}, { iat: -600 }, /the token is expired/],
    ['for somebody else', { BoundAudiences: ['a'] }, { aud: 'b' }, { exp: 60 }, /aud claim does not match/],
    ['for somebody, where nobody is expected', {}, { aud: 'b' }, { exp: 60 }, /no audiences are bound/],
    ['for one of the expected', { BoundAudiences: ['a', 'b'] }, { aud: ['b', 'c'] }, { exp: 60 }, /^\{/],
    ['of another issuer', { BoundIssuer: 'me' }, { iss: 'you' }, { exp: 60 }, /different issuer/],
    [
      'with an algorithm that is not allowed',
      { JWTSupportedAlgs: ['RS256'] },
      {},
      { exp: 60 },
      /error verifying token/,
    ],
  ])('one that is %s', async (_, config, claims, times, text) => {
    await aMethod({ Type: 'jwt', Config: { ...keys, ...config } })
    expect((await login(await issuer.issue({ sub: 'web', ...claims }, times))).text).toMatch(text)
  })

  test('only a signature with one of the keys counts', async () => {
    await aMethod({ Type: 'jwt', Config: keys })
    const jwt = await issuer.issue({ sub: 'web' })
    const [head = '', , signature = ''] = jwt.split('.')
    const forged = Buffer.from('{"sub":"db","exp":9999999999}').toString('base64url')
    const unsigned = Buffer.from('{"alg":"none"}').toString('base64url')
    const withPublicKey = await new SignJWT({ sub: 'db' })
      .setExpirationTime('1m')
      .setProtectedHeader({ alg: 'HS256' })
      .sign(Buffer.from(issuer.publicKey))
    const foreign = await new Issuer().issue({ sub: 'db' })
    for (const token of [
      withPublicKey,
      foreign,
      `${head}.${forged}.${signature}`,
      `${unsigned}.${forged}.`,
      'nonsense',
      '',
    ]) {
      expect(await login(token)).toMatchObject({ status: 500 })
    }
    expect((await world.ask('GET /v1/acl/tokens')).text).not.toContain('token created via login')
  })

  test.each([
    [{}, /^Invalid Auth Method: exactly one of 'JWTValidationPubKeys'/],
    [{ JWTValidationPubKeys: ['x'] }, /error parsing public key JWTValidationPubKeys\[0\]/],
    [{ JWTValidationPubKeys: ['-----BEGIN PRIVATE KEY-----'] }, /this is a private key/],
    [{ JWKSURL: 'file:///etc/passwd' }, /is not an HTTP or HTTPS URL/],
    [{ JWKSURL: 'x', Bogus: 1 }, /error decoding config: json: unknown field "Bogus"/],
    [{ JWKSURL: 'http://127.0.17.1:1/keys' }, /error checking JWKSURL: no response from http/],
  ])('the configuration %j is rejected', async (Config, text) => {
    const reply = await world.ask('PUT /v1/acl/auth-method', { Name: 'm', Type: 'jwt', Config })
    expect({ status: reply.status, text: reply.text }).toEqual({
      status: 500,
      text: expect.stringMatching(text),
    })
  })
})

describe('with an account of Kubernetes', () => {
  const config = () => ({ Host: kubernetes.url, CACert: kubernetes.ca, ServiceAccountJWT: reviewer })
  const name = { BindName: 'k8s-${serviceaccount.name}', Selector: 'serviceaccount.namespace==shop' }

  test('its API server decides, and an annotation can replace the name', async () => {
    await aMethod({ Type: 'kubernetes', Config: config() }, name)
    kubernetes.accounts.set('a.b.c', 'shop:web').set('d.e.f', 'shop:db').set('g.h.i', 'other:web')
    kubernetes.annotations.set('shop:db', { 'consul.hashicorp.com/service-name': 'database' })
    expect((await login('a.b.c')).json).toMatchObject({ ServiceIdentities: [{ ServiceName: 'k8s-web' }] })
    expect((await login('d.e.f')).json).toMatchObject({
      ServiceIdentities: [{ ServiceName: 'k8s-database' }],
    })
    expect((await login('g.h.i')).status).toBe(403)
    expect((await login('x.y.z')).text).toBe('lookup failed: invalid bearer token')
    expect((await login('no jwt')).text).toBe('failed to parse and validate JWT')
  })

  test('both tokens may end in a newline', async () => {
    await aMethod({ Type: 'kubernetes', Config: { ...config(), ServiceAccountJWT: `${reviewer}\n` } }, name)
    kubernetes.accounts.set('a.b.c', 'shop:web')
    expect((await login('a.b.c\n')).status).toBe(200)
  })

  test('a request is repeated after status 429 with Retry-After', async () => {
    await aMethod({ Type: 'kubernetes', Config: config() }, name)
    kubernetes.accounts.set('a.b.c', 'shop:web')
    let requests = 0
    kubernetes.intercept = () => (requests++ % 2 === 0 ? [429, {}, { 'Retry-After': '0' }] : undefined)
    expect((await login('a.b.c')).status).toBe(200)
    expect(requests).toBe(4)
  })

  test.each([
    [{}, 'service account jwt not valid'],
    [{ user: { username: 'system:serviceaccount:shop:web' } }, 'service account jwt not valid'],
    [{ authenticated: true, user: { username: 'shop:web' } }, 'username returned is not a service account'],
  ])('the review %j admits nobody', async (status, text) => {
    await aMethod({ Type: 'kubernetes', Config: config() }, name)
    kubernetes.intercept = () => [201, { status }]
    expect((await login('a.b.c')).text).toBe(`lookup failed: ${text}`)
  })

  test.each([
    [401, 'Config.ServiceAccountJWT has expired or was revoked'],
    [403, 'to create tokenreviews and to get serviceaccounts'],
  ])('status %i for the reviewer names the remedy', async (status, remedy) => {
    await aMethod({ Type: 'kubernetes', Config: config() }, name)
    kubernetes.intercept = () => [status, {}]
    expect((await login('a.b.c')).text).toContain(remedy)
  })

  test.each([
    [['other', 'proconsul'], 200],
    [['other'], 500],
    [undefined, 500],
  ])('with BoundAudiences, a review for %j gives status %i', async (audiences, status) => {
    await aMethod({ Type: 'kubernetes', Config: { ...config(), BoundAudiences: ['proconsul'] } }, name)
    const user = { username: 'system:serviceaccount:shop:web' }
    kubernetes.intercept = ({ method }) =>
      method === 'POST' ? [201, { status: { authenticated: true, user, audiences } }] : undefined
    expect((await login('a.b.c')).status).toBe(status)
  })

  test("without a reviewer, a server uses the current token of its pod, and only at the pod's API server", async () => {
    const podFolder = mkdtempSync(join(tmpdir(), 'proconsul-pod-'))
    onTestFinished(() => rmSync(podFolder, { recursive: true }))
    const { hostname, port } = new URL(kubernetes.url)
    const pod = {
      podFolder,
      environment: { KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port },
    }
    const method = new KubernetesAuth({}, pod)
    await expect(method.check()).rejects.toThrow('(ENOENT): set automountServiceAccountToken')
    writeFileSync(join(podFolder, 'ca.crt'), kubernetes.ca)
    writeFileSync(join(podFolder, 'token'), 'an.old.one')
    kubernetes.accounts.set('a.b.c', 'shop:web')
    await expect(method.login('a.b.c')).rejects.toThrow(/status 401$/)
    writeFileSync(join(podFolder, 'token'), `${reviewer}\n`)
    expect((await method.login('a.b.c')).variables.get('serviceaccount.name')).toBe('web')

    expect(() => new KubernetesAuth({ ...config(), ServiceAccountJWT: '' }, pod)).toThrow('JWT is required')
    await expect(new KubernetesAuth({}, { ...pod, environment: {} }).check()).rejects.toThrow(
      'Config.Host is required, because this server does not run in a pod',
    )
  })

  test('its service account is a secret', async () => {
    await aMethod({ Type: 'kubernetes', Config: config() }, name)
    await world.ask('PUT /v1/acl/policy', { Name: 'reader', Rules: 'acl = "read"' })
    const { json } = await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'reader' }] })
    const { SecretID } = json as { SecretID: string }
    expect((await world.ask('GET /v1/acl/auth-method/m')).text).toContain(reviewer)
    const seen = (await world.ask('GET /v1/acl/auth-method/m', '', SecretID)).text
    expect(seen).toContain('<hidden>')
    expect(seen).not.toContain(reviewer)
    expect((await world.ask('GET /v1/acl/auth-methods')).text).not.toContain(reviewer)
  })

  test.each([
    [{ Host: '' }, 'Invalid Auth Method: Config.Host is required'],
    [{ CACert: 'x' }, 'Invalid Auth Method: Config.CACert is not a PEM-encoded certificate'],
    [{ ServiceAccountJWT: 'x' }, 'Invalid Auth Method: Config.ServiceAccountJWT is not a valid JWT'],
  ])('%j is rejected', async (change, text) => {
    const Config = { ...config(), ...change }
    expect((await world.ask('PUT /v1/acl/auth-method', { Name: 'm', Type: 'kubernetes', Config })).text).toBe(
      text,
    )
  })
})

test.each([
  [{ BindName: '${value.nope}' }, /unknown variable accessed: value\.nope; there are \$\{value\.service\}/],
  [{ BindName: 'A b' }, /invalid bind name: "A b"/],
  [{ Selector: 'nope.service==a' }, /Selector is invalid: Selector "nope" is not valid/],
  [{ BindType: 'host' }, /unknown BindType "host"/],
  [{ BindType: 'templated-policy', BindName: 'x' }, /there is no templated policy called "x"/],
  [{ AuthMethod: 'n' }, /cannot find auth method with name "n"/],
])('the binding rule %j is rejected', async (change, text) => {
  const Config = { JWTValidationPubKeys: [issuer.publicKey], ClaimMappings: { sub: 'service' } }
  await aMethod({ Type: 'jwt', Config })
  const rule = { AuthMethod: 'm', BindType: 'service', BindName: 'web', ...change }
  const reply = await world.ask('PUT /v1/acl/binding-rule', rule)
  expect({ status: reply.status, text: reply.text }).toEqual({
    status: 500,
    text: expect.stringMatching(text),
  })
})

test('a rule can bind a role, a policy, a node and a templated policy', async () => {
  await world.ask('PUT /v1/acl/policy', { Name: 'web-rules' })
  await world.ask('PUT /v1/acl/role', { Name: 'web' })
  const Config = { JWTValidationPubKeys: [issuer.publicKey], ClaimMappings: { sub: 'service' } }
  await aMethod({ Type: 'jwt', Config }, { BindType: 'role' })
  const rules = [
    { BindType: 'policy', BindName: '${value.service}-rules' },
    { BindType: 'policy', BindName: 'missing' },
    { BindType: 'node', BindName: '${ value.service }' },
    { BindType: 'templated-policy', BindName: 'builtin/service', BindVars: { Name: '${value.service}-api' } },
  ]
  for (const rule of rules) await world.ask('PUT /v1/acl/binding-rule', { AuthMethod: 'm', ...rule })
  expect((await login(await issuer.issue({ sub: 'web' }))).json).toMatchObject({
    Roles: [{ Name: 'web' }],
    Policies: [{ Name: 'web-rules' }],
    NodeIdentities: [{ NodeName: 'web', Datacenter: 'dc1' }],
    TemplatedPolicies: [{ TemplateName: 'builtin/service', TemplateVariables: { name: 'web-api' } }],
  })
})

test('an auth method takes its rules and tokens with it', async () => {
  const Config = { JWTValidationPubKeys: [issuer.publicKey], ClaimMappings: { sub: 'service' } }
  await aMethod({ Type: 'jwt', Config })
  const { SecretID } = (await login(await issuer.issue({ sub: 'web' }))).json as { SecretID: string }
  expect((await world.ask('DELETE /v1/acl/auth-method/m')).text).toBe('true')
  expect((await world.ask('GET /v1/acl/binding-rules')).json).toEqual([])
  expect((await world.ask('GET /v1/acl/token/self', '', SecretID)).status).toBe(403)
  expect(await login('a.b.c')).toMatchObject({
    status: 403,
    text: 'ACL not found: auth method "m" not found',
  })
})
