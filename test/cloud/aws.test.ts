import { createHash, createHmac } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MockCloud, type Asked } from './mock-cloud.ts'

const host = '127.0.104.1'
const search = 'provider=aws tag_key=role tag_value="consul server"'
const keys = 'region=eu-west-1 access_key_id=AKID secret_access_key=sEcReT'

const hmac = (key: string | Buffer, text: string): Buffer => createHmac('sha256', key).update(text).digest()
const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex')

/** As the documentation of AWS describes it (Signature Version 4). */
function isSigned({ method, path, headers, body }: Asked, secret: string): boolean {
  const [, scope = '', names = '', signature] =
    /^AWS4-HMAC-SHA256 Credential=[^/]+\/(\S+), SignedHeaders=(\S+), Signature=(\w+)$/.exec(
      headers.authorization ?? '',
    ) ?? []
  const lines = names.split(';').map((name) => `${name}:${String(headers[name]).trim()}\n`)
  const request = [method, path, '', lines.join(''), names, sha256(body)].join('\n')
  const text = ['AWS4-HMAC-SHA256', headers['x-amz-date'], scope, sha256(request)].join('\n')
  const key = scope.split('/').reduce<string | Buffer>((above, part) => hmac(above, part), `AWS4${secret}`)
  return hmac(key, text).toString('hex') === signature
}

const instance = (fields: string): string =>
  `<item><reservationId>r-1</reservationId><instancesSet><item><instanceId>i-1</instanceId>${fields}</item></instancesSet></item>`
const page = (items: readonly string[], nextToken = ''): string =>
  `<?xml version="1.0" encoding="UTF-8"?>
<DescribeInstancesResponse xmlns="http://ec2.amazonaws.com/doc/2016-11-15/">
  <requestId>8f7724cf</requestId>
  <reservationSet>${items.join('')}</reservationSet>${nextToken && `<nextToken>${nextToken}</nextToken>`}
</DescribeInstancesResponse>`
const refusal = (code: string, message: string): string =>
  `<?xml version="1.0"?><Response><Errors><Error><Code>${code}</Code><Message>${message}</Message></Error></Errors><RequestID>1</RequestID></Response>`

const ofContainer = ({ authorization }: Asked['headers']): object => ({
  AccessKeyId: `container-${authorization}`,
  SecretAccessKey: 's',
  Token: 't',
  Expiration: '2100-01-01T00:00:00Z',
})

test('instances with the tag are found on all pages, with signed requests', async () => {
  const cloud = await MockCloud.start(host, ({ body }) =>
    body.includes('NextToken=more')
      ? page([instance('<privateIpAddress>10.0.0.2</privateIpAddress>')])
      : page([instance('<privateIpAddress>10.0.0.1</privateIpAddress>'), instance('')], 'more'),
  )
  const found = await cloud.find(`${search} ${keys} endpoint=${cloud.origin}`)
  expect(found).toEqual({ addresses: ['10.0.0.1', '10.0.0.2'], failures: [] })
  expect(cloud.asked.map((asked) => isSigned(asked, 'sEcReT'))).toEqual([true, true])
  const sent = Object.fromEntries(new URLSearchParams(cloud.asked[0]?.body))
  expect(sent).toMatchObject({
    Action: 'DescribeInstances',
    'Filter.1.Name': 'tag:role',
    'Filter.1.Value.1': 'consul server',
    'Filter.2.Name': 'instance-state-name',
    'Filter.2.Value.1': 'running',
  })
})

test('addr_type selects public addresses and those of IPv6', async () => {
  const v6 = ['fd00::1', 'fd00::2'].map((ip) => `<item><ipv6Address>${ip}</ipv6Address></item>`).join('')
  const cloud = await MockCloud.start(host, () =>
    page([
      instance(
        `<privateIpAddress>10.0.0.1</privateIpAddress><ipAddress>192.0.2.1</ipAddress>
        <networkInterfaceSet><item><ipv6AddressesSet>${v6}</ipv6AddressesSet></item></networkInterfaceSet>`,
      ),
      instance('<networkInterfaceSet><item><ipv6AddressesSet/></item></networkInterfaceSet>'),
    ]),
  )
  const find = (type: string) =>
    cloud.find(`${search} ${keys} addr_type=${type}`, { AWS_ENDPOINT_URL_EC2: cloud.origin })
  expect((await find('public_v4')).addresses).toEqual(['192.0.2.1'])
  expect((await find('public_v6')).addresses).toEqual(['[fd00::1]', '[fd00::2]'])
})

