import { generateKeyPairSync } from 'node:crypto'
import { jwtVerify } from 'jose'
import { expect, test } from 'vitest'
import { MockCloud, type Asked } from './mock-cloud.ts'

const host = '127.0.104.2'

const instancesAt = (...ips: readonly string[]): object => ({
  instances: ips.map((networkIP) => ({
    name: 'a',
    networkInterfaces: [{ networkIP }, { networkIP: 'second' }],
  })),
})
const isMetadata = ({ path, headers }: Asked): boolean =>
  path.startsWith('/computeMetadata/v1/') && headers['metadata-flavor'] === 'Google'

test('an instance finds those of its project on all pages, with the account of its host', async () => {
  const cloud = await MockCloud.start(host, (asked) => {
    if (isMetadata(asked)) return asked.path.endsWith('/project-id') ? 'shop' : { access_token: 'of-host' }
    const none = { warning: { code: 'NO_RESULTS_ON_PAGE' } }
    return asked.query.get('pageToken')
      ? { items: { 'zones/us-east1-b': instancesAt('10.0.0.3'), 'zones/asia-1': instancesAt('10.0.0.4') } }
      : {
          items: { 'zones/us-west1-a': instancesAt('10.0.0.1', '10.0.0.2'), 'zones/us-2': none },
          nextPageToken: 'p',
        }
  })
  const search = `provider=gce tag_value=consul label_key=env label_value=prod zone_pattern=us-.* endpoint=${cloud.origin}`
  const found = await cloud.find(search, { GCE_METADATA_HOST: new URL(cloud.origin).host })
  expect(found).toEqual({ addresses: ['10.0.0.1', '10.0.0.2', '10.0.0.3'], failures: [] })
  expect(cloud.asked.at(-1)).toMatchObject({
    path: '/compute/v1/projects/shop/aggregated/instances',
    headers: { authorization: 'Bearer of-host' },
  })
  expect(cloud.asked.at(-1)?.query.get('returnPartialSuccess')).toBe('true')
  expect(cloud.asked.at(-1)?.query.get('filter')).toBe('(tags.items:"consul") AND (labels.env="prod")')
})

test('a service account proves its identity with its key', async () => {
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const cloud = await MockCloud.start(host, ({ path }) =>
    path === '/token' ? { access_token: 'of-account' } : { items: { 'zones/a': instancesAt('10.0.0.1') } },
  )
  const account = {
    type: 'service_account',
    client_email: 'joiner@shop.example',
    private_key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    token_uri: `${cloud.origin}/token`,
  }
  const file = cloud.write('account.json', JSON.stringify(account))
  const search = `provider=gce project_name=shop tag_value=a endpoint=${cloud.origin}`
  expect(await cloud.find(`${search} credentials_file=${file}`)).toEqual({
    addresses: ['10.0.0.1'],
    failures: [],
  })
  const assertion = new URLSearchParams(cloud.asked[0]?.body).get('assertion') as string
  const { payload } = await jwtVerify(assertion, publicKey, {
    issuer: account.client_email,
    audience: account.token_uri,
  })
  expect(payload['scope']).toBe('https://www.googleapis.com/auth/compute.readonly')
  expect((await cloud.find(search, { GOOGLE_APPLICATION_CREDENTIALS: file })).addresses).toEqual(['10.0.0.1'])
})

test('empty answers, throttling and revoked credentials are reported with their reason', async () => {
  const cloud = await MockCloud.start(host, () => ({ access_token: 't' }))
  const user = { type: 'authorized_user', client_id: 'a', client_secret: 'b', refresh_token: 'c' }
  const file = cloud.write('user.json', JSON.stringify({ ...user, token_uri: `${cloud.origin}/token` }))
  const find = async (): Promise<string | undefined> => {
    const search = `provider=gce project_name=shop tag_value=a credentials_file=${file} endpoint=${cloud.origin}`
    return (await cloud.find(search)).failures[0]
  }
  expect(await find()).toBe('gce has no matching running agent')
  const error = { code: 403, message: 'Quota exceeded', errors: [{ reason: 'rateLimitExceeded' }] }
  cloud.answer = ({ path }) => (path === '/token' ? { access_token: 't' } : { status: 403, body: { error } })
  expect(await find()).toContain('returned status 403: rateLimitExceeded: Quota exceeded')
  const revoked = { error: 'invalid_grant', error_description: 'Token has been expired or revoked.' }
  cloud.answer = () => ({ status: 400, body: revoked })
  expect(await find()).toContain(
    '/token returned status 400: invalid_grant: Token has been expired or revoked.',
  )
})

const [byTag, byLabel] = ['(tags.items:"a")', '(labels.env="prod")']
const label = 'label_key=env label_value=prod'

test.each([
  ['works', 'tag_value=a', { items: { 'zones/a': instancesAt('10.0.0.9') } }, ['10.0.0.9'], [byTag]],
  ['is rejected', 'tag_value=a', { status: 400, body: {} }, ['10.0.0.1'], [byTag, null]],
  ['finds nothing', 'tag_value=a', {}, ['10.0.0.1'], [byTag, null]],
  ['finds nothing', `tag_value=a ${label}`, {}, ['10.0.0.1'], [`${byTag} AND ${byLabel}`, byLabel]],
  ['finds nothing', label, {}, [], [byLabel]],
])('a filter that %s, for %s', async (_, search, filtered, addresses, filters) => {
  const instances = [{ items: ['b', 'a'] }, { items: ['ab'] }, {}, undefined].map((tags, at) => ({
    tags,
    networkInterfaces: [{ networkIP: `10.0.0.${at + 1}` }],
  }))
  const cloud = await MockCloud.start(host, (asked) => {
    if (isMetadata(asked)) return { access_token: 't' }
    return asked.query.get('filter') === filters[0] ? filtered : { items: { 'zones/a': { instances } } }
  })
  const found = await cloud.find(`provider=gce project_name=shop ${search} endpoint=${cloud.origin}`, {
    GCE_METADATA_HOST: new URL(cloud.origin).host,
  })
  expect(found.addresses).toEqual(addresses)
  expect(cloud.asked.slice(1).map(({ query }) => query.get('filter'))).toEqual(filters)
})

test.each([
  ['', '(it is empty); check that file'],
  ['null', 'is not a JSON object; download it again'],
  ['{"private_key": hush}', 'is not a JSON object; download it again'],
  ['{"type": "service_account", "client_email": "a"}', 'lacks private_key; download it again'],
  ['{"type": "authorized_user", "client_id": "a"}', 'lacks client_secret, refresh_token; download it again'],
  ['{"type": "external_account"}', 'has the type external_account, which is not supported; use'],
])('the credentials %j are an error, and never select the account of the host', async (content, error) => {
  const cloud = await MockCloud.start(host, () => ({ access_token: 'of-host' }))
  const file = cloud.write('application_default_credentials.json', content)
  for (const place of [{ CLOUDSDK_CONFIG: cloud.folder }, { GOOGLE_APPLICATION_CREDENTIALS: file }]) {
    const { failures } = await cloud.find(
      `provider=gce project_name=a tag_value=a endpoint=${cloud.origin}`,
      {
        GCE_METADATA_HOST: new URL(cloud.origin).host,
        ...place,
      },
    )
    expect(failures).toEqual([expect.stringContaining(`${file} ${error}`)])
  }
  expect(cloud.asked).toEqual([])
})
