/** Identity providers that differ from the one in the other tests. */
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { aclWorld, type AclWorld } from '../../support/acl-world.ts'
import { clientSecret, IdentityProvider } from '../../support/identity-provider.ts'

const provider = new IdentityProvider('127.0.17.2')
const RedirectURI = 'http://localhost:8550/oidc/callback'
const plain = { client_id: 'my-app.example', client_secret: 'a_b~c' }
let world: AclWorld

beforeAll(() => provider.start([RedirectURI], [plain, { client_id: 'odd', client_secret: 'a+b: %c' }]))
afterAll(() => provider.stop())
beforeEach(async () => {
  provider.intercept = () => {}
  provider.refuses = () => false
  world = aclWorld()
  await world.ask('PUT /v1/acl/policy', { Name: 'ops', Rules: 'operator = "read"' })
})

const putMethod = (config: object) =>
  world.ask('PUT /v1/acl/auth-method', {
    Name: 'sso',
    Type: 'oidc',
    Config: {
      OIDCDiscoveryURL: provider.url,
      OIDCClientID: 'proconsul',
      OIDCClientSecret: clientSecret,
      AllowedRedirectURIs: [RedirectURI],
      ...config,
    },
  })

/** Resolves with the text of the last answer. */
async function logIn(
  config: object = {},
  { Selector = '', account = 'mei', scope = '' } = {},
): Promise<string> {
  expect((await putMethod(config)).text).toMatch(/^\{/)
  await world.ask('PUT /v1/acl/binding-rule', {
    AuthMethod: 'sso',
    BindType: 'policy',
    BindName: 'ops',
    Selector,
  })
  const { json } = await world.ask('POST /v1/acl/oidc/auth-url', { AuthMethod: 'sso', RedirectURI }, '')
  const address = new URL((json as { AuthURL: string }).AuthURL)
  if (scope !== '') address.searchParams.set('scope', scope)
  const { searchParams } = await provider.signIn(address.href, account)
  const body = { AuthMethod: 'sso', State: searchParams.get('state'), Code: searchParams.get('code') }
  return (await world.ask('POST /v1/acl/oidc/callback', body, '')).text
}

function alter(start: string, fields: object): void {
  provider.intercept = ({ path, body }) => path.startsWith(start) && Object.assign(body as object, fields)
}

test('user info that refuses every access token, as in AD FS, can be switched off', async () => {
  provider.refuses = ({ url }) => url === '/me'
  expect(await logIn()).toMatch(/user info.*401.*OIDCDisableUserInfo/)
  expect(await logIn({ OIDCDisableUserInfo: true })).toContain('SecretID')
})

test('a header with ordinary credentials suits a provider that does not decode it', async () => {
  const expected = `Basic ${btoa(`${plain.client_id}:${plain.client_secret}`)}`
  provider.refuses = ({ url, headers }) => url === '/token' && headers.authorization !== expected
  const config = { OIDCClientID: plain.client_id, OIDCClientSecret: plain.client_secret }
  expect(await logIn(config)).toContain('SecretID')
})

test('a header with other characters suits a provider that decodes it', async () => {
  provider.refuses = ({ url, headers }) => url === '/token' && !headers.authorization
  expect(await logIn({ OIDCClientID: 'odd', OIDCClientSecret: 'a+b: %c' })).toContain('SecretID')
})

test('the secret is also sent in the way that the provider does not announce', async () => {
  alter('/.well-known', { token_endpoint_auth_methods_supported: undefined })
  provider.refuses = ({ url, headers }) => url === '/token' && headers.authorization !== undefined
  expect(await logIn()).toContain('SecretID')
})

test.each([{ refresh_token: null }, { refresh_token: '' }, { scope: ['openid'] }, { expires_in: null }])(
  'the unused field %j beside the tokens does no harm',
  async (fields) => {
    alter('/token', fields)
    expect(await logIn()).toContain('SecretID')
  },
)

test('an issuer whose name differs only by a slash, as at Auth0, is named, and no other is', async () => {
  alter('/.well-known', { issuer: `${provider.url}/` })
  expect((await putMethod({})).text).toContain(`use ${provider.url}/ as OIDCDiscoveryURL`)
  alter('/.well-known', { issuer: 'http://inner.invalid' })
  expect((await putMethod({})).text).not.toContain('inner')
})

const withGroups = {
  OIDCScopes: ['email', 'groups'],
  ListClaimMappings: { groups: 'groups' },
  ClaimMappings: { sub: 'sub' },
}
const noSales = 'sales not in list.groups'

test.each([
  [noSales, 'guest', 'openid', {}, false],
  [noSales, 'guest', 'openid', { scope: undefined }, false],
  ['not (sales in list.groups)', 'guest', 'openid email', {}, false],
  ['groups not in list', 'guest', 'openid', {}, false],
  ['list is empty', 'guest', 'openid', {}, false],
  [noSales, 'mei', '', { scope: undefined }, true],
  [noSales, 'mei', '', { scope: 'openid https://example.com/auth/groups' }, true],
  [noSales, 'without-groups', '', {}, true],
  ['ops in list.groups or value.sub == solo', 'solo', '', { scope: undefined }, true],
])(
  '%s for %s, who asks for %j and is told %j, matches: %s',
  async (Selector, account, scope, fields, matches) => {
    alter('/token', fields)
    expect(await logIn(withGroups, { Selector, account, scope })).toMatch(
      matches ? /SecretID/ : /no binding rule.*OIDCScopes/,
    )
  },
)

test.each([[['["sales","ops"]']], [null], [[]], [[{ id: 1 }]]])(
  'the user info %j leaves the groups of the ID token',
  async (groups) => {
    provider.alterIdTokens({ groups: ['sales', 'ops'] })
    const alterToken = provider.intercept
    provider.intercept = (context) =>
      context.path === '/me' ? Object.assign(context.body as object, { groups }) : alterToken(context)
    expect(await logIn(withGroups, { Selector: noSales })).toContain('no binding rule')
    expect(await logIn(withGroups, { Selector: 'ops in list.groups' })).toContain('SecretID')
  },
)

test.each([
  [{ email: 'other@example.com', email_verified: true }, 'value.verified == true', false],
  [{ email: 'boss@example.com', email_verified: true }, 'value.verified == true', true],
  [{ email: ['["boss@example.com"]'] }, 'value.email == "boss@example.com"', true],
])('with the user info %j beside an address in the ID token, %s: %s', async (info, Selector, matches) => {
  provider.alterIdTokens({ email: 'boss@example.com' })
  const alterToken = provider.intercept
  provider.intercept = (context) =>
    context.path === '/me' ? Object.assign(context.body as object, info) : alterToken(context)
  const ClaimMappings = { email: 'email', email_verified: 'verified' }
  expect(await logIn({ ClaimMappings }, { Selector })).toContain(matches ? 'SecretID' : 'no binding rule')
})

test('the user info adds groups to those of the ID token', async () => {
  provider.alterIdTokens({ groups: 'sales' })
  expect(await logIn(withGroups, { Selector: 'sales in list.groups and staff in list.groups' })).toContain(
    'SecretID',
  )
})

test('the clock of the provider may be ahead, but an expired token is refused', async () => {
  const now = Math.floor(Date.now() / 1_000)
  provider.alterIdTokens({ nbf: now + 100 })
  expect(await logIn()).toContain('SecretID')
  provider.alterIdTokens({ exp: now - 100 })
  expect(await logIn()).toContain('expired')
})