test('an empty answer and a refused request are reported with their reason', async () => {
  const cloud = await MockCloud.start(host, () => page([]))
  const find = () => cloud.find(`${search} ${keys} endpoint=${cloud.origin}`)
  expect(await find()).toEqual({ addresses: [], failures: ['aws has no matching running agent'] })
  cloud.answer = () => ({ status: 503, body: refusal('RequestLimitExceeded', 'Request limit exceeded.') })
  const said = 'returned status 503: RequestLimitExceeded: Request limit exceeded.'
  expect(await find()).toEqual({ addresses: [], failures: [`aws: ${cloud.origin}/ ${said}`] })
})

test('an instance uses its own region and role, and new credentials when those have expired', async () => {
  let issued = 0
  const cloud = await MockCloud.start(host, ({ method, path, headers }) => {
    if (path === '/latest/api/token') return method === 'PUT' ? 'session' : { status: 405, body: '' }
    if (path.startsWith('/latest/') && headers['x-aws-ec2-metadata-token'] !== 'session') {
      return { status: 401, body: '' }
    }
    if (path === '/latest/dynamic/instance-identity/document') return { region: 'ap-south-1' }
    if (path === '/latest/meta-data/iam/security-credentials/') return 'joiner'
    if (path === '/latest/meta-data/iam/security-credentials/joiner') {
      issued += 1
      return { AccessKeyId: `AKID${issued}`, SecretAccessKey: 's', Token: `t${issued}` }
    }
    return headers['x-amz-security-token'] === 't1'
      ? { status: 400, body: refusal('RequestExpired', 'Request has expired.') }
      : page([instance('<privateIpAddress>10.0.0.1</privateIpAddress>')])
  })
  const environment = {
    AWS_EC2_METADATA_SERVICE_ENDPOINT: `${cloud.origin}/`,
    AWS_ENDPOINT_URL: cloud.origin,
  }
  expect((await cloud.find(search, environment)).failures[0]).toContain(
    'RequestExpired: Request has expired.',
  )
  expect(await cloud.find(search, environment)).toEqual({ addresses: ['10.0.0.1'], failures: [] })
  expect(cloud.asked.at(-1)?.headers.authorization).toMatch(/AKID2\/\d{8}\/ap-south-1\/ec2\/aws4_request/)
})

test('credentials also come from the environment, a file, a container or a web identity', async () => {
  const cloud = await MockCloud.start(host, ({ path, body, headers }) => {
    if (path === '/role') return ofContainer(headers)
    if (body.includes('AssumeRoleWithWebIdentity')) {
      const id = new URLSearchParams(body).get('WebIdentityToken')
      return `<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
        <AccessKeyId>web-${id}</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration>
        </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`
    }
    return page([instance('<privateIpAddress>10.0.0.1</privateIpAddress>')])
  })
  const profiles =
    '[default]\naws_access_key_id = a\naws_secret_access_key = b\n[other]\naws_access_key_id=file\naws_secret_access_key=s\n'
  const sources: readonly [string, Record<string, string>][] = [
    ['variable', { AWS_ACCESS_KEY_ID: 'variable', AWS_SECRET_ACCESS_KEY: 's' }],
    ['file', { AWS_SHARED_CREDENTIALS_FILE: cloud.write('c', profiles), AWS_PROFILE: 'other' }],
    [
      'container-secret',
      {
        AWS_CONTAINER_CREDENTIALS_FULL_URI: `${cloud.origin}/role`,
        AWS_CONTAINER_AUTHORIZATION_TOKEN: 'secret',
      },
    ],
    [
      'web-jwt',
      {
        AWS_WEB_IDENTITY_TOKEN_FILE: cloud.write('jwt', 'jwt\n'),
        AWS_ROLE_ARN: 'arn:aws:iam::1:role/a',
        AWS_ENDPOINT_URL_STS: cloud.origin,
      },
    ],
  ]
  for (const [id, environment] of sources) {
    const found = await cloud.find(`${search} region=r endpoint=${cloud.origin}`, environment)
    expect(found).toEqual({ addresses: ['10.0.0.1'], failures: [] })
    expect(cloud.asked.at(-1)?.headers.authorization).toContain(`Credential=${id}/`)
  }
})

