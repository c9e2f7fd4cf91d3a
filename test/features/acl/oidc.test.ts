/** Logins at a real identity provider, with one server and no sockets of ours. */
import { createPublicKey } from 'node:crypto'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { authMethods } from '../../../src/features/acl/tables.ts'
import { authMethod } from '../../../src/records/access.ts'
import type { AuthMethodRecord } from '../../../src/state/access.ts'
import { aclWorld, type AclWorld } from '../../support/acl-world.ts'
import { clientSecret, IdentityProvider, newRsaKey } from '../../support/identity-provider.ts'

const provider = new IdentityProvider('127.0.17.2')
const redirect = 'http://localhost:8550/oidc/callback'
const withQuery = 'http://localhost:8550?team=a'
const key = newRsaKey()
const PemKey = key.export({ type: 'pkcs1', format: 'pem' }).toString()

beforeAll(() =>
  provider.start(
    [redirect, withQuery],
    [
      { client_id: 'plain', client_secret: clientSecret },
      {
        client_id: 'signing',
        token_endpoint_auth_method: 'private_key_jwt',
        jwks: { keys: [createPublicKey(key).export({ format: 'jwk' })] },
      },
    ],
  ),
)
afterAll(() => provider.stop())

let world: AclWorld

const putMethod = (config: object = {}, fields: object = {}) =>
  world.ask('PUT /v1/acl/auth-method', {
    Name: 'sso',
    Type: 'oidc',
    Config: {
      OIDCDiscoveryURL: provider.url,
      OIDCClientID: 'proconsul',
      OIDCClientSecret: clientSecret,
      OIDCScopes: ['email', 'groups'],
      ListClaimMappings: { groups: 'groups' },
      AllowedRedirectURIs: [redirect, withQuery],
      ...config,
    },
    ...fields,
  })

const putRule = (Selector: string, BindName = 'ops') =>
  world.ask('PUT /v1/acl/binding-rule', { AuthMethod: 'sso', BindType: 'policy', BindName, Selector })

