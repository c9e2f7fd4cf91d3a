import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { devNull } from 'node:os'
import { jwtVerify } from 'jose'
import { expect, test } from 'vitest'
import { MockCloud } from './mock-cloud.ts'

const host = '127.0.104.3'
const account = 'tenant_id=t client_id=c subscription_id=s secret_access_key="a+b="'

const networkInterface = (privateIPAddress: string, tags?: object): object => ({
  id: '/subscriptions/s/…',
  ...(tags && { tags }),
  properties: { ipConfigurations: [{ properties: { privateIPAddress } }, { properties: {} }] },
})

test('interfaces with the tag are found on all pages, with the secret of an application', async () => {
  const cloud = await MockCloud.start(host, ({ path, query }) => {
    if (path === '/t/oauth2/v2.0/token') return { access_token: 'of-application' }
    if (query.has('$skiptoken')) return { value: [networkInterface('10.0.0.2', { role: 'consul' })] }
    return {
      value: [
        networkInterface('10.0.0.1', { role: 'consul' }),
        networkInterface('10.0.0.8', { role: 'x' }),
        networkInterface('10.0.0.9'),
      ],
      nextLink: `${cloud.origin}${path}?${query}&$skiptoken=1`,
    }
  })
  const search = `provider=azure ${account} tag_name=role tag_value=consul endpoint=${cloud.origin}`
  const found = await cloud.find(search, { AZURE_AUTHORITY_HOST: `${cloud.origin}/` })
  expect(found).toEqual({ addresses: ['10.0.0.1', '10.0.0.2'], failures: [] })
  expect(Object.fromEntries(new URLSearchParams(cloud.asked[0]?.body))).toMatchObject({
    client_secret: 'a+b=',
    scope: `${cloud.origin}/.default`,
  })
  expect(cloud.asked.at(-1)).toMatchObject({
    path: '/subscriptions/s/providers/Microsoft.Network/networkInterfaces',
    headers: { authorization: 'Bearer of-application' },
  })
})

test('a host finds those of its scale set with its own identity', async () => {
  const cloud = await MockCloud.start(host, ({ path, headers }) => {
    if (path !== '/metadata/identity/oauth2/token') return { value: [networkInterface('10.0.0.1')] }
    return headers['metadata'] === 'true' ? { access_token: 'of-host' } : { status: 400, body: '' }
  })
  const search = `provider=azure subscription_id=s resource_group=g vm_scale_set=v endpoint=${cloud.origin}`
  const found = await cloud.find(search, { AZURE_POD_IDENTITY_AUTHORITY_HOST: cloud.origin })
  expect(found).toEqual({ addresses: ['10.0.0.1'], failures: [] })
  expect(cloud.asked[1]?.path).toBe(
    '/subscriptions/s/resourceGroups/g/providers/Microsoft.Compute/virtualMachineScaleSets/v/networkInterfaces',
  )
})

test('empty answers, throttling, expired secrets and foreign pages are reported with their reason', async () => {
  const cloud = await MockCloud.start(host, ({ path }) => (path === '/t/oauth2/v2.0/token' ? token : page))
  const token = { access_token: 'a' }
  let page: object = { value: [] }
  const find = async (): Promise<string | undefined> => {
    const search = `provider=azure ${account} tag_name=a tag_value=b endpoint=${cloud.origin}`
    return (await cloud.find(search, { AZURE_AUTHORITY_HOST: cloud.origin })).failures[0]
  }
  expect(await find()).toBe('azure has no matching running agent')
  page = { value: [], nextLink: 'http://127.0.104.99/' }
  expect(await find()).toBe('azure: the next page is at http://127.0.104.99/')
  page = { status: 429, body: { error: { code: 'TooManyRequests', message: 'Wait 17 seconds.' } } }
  expect(await find()).toContain('returned status 429: TooManyRequests: Wait 17 seconds.')
  const expired = { error: 'invalid_client', error_description: 'AADSTS7000222: The secret is expired.' }
  cloud.answer = () => ({ status: 401, body: expired })
  expect(await find()).toContain('returned status 401: invalid_client: AADSTS7000222: The secret is expired.')
})