test('tasks of ECS are found in all clusters, a hundred at a time', async () => {
  const arns = Array.from({ length: 150 }, (_, at) => `arn:${at}`)
  const cloud = await MockCloud.start(host, ({ headers, body, path }) => {
    if (path === '/v4/task') return { TaskARN: 'arn:aws:ecs:us-west-2:000000000000:task/a/b' }
    const action = String(headers['x-amz-target']).replace('AmazonEC2ContainerServiceV20141113.', '')
    const {
      nextToken,
      tasks = [],
      cluster,
    } = JSON.parse(body) as {
      readonly nextToken?: string
      readonly tasks?: readonly string[]
      readonly cluster?: string
    }
    if (action === 'ListClusters')
      return nextToken ? { clusterArns: ['b'] } : { clusterArns: ['a'], nextToken: 'n' }
    if (action === 'ListTasks') {
      if (cluster === 'b') return { taskArns: [] }
      return nextToken ? { taskArns: arns.slice(100) } : { taskArns: arns.slice(0, 100), nextToken: 'n' }
    }
    if (tasks.length > 100) return { status: 400, body: { __type: 'InvalidParameterException' } }
    return {
      tasks: tasks.map((arn) => ({
        taskArn: arn,
        desiredStatus: 'RUNNING',
        tags: [{ key: 'role', value: arn === 'arn:1' ? 'other' : 'consul server' }],
        attachments: [{ details: [{ name: 'privateIPv4Address', value: `10.0.0.${arn.slice(4)}` }] }],
      })),
    }
  })
  const credentials = 'access_key_id=a secret_access_key=b'
  const environment = {
    ECS_CONTAINER_METADATA_URI_V4: `${cloud.origin}/v4`,
    AWS_ENDPOINT_URL_ECS: cloud.origin,
  }
  const { addresses, failures } = await cloud.find(`${search} service=ecs ${credentials}`, environment)
  expect(failures).toEqual([])
  expect(addresses).toHaveLength(149)
  expect(addresses).not.toContain('10.0.0.1')
  expect(cloud.asked.at(-1)?.headers.authorization).toContain('/us-west-2/ecs/')
})

const issued = (action: string, id: string): string =>
  `<${action}Response><${action}Result><Credentials><AccessKeyId>${id}</AccessKeyId>
  <SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration></Credentials></${action}Result></${action}Response>`

/** EC2, STS and the metadata service. `use` resolves with the access key that signed the search, or with the failure. */
async function account(token: () => string | object | undefined = () => 'session') {
  const cloud = await MockCloud.start(host, ({ path, body, headers }) => {
    if (path === '/latest/api/token') return token()
    if (path.endsWith('/security-credentials/')) return 'role'
    if (path.endsWith('/security-credentials/role')) return { AccessKeyId: 'host', SecretAccessKey: 's' }
    if (path === '/role') return ofContainer(headers)
    if (path === '/federation/credentials') {
      const accessKeyId = `signed-on-${String(headers['x-amz-sso_bearer_token'])}`
      return { roleCredentials: { accessKeyId, secretAccessKey: 's', sessionToken: 't', expiration: 4e12 } }
    }
    if (path === '/token') return { accessToken: `new-${JSON.parse(body).refreshToken}`, expiresIn: 3_600 }
    const { Action = '', RoleArn, WebIdentityToken } = Object.fromEntries(new URLSearchParams(body))
    if (Action.startsWith('AssumeRole'))
      return issued(Action, `${RoleArn}-of-${WebIdentityToken ?? signerOf(headers)}`)
    return page([instance('<privateIpAddress>10.0.0.1</privateIpAddress>')])
  })
  // The SDK looks for the sessions and the endpoints of single sign-on in the environment of the process.
  vi.stubEnv('HOME', cloud.folder)
  vi.stubEnv('AWS_ENDPOINT_URL', cloud.origin)
  vi.stubEnv('AWS_EC2_METADATA_SERVICE_ENDPOINT', cloud.origin)
  onTestFinished(() => void vi.unstubAllEnvs())
  const use = async (environment: Record<string, string> = {}, options = ''): Promise<string | undefined> => {
    const endpoints = { AWS_EC2_METADATA_SERVICE_ENDPOINT: cloud.origin, AWS_ENDPOINT_URL_STS: cloud.origin }
    const { failures } = await cloud.find(`${search} region=r endpoint=${cloud.origin} ${options}`, {
      ...endpoints,
      ...environment,
    })
    return failures[0] ?? signerOf(cloud.asked.at(-1)?.headers ?? {})
  }
  return { cloud, use }
}