beforeEach(async () => {
  provider.intercept = () => {}
  world = aclWorld()
  await world.ask('PUT /v1/acl/policy', {
    Name: 'ops',
    Rules: 'key_prefix "" { policy = "write" } acl = "read"',
  })
  expect((await putMethod()).text).toMatch(/^\{/)
  await putRule('ops in list.groups')
})

const askForUrl = (more: object = {}) =>
  world.ask(
    'POST /v1/acl/oidc/auth-url',
    { AuthMethod: 'sso', RedirectURI: redirect, ClientNonce: 'mine', ...more },
    '',
  )

async function authUrl(more: object = {}): Promise<string> {
  const reply = await askForUrl(more)
  expect(reply.text).toMatch(/^\{/)
  return (reply.json as { AuthURL: string }).AuthURL
}

/** The body of the callback, as Consul's clients send it. */
async function signIn(account = 'mei', url?: string) {
  const { searchParams } = await provider.signIn(url ?? (await authUrl()), account)
  return {
    AuthMethod: 'sso',
    State: searchParams.get('state') ?? '',
    Code: searchParams.get('code'),
    ClientNonce: 'mine',
  }
}

const callback = (body: object) => world.ask('POST /v1/acl/oidc/callback', body, '')
const logIn = async (account = 'mei') => callback(await signIn(account))
const secretOf = ({ json }: { readonly json: unknown }): string => (json as { SecretID: string }).SecretID
const storedMethod = () =>
  world.registry.state.access.one('authMethods', 'sso').run().value as AuthMethodRecord
const tokensOfLogins = async () => (await world.ask('GET /v1/acl/tokens?authmethod=sso')).json

/** Another server with the same state, and nothing else in its memory. */
function electAnother(): void {
  const { access, applied } = world.registry.state
  const kinds = ['policies', 'tokens', 'authMethods', 'bindingRules'] as const
  const set = structuredClone(Object.fromEntries(kinds.map((kind) => [kind, access.all(kind).run().value])))
  world = aclWorld()
  do world.registry.apply({ type: 'change-access', set, remove: {} })
  while (world.registry.state.applied < applied)
}

function alterUserInfo(claims: object): void {
  provider.intercept = ({ path, body }) => path === '/me' && Object.assign(body as object, claims)
}

describe('a login', () => {
  test('gives a token that names the person, has the rights of the rules and ends after a working day', async () => {
    const reply = await callback(await signIn('mei', await authUrl({ Meta: { host: 'h7' } })))
    expect(reply.json).toMatchObject({
      Description: 'token created via OIDC login: {"host":"h7"}',
      Person: 'mei@example.com',
      Policies: [{ Name: 'ops' }],
      AuthMethod: 'sso',
      Local: true,
      ExpirationTime: '2026-12-24T16:00:00Z',
    })
    const rights = await world.ask('GET /v1/internal/acl/rights', '', secretOf(reply))
    expect(rights.json).toMatchObject({ Description: 'mei@example.com' })
  })

  test('follows MaxTokenTTL and TokenLocality', async () => {
    await putMethod({}, { MaxTokenTTL: '1h', TokenLocality: 'global' })
    expect((await logIn()).json).toMatchObject({ Local: false, ExpirationTime: '2026-12-24T09:00:00Z' })
  })

  test('keeps its person when the token is sent back with another one', async () => {
    const token = (await logIn()).json as { AccessorID: string }
    const changed = await world.ask(`PUT /v1/acl/token/${token.AccessorID}`, {
      ...token,
      Person: 'somebody else',
    })
    expect(changed.json).toMatchObject({ Person: 'mei@example.com' })
  })

  test.each<[string, object, object, string]>([
    [
      'the claim that is mapped to person',
      { ClaimMappings: { name: 'person' } },
      { name: 'Mei\n\u202eLin' },
      'Mei Lin',
    ],
    ['no address that is unverified', {}, { email_verified: false, preferred_username: 'mlin' }, 'mlin'],
    ['the subject at last', {}, { email: 7 }, 'mei'],
  ])('takes as name %s', async (_, config, claims, Person) => {
    await putMethod(config)
    alterUserInfo(claims)
    expect((await logIn()).json).toMatchObject({ Person })
  })

  test('asks for PKCE, the scopes and the strength of the authentication', async () => {
    await putMethod({ OIDCACRValues: ['mfa', 'otp'] })
    expect(Object.fromEntries(new URL(await authUrl()).searchParams)).toMatchObject({
      code_challenge_method: 'S256',
      scope: 'openid email groups',
      acr_values: 'mfa otp',
    })
  })

  test('works without PKCE, if that is switched off', async () => {
    await putMethod({ OIDCClientID: 'plain', OIDCClientUsePKCE: false })
    expect(await authUrl()).not.toContain('code_challenge')
    expect((await logIn()).status).toBe(200)
  })

  test('works with a private key in place of the secret', async () => {
    const OIDCClientAssertion = {
      Audience: [`${provider.url}/token`],
      PrivateKey: { PemKey },
      KeyAlgorithm: 'RS256',
    }
    await putMethod({ OIDCClientID: 'signing', OIDCClientSecret: '', OIDCClientAssertion })
    expect((await logIn()).text).toContain('mei@example.com')
  })

  test('sends the secret in the header if the provider refuses it in the body', async () => {
    let refusals = 0
    provider.refuses = ({ url, headers }) => url === '/token' && !headers.authorization && ++refusals > 0
    const reply = await logIn().finally(() => (provider.refuses = () => false))
    expect([reply.status, refusals]).toEqual([200, 1])
  })

  test('repeats the redirect address exactly', async () => {
    expect((await callback(await signIn('mei', await authUrl({ RedirectURI: withQuery })))).status).toBe(200)
  })

  test('works with a provider that has no user info', async () => {
    provider.intercept = ({ body }) => delete (body as { userinfo_endpoint?: string }).userinfo_endpoint
    const body = await signIn('guest')
    provider.alterIdTokens({ groups: ['ops'] })
    expect((await callback(body)).json).toMatchObject({ Person: 'guest' })
  })
})

describe('a pending login', () => {
  test('is not in the log, and survives any number of others and an election', async () => {
    const { index } = world.registry
    const body = await signIn()
    for (let count = 0; count < 200; count++) await authUrl({ ClientNonce: 'of a flood' })
    expect(world.registry.index).toBe(index)
    electAnother()
    expect((await callback(body)).status).toBe(200)
  })

  test('shows neither its metadata nor its client nonce to the provider', async () => {
    const state = new URL(await authUrl({ Meta: { host: 'backoffice' } })).searchParams.get('state') ?? ''
    expect(Buffer.from(state, 'base64url').toString('latin1')).not.toMatch(/backoffice|mine/)
  })

  test('works once, also with a new code, after an election, and after a logout', async () => {
    const url = await authUrl()
    const body = await signIn('mei', url)
    const replies = await Promise.all([callback(body), callback(body)])
    expect(replies.map(({ status }) => status)).toEqual([200, 403])
    const first = world
    electAnother()
    expect((await callback(await signIn('mei', url))).text).toContain('already used')
    world = first
    await world.ask('POST /v1/acl/logout', '', secretOf(replies[0]))
    expect((await callback(await signIn('mei', url))).text).toContain('already used')
  })

  test('stays used after an election and the deletion of its token, and is refused if that is unknown', async () => {
    const url = await authUrl()
    const token = (await callback(await signIn('mei', url))).json as { AccessorID: string }
    electAnother()
    await world.ask(`DELETE /v1/acl/token/${token.AccessorID}`)
    expect((await callback(await signIn('mei', url))).text).toContain('already used')

    const body = await signIn()
    const { access } = world.registry.state
    // As if a snapshot had replaced the state.
    provider.intercept = () => (access.removedAfter = () => undefined)
    expect((await callback(body)).text).toContain('too old for this leader to verify')
    expect(await tokensOfLogins()).toEqual([])
  })

  test('belongs to the browser that began it, which others cannot spoil', async () => {
    const body = await signIn()
    for (const ClientNonce of ['another', '']) {
      expect(await callback({ ...body, ClientNonce })).toMatchObject({
        status: 403,
        text: expect.stringContaining('another browser'),
      })
    }
    expect((await callback(body)).status).toBe(200)
  })

  test('ends after ten minutes, and when its method changes', async () => {
    const body = await signIn()
    world.nowMs += 600_000
    expect((await callback(body)).text).toContain('expired after 10 minutes')
    const next = await signIn()
    await putMethod()
    expect((await callback(next)).text).toContain('the method has changed')
  })

  test('is refused with a foreign or damaged state', async () => {
    const body = await signIn()
    await putMethod({}, { Name: 'other' })
    const flipped = body.State.replace(/(?<=^.{60})./, (letter) => (letter === 'A' ? 'B' : 'A'))
    for (const change of [
      { AuthMethod: 'other' },
      { State: flipped },
      { State: 'x' },
      { State: body.State.slice(0, 43) },
    ]) {
      expect(await callback({ ...body, ...change })).toMatchObject({
        status: 403,
        text: expect.stringContaining('not from this auth method'),
      })
    }
  })

  test('is refused with the code of another login', async () => {
    const [mine, stolen] = [await signIn('guest'), await signIn('mei')]
    expect((await callback({ ...mine, Code: stolen.Code })).text).toContain('invalid_grant')
  })
})

describe('a login is refused', () => {
  const other = 'http://127.0.17.2:1'
  test.each<[string, () => unknown, RegExp]>([
    ['a wrong signature', () => provider.alterIdTokens({}, key), /signature verification failed/],
    ['a wrong nonce', () => provider.alterIdTokens({ nonce: 'other' }), /"nonce"/],
    ['a wrong audience', () => provider.alterIdTokens({ aud: 'other' }), /"aud"/],
    ['a wrong issuer', () => provider.alterIdTokens({ iss: other }), /"iss"/],
    ['an expired ID token', () => provider.alterIdTokens({ exp: 1 }), /"exp"/],
    ['an audience that is not bound', () => putMethod({ BoundAudiences: ['other'] }), /bound audience/],
    [
      'an algorithm that is not allowed',
      () => putMethod({ JWTSupportedAlgs: ['ES256'] }),
      /JWTSupportedAlgs/,
    ],
    ['another subject in the user info', () => alterUserInfo({ sub: 'dev' }), /user info.*"sub"/],
    [
      'user info that fails',
      () => (provider.intercept = (context) => context.path === '/me' && (context.status = 503)),
      /user info.*503/,
    ],
    ['a wrong secret', () => putMethod({ OIDCClientSecret: 'wrong' }), /check OIDCClientID and its secret/],
  ])('with %s', async (_, prepare, reason) => {
    await putRule('guests not in list.groups')
    await prepare()
    // After a signature that does not fit, the keys are fetched again, a second later.
    const passing = setInterval(() => world.clock.advance(1_000), 50)
    onTestFinished(() => clearInterval(passing))
    expect(await logIn()).toMatchObject({ status: 500, text: expect.stringMatching(reason) })
    expect(await tokensOfLogins()).toEqual([])
  })

  test('if the redirect came from another issuer', async () => {
    expect((await callback({ ...(await signIn()), Iss: other })).text).toContain('"iss"')
    expect((await callback({ ...(await signIn()), Iss: provider.url })).status).toBe(200)
  })

  test('if the method changes while the provider answers', async () => {
    const body = await signIn()
    provider.intercept = ({ path }) => path === '/me' && world.ask('DELETE /v1/acl/auth-method/sso')
    expect((await callback(body)).text).toContain('has changed during the login')
  })

  test('with an ID token as bearer token', async () => {
    const reply = await world.ask('POST /v1/acl/login', { AuthMethod: 'sso', BearerToken: 'a.b.c' }, '')
    expect(reply.text).toContain('does not accept a bearer token')
  })

  test.each<[object, RegExp]>([
    [{ RedirectURI: 'http://127.0.17.3/oidc/callback' }, /unauthorized redirect_uri.*AllowedRedirectURIs/],
    [{ RedirectURI: '' }, /Missing RedirectURI/],
    [{ AuthMethod: 'none' }, /dc1 has no auth method "none" of type oidc/],
    [{ Meta: { a: 'a'.repeat(2_000) } }, /at most 1024/],
  ])('at its beginning: %#', async (change, reason) => {
    expect(await askForUrl(change)).toMatchObject({ status: 400, text: expect.stringMatching(reason) })
  })
})

describe('a person without rights learns', () => {
  test('which claims arrived, and that no rule matched', async () => {
    expect(await logIn('guest')).toMatchObject({
      status: 403,
      text:
        'Permission denied: no binding rule matches guest@example.com. The rules saw list.groups = ["sales"]. ' +
        'Claims received: aud, email, exp, groups, iat, iss, nonce, sub',
    })
  })

  test('that a mapped claim is missing', async () => {
    await putMethod({ OIDCScopes: [] })
    expect((await logIn()).text).toContain('the claim "groups" was not received (see OIDCScopes)')
  })

  test('that a matching rule names a policy that does not exist', async () => {
    await putRule('sales in list.groups', 'salse')
    expect((await logIn('guest')).text).toContain('refer to objects that do not exist: policy salse')
  })

  test('that the provider left the groups out, and no rule takes them for empty', async () => {
    await putRule('guests not in list.groups')
    provider.alterIdTokens({ _claim_names: { groups: 'src1' } })
    expect((await logIn('manager')).text).toMatch(/no binding rule matches.*Entra ID.*200 groups/)
  })
})

describe('a provider that does not answer', () => {
  test('delays no other request or login, and is given up when the caller leaves', async () => {
    const [slow, quick] = [await signIn(), await signIn()]
    const [asked, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    provider.intercept = () => {
      provider.intercept = () => {}
      asked.resolve()
      return released.promise
    }
    const cancellation = new Cancellation()
    const waiting = world.ask('POST /v1/acl/oidc/callback', slow, '', { cancellation })
    await asked.promise
    expect((await world.ask('PUT /v1/kv/a', '1')).status).toBe(200)
    expect((await callback(quick)).status).toBe(200)
    cancellation.cancel()
    expect((await waiting).status).toBe(499)
    released.resolve()
  })

  test('is named in the error', async () => {
    const token_endpoint = 'http://127.0.17.2:1/token'
    provider.intercept = ({ path, body }) =>
      path.startsWith('/.well-known') && Object.assign(body as object, { token_endpoint })
    expect((await logIn()).text).toMatch(
      /^error exchanging the code: no response from http:\/\/127.0.17.2:1\/token: .*ECONNREFUSED/,
    )
  })
})

describe('the auth method', () => {
  test('shows its secrets only with acl:write, however their names are written', async () => {
    const reader = secretOf(await logIn())
    const others = [
      { OIDCClientSecret: undefined, oidcclientsecret: clientSecret },
      { OIDCClientSecret: '', OIDCClientAssertion: { privatekey: { PEMKEY: PemKey } } },
    ]
    for (const config of [{}, ...others]) {
      expect((await putMethod(config)).text).toMatch(/secret of proconsul|PRIVATE KEY/)
      const shown = await world.ask('GET /v1/acl/auth-method/sso', '', reader)
      expect(JSON.stringify(shown.json)).toContain('<hidden>')
      expect(shown.json).toHaveProperty('Config.OIDCScopes', ['email', 'groups'])
      expect(shown.text).not.toMatch(new RegExp(`secret of proconsul|PRIVATE KEY|${storedMethod().salt}`))
    }
  })

  test('does not take the mark of a hidden secret for the secret', async () => {
    const { json } = await world.ask('GET /v1/acl/auth-method/sso', '', secretOf(await logIn()))
    const reply = await world.ask('PUT /v1/acl/auth-method/sso', json as object)
    expect(reply.text).toContain('OIDCClientSecret is "<hidden>"')
    expect((await logIn()).status).toBe(200)
  })

  test('is offered to everybody by its name alone', async () => {
    await putMethod({}, { DisplayName: 'Example SSO' })
    await world.ask('PUT /v1/acl/auth-method', {
      Name: 'ci',
      Type: 'jwt',
      Config: { OIDCDiscoveryURL: provider.url },
    })
    expect((await world.ask('GET /v1/internal/ui/oidc-auth-methods', '', '')).json).toEqual([
      { Name: 'sso', DisplayName: 'Example SSO', Kind: 'no-icon', Datacenter: 'dc1', TokenLocality: 'local' },
    ])
  })

  test.each<[object, RegExp]>([
    [{ OIDCClientID: '' }, /'OIDCClientID' must be set/],
    [{ OIDCClientSecret: '' }, /exactly one of 'OIDCClientSecret' or 'OIDCClientAssertion'/],
    [{ OIDCClientSecret: '', OIDCClientAssertion: { PrivateKey: { PemKey: 'a' } } }, /private RSA key/],
    [{ AllowedRedirectURIs: [] }, /'AllowedRedirectURIs' must be set/],
    [{ AllowedRedirectURIs: ['/ui/oidc/callback'] }, /use absolute URLs/],
    [{ JWKSURL: 'http://127.0.17.2:1' }, /'JWKSURL' must not be set for type "oidc"/],
    [{ OIDCDiscoveryURL: 'http://127.0.17.2:1' }, /error checking OIDCDiscoveryURL: no response/],
  ])('is refused with %j', async (config, reason) => {
    expect(await putMethod(config)).toMatchObject({ status: 500, text: expect.stringMatching(reason) })
  })

  test("accepts the empty fields of the other type, which Consul's Go client sends", async () => {
    expect((await putMethod({ JWKSURL: '', JWTValidationPubKeys: null, ClockSkewLeeway: 0 })).status).toBe(
      200,
    )
    const Config = {
      OIDCDiscoveryURL: provider.url,
      BoundAudiences: ['proconsul'],
      OIDCClientID: '',
      OIDCClientAssertion: null,
      VerboseOIDCLogging: false,
    }
    expect((await world.ask('PUT /v1/acl/auth-method', { Name: 'ci', Type: 'jwt', Config })).status).toBe(200)
  })

  test('admits nobody if an older release has stored it, until it is saved again', async () => {
    const { salt: _, ...old } = storedMethod()
    world.registry.apply({ type: 'change-access', set: { authMethods: [old] }, remove: {} })
    expect((await askForUrl()).text).toContain("run 'proconsul acl auth-method update -name=sso'")
    expect((await world.ask('GET /v1/internal/ui/oidc-auth-methods', '', '')).json).toEqual([])
    await putMethod()
    expect((await logIn()).status).toBe(200)
  })

  test("works after a way through Consul's snapshots, which get nothing of ours", async () => {
    const fields = authMethod.write(storedMethod())
    expect(JSON.stringify(fields)).not.toContain(storedMethod().salt)
    const tools = { hashOf: (text: string) => world.registry.hashOf(text), add() {}, omit() {} }
    const converted = authMethods.consul !== 'none' && authMethods.consul.convert?.(fields, tools)
    world.registry.apply({
      type: 'change-access',
      set: { authMethods: [converted as AuthMethodRecord] },
      remove: {},
    })
    expect((await logIn()).status).toBe(200)
  })
})