test('a container app uses its identity, and null means empty', async () => {
  const cloud = await MockCloud.start(host, ({ path, headers }) => {
    if (path === '/msi/token') return { access_token: headers['x-identity-header'] }
    return {
      value: [{ tags: null, properties: null }, networkInterface('10.0.0.1', { a: 'b' })],
      nextLink: null,
    }
  })
  const found = await cloud.find(
    `provider=azure subscription_id=s tag_name=a tag_value=b endpoint=${cloud.origin}`,
    {
      IDENTITY_ENDPOINT: `${cloud.origin}/msi/token`,
      IDENTITY_HEADER: 'of-app',
      AZURE_POD_IDENTITY_AUTHORITY_HOST: cloud.origin,
    },
  )
  expect(found).toEqual({ addresses: ['10.0.0.1'], failures: [] })
  expect(cloud.asked.at(-1)?.headers.authorization).toBe('Bearer of-app')
})

test('an application proves its identity with its certificate', async () => {
  const cloud = await MockCloud.start(host, () => ({ access_token: 'a', value: [] }))
  const order = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=app -keyout -'.split(' ')
  const pem = execFileSync('openssl', order, { encoding: 'utf8', stdio: 'pipe' })
  const search = `provider=azure tenant_id=t client_id=c subscription_id=s tag_name=a tag_value=b endpoint=${cloud.origin}`
  const find = (content: string) =>
    cloud.find(search, {
      AZURE_AUTHORITY_HOST: cloud.origin,
      AZURE_POD_IDENTITY_AUTHORITY_HOST: cloud.origin,
      AZURE_CLIENT_CERTIFICATE_PATH: cloud.write('app.pem', content),
    })
  await find(pem)
  const { publicKey, fingerprint } = new X509Certificate(pem)
  const assertion = new URLSearchParams(cloud.asked[0]?.body).get('client_assertion') ?? ''
  const claims = { issuer: 'c', subject: 'c', audience: `${cloud.origin}/t/oauth2/v2.0/token` }
  const { protectedHeader } = await jwtVerify(assertion, publicKey, claims)
  expect(protectedHeader.x5t).toBe(Buffer.from(fingerprint.replaceAll(':', ''), 'hex').toString('base64url'))
  expect((await find('binary')).failures[0]).toContain('in the PEM format')
})

test.each<[string, Record<string, string>, string]>([
  ['client_id=c secret_access_key=s', {}, 'a secret is set; set tenant_id or AZURE_TENANT_ID too'],
  ['tenant_id=t', { AZURE_CLIENT_SECRET: 's' }, 'a secret is set; set client_id or AZURE_CLIENT_ID too'],
  ['', { ARM_CLIENT_SECRET: '', AZURE_CLIENT_SECRET: 's' }, 'a secret is set; set tenant_id'],
  [
    '',
    { AZURE_CLIENT_CERTIFICATE_PATH: '/nonexistent' },
    'AZURE_CLIENT_CERTIFICATE_PATH is set; set tenant_id',
  ],
  [
    'tenant_id=t',
    { AZURE_FEDERATED_TOKEN_FILE: '/nonexistent' },
    'AZURE_FEDERATED_TOKEN_FILE is set; set client_id',
  ],
  ['tenant_id=t client_id=c', { AZURE_FEDERATED_TOKEN_FILE: devNull }, '(it is empty); check that file'],
  ['', { IDENTITY_HEADER: 'h' }, 'set both IDENTITY_ENDPOINT and IDENTITY_HEADER'],
  ['', { IDENTITY_ENDPOINT: 'unused' }, 'set both IDENTITY_ENDPOINT and IDENTITY_HEADER'],
])('"%s" with %j is an error, and never selects the identity of the host', async (options, broken, error) => {
  const cloud = await MockCloud.start(host, () => ({ access_token: 'of-host' }))
  const { failures } = await cloud.find(
    `provider=azure subscription_id=s tag_name=a tag_value=b endpoint=${cloud.origin} ${options}`,
    { AZURE_AUTHORITY_HOST: cloud.origin, AZURE_POD_IDENTITY_AUTHORITY_HOST: cloud.origin, ...broken },
  )
  expect(failures).toEqual([expect.stringContaining(error)])
  expect(cloud.asked).toEqual([])
})