const signerOf = (headers: Asked['headers']): string | undefined =>
  /Credential=([^/]+)/.exec(headers.authorization ?? '')?.[1]

test.each([403, 404, 405, undefined])('a token request that ends with %s leads to IMDSv1', async (status) => {
  const { cloud, use } = await account(() => (status === undefined ? undefined : { status, body: '' }))
  expect(await use()).toBe('host')
  expect(cloud.asked.filter(({ headers }) => 'x-aws-ec2-metadata-token' in headers)).toEqual([])
})

test('IMDSv1 can be forbidden, and an instance that refuses it is explained', async () => {
  const { cloud, use } = await account(() => ({ status: 403, body: '' }))
  expect(await use({ AWS_EC2_METADATA_V1_DISABLED: 'true' })).toContain('returned status 403')
  cloud.answer = ({ method }) => ({ status: method === 'PUT' ? 403 : 401, body: '' })
  expect(await use()).toContain("raise the instance's hop limit")
})

test("the file with a container's token has priority over the variable", async () => {
  const { cloud, use } = await account()
  const environment = {
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${cloud.origin}/role`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN: 'variable',
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: cloud.write('token', 'file\n'),
  }
  expect(await use(environment)).toBe('container-file')
})

const keysOf = (id: string): string => `aws_access_key_id = ${id} ; old\r\naws_secret_access_key = s\r\n`
const config = (jwt: string): string => `
[default] # prod
${keysOf('usual')}
[profile plain]
s3 =
  role_arn = nested
${keysOf('plain')}
[profile process]
credential_process = echo '{"Version":1,"AccessKeyId":"printed","SecretAccessKey":"s"}'
[profile role]
role_arn = a
source_profile = plain
[profile chain]
role_arn = b
source_profile = role
[profile itself]
role_arn = c
source_profile = itself
${keysOf('own')}
[profile on-host]
role_arn = d
credential_source = Ec2InstanceMetadata
[profile web]
role_arn = e
web_identity_token_file = ${jwt}
[profile region]
region = r
[profile half]
aws_access_key_id = a
credential_process = exit 1
[profile sso]
sso_session = work
sso_account_id = 1
sso_role_name = joiner
[sso-session work]
sso_region = r
sso_start_url = https://work.example
[profile upper]
AWS_ACCESS_KEY_ID = upper
AWS_SECRET_ACCESS_KEY = s
[profile after-process]
role_arn = f
source_profile = variables
[profile variables]
credential_process = echo "{\\"AccessKeyId\\":\\"$NODE_OPTIONS\\",\\"SecretAccessKey\\":\\"s\\"}"
[profile orphan]
source_profile = plain
[profile failing]
credential_process = echo expired >&2 && exit 3
[profile loop]
role_arn = a
source_profile = loop
[profile no-source]
role_arn = a
`

test.each([
  ['', /^usual$/],
  ['plain', /^plain$/],
  ['process', /^printed$/],
  ['role', /^a-of-plain$/],
  ['chain', /^b-of-a-of-plain$/],
  ['itself', /^c-of-own$/],
  ['on-host', /^d-of-host$/],
  ['web', /^e-of-jwt$/],
  ['region', /^host$/],
  ['upper', /^upper$/],
])('the profile "%s" leads to %s', async (AWS_PROFILE, outcome) => {
  const { cloud, use } = await account()
  const AWS_CONFIG_FILE = cloud.write('config', config(cloud.write('jwt', 'jwt')))
  expect(await use({ AWS_PROFILE, AWS_CONFIG_FILE })).toMatch(outcome)
})

test('keys come before a web identity, and that before a profile and the container', async () => {
  const { cloud, use } = await account()
  const container = {
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${cloud.origin}/role`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN: 't',
  }
  const profile = { ...container, AWS_PROFILE: 'plain', AWS_CONFIG_FILE: cloud.write('config', config('')) }
  const web = { ...profile, AWS_ROLE_ARN: 'a', AWS_WEB_IDENTITY_TOKEN_FILE: cloud.write('jwt', 'jwt') }
  const all = { ...web, AWS_ACCESS_KEY_ID: 'variable', AWS_SECRET_ACCESS_KEY: 's' }
  const signers = [await use(all, 'access_key_id=option secret_access_key=s')]
  for (const environment of [all, web, profile, container, {}]) signers.push(await use(environment))
  expect(signers).toEqual(['option', 'variable', 'a-of-jwt', 'plain', 'container-t', 'host'])
})

test("credential_process gets the application's variables, also as the source of a role", async () => {
  const { cloud, use } = await account()
  const profile = { AWS_PROFILE: 'after-process', AWS_CONFIG_FILE: cloud.write('config', config('')) }
  expect(await use({ ...profile, PROCONSUL_KEPT_NODE_OPTIONS: 'kept' })).toBe('f-of-kept')
})

test.each([
  ['2100-01-01T00:00:00Z', 'signed-on-stored'],
  ['2000-01-01T00:00:00Z', 'signed-on-new-refresh'],
])('a single sign-on that lasts until %s leads to %s', async (expiresAt, signer) => {
  const { cloud, use } = await account()
  const session = {
    accessToken: 'stored',
    expiresAt,
    clientId: 'c',
    clientSecret: 's',
    refreshToken: 'refresh',
  }
  mkdirSync(join(cloud.folder, '.aws/sso/cache'), { recursive: true })
  cloud.write(
    `.aws/sso/cache/${createHash('sha1').update('work').digest('hex')}.json`,
    JSON.stringify(session),
  )
  cloud.write('.aws/config', config(''))
  expect(await use({ AWS_PROFILE: 'sso' })).toBe(signer)
})

test('a refusal of STS is reported with its reason', async () => {
  const { cloud, use } = await account()
  cloud.answer = () => ({ status: 403, body: refusal('AccessDenied', 'Not authorized.') })
  expect(await use({ AWS_PROFILE: 'role', AWS_CONFIG_FILE: cloud.write('config', config('')) })).toBe(
    `aws: ${cloud.origin}/ returned status 403: AccessDenied: Not authorized.`,
  )
})

test("a container's token is not sent in plain text to an address that the SDK does not know as local", async () => {
  const { cloud, use } = await account()
  // The mock itself, in a notation that does not count as loopback.
  const url = `http://[::ffff:${host}]:${new URL(cloud.origin).port}/role`
  const failure = await use({
    AWS_CONTAINER_CREDENTIALS_FULL_URI: url,
    AWS_CONTAINER_AUTHORIZATION_TOKEN: 't',
  })
  expect(failure).toMatch(/AWS_CONTAINER_CREDENTIALS_FULL_URI.*must either be HTTPS/)
  expect(cloud.asked).toEqual([])
})

test.each<[string | Record<string, string>, string]>([
  ['access_key_id=a', 'access_key_id is set; set secret_access_key too'],
  ['secret_access_key=s', 'secret_access_key is set; set access_key_id too'],
  ['session_token=t', 'session_token is set; set access_key_id and secret_access_key too'],
  [{ AWS_ACCESS_KEY_ID: 'a' }, 'AWS_ACCESS_KEY_ID is set; set AWS_SECRET_ACCESS_KEY too'],
  [{ AWS_SECRET_ACCESS_KEY: 's' }, 'AWS_SECRET_ACCESS_KEY is set; set AWS_ACCESS_KEY_ID too'],
  [{ AWS_ROLE_ARN: 'a' }, 'AWS_ROLE_ARN is set; set AWS_WEB_IDENTITY_TOKEN_FILE too'],
  [{ AWS_WEB_IDENTITY_TOKEN_FILE: '/nonexistent' }, 'is set; set AWS_ROLE_ARN too'],
  [
    { AWS_WEB_IDENTITY_TOKEN_FILE: '/nonexistent', AWS_ROLE_ARN: 'a' },
    'token from /nonexistent (ENOENT); check',
  ],
  [{ AWS_SHARED_CREDENTIALS_FILE: '/nonexistent' }, 'cannot read /nonexistent (ENOENT); check'],
  [
    { AWS_PROFILE: 'region', AWS_CONTAINER_AUTHORIZATION_TOKEN: 't' },
    'set AWS_CONTAINER_CREDENTIALS_FULL_URI too',
  ],
  [{ AWS_PROFILE: 'plian' }, 'the AWS profile "plian" is not in '],
  [
    { AWS_PROFILE: 'half' },
    'aws_access_key_id is set in the AWS profile "half"; set aws_secret_access_key too',
  ],
  [{ AWS_PROFILE: 'my team' }, 'the AWS profile "my team" has a space in its name; rename it'],
  [{ AWS_PROFILE: 'sso' }, 'aws sso login'],
  [{ AWS_PROFILE: 'failing' }, '"failing" failed (3) expired'],
  [{ AWS_PROFILE: 'loop' }, 'is its own source_profile; give it keys'],
  [{ AWS_PROFILE: 'no-source' }, 'has role_arn, but no credentials; set source_profile'],
  [{ AWS_PROFILE: 'orphan' }, 'has source_profile; set role_arn too'],
  [{ AWS_PROFILE: 'on-host', AWS_EC2_METADATA_DISABLED: 'true' }, 'AWS_EC2_METADATA_DISABLED is set'],
])('%j is an error, and never selects the next identity', async (broken, error) => {
  const { cloud, use } = await account()
  const usable = { AWS_CONFIG_FILE: cloud.write('config', config('')) }
  const outcome = typeof broken === 'string' ? use(usable, broken) : use({ ...usable, ...broken })
  expect(await outcome).toContain(error)
  expect(cloud.asked).toEqual([])
})

test.each<[string, BufferEncoding, string]>([
  ['[default]\naws_access_key_id: a\naws_secret_access_key: s', 'utf8', 'write "aws_access_key_id = VALUE"'],
  ['[default]\naws_access_key_id = a\naws_secret_access_key = s', 'utf16le', 'save it as UTF-8'],
  ['[ default ]\naws_access_key_id = a\naws_secret_access_key = s', 'utf8', 'write "[default]"'],
  ['[profile  default]\naws_access_key_id = a\naws_secret_access_key = s', 'utf8', 'write "[default]"'],
  ['[default]\nROLE_ARN : a', 'utf8', 'write "ROLE_ARN = VALUE"'],
  ['\uFEFF[default]\naws_access_key_id = a\naws_secret_access_key = s', 'utf16le', 'save it as UTF-8'],
])(
  'the credentials file %j in %s is an error, and never selects the next identity',
  async (text, encoding, error) => {
    const { cloud, use } = await account()
    const file = cloud.write('credentials', '')
    writeFileSync(file, text, encoding)
    const container = { AWS_CONTAINER_CREDENTIALS_FULL_URI: `${cloud.origin}/role` }
    const outcome = await use({ ...container, AWS_SHARED_CREDENTIALS_FILE: file })
    expect(outcome).toContain(`${file}: `)
    expect(outcome).toContain(error)
    expect(cloud.asked).toEqual([])
  },
)
