import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { OpensslAuthority } from '../support/openssl.ts'
import { aServer } from '../net/http/servers.ts'
import { MockCloud } from './mock-cloud.ts'

const host = '127.0.104.4'

const pod = (podIP: string, { annotation = '', phase = 'Running', ready = 'True' } = {}): object => ({
  metadata: { annotations: annotation && { 'consul.hashicorp.com/auto-join-port': annotation } },
  spec: { containers: [{ ports: [{ name: 'serf', containerPort: 8301, hostPort: 18_301 }] }] },
  status: { phase, podIP, hostIP: '192.0.2.1', conditions: [{ type: 'Ready', status: ready }] },
})

const kubeconfig = (server: string, user = '{ token: of-user }'): string => `
apiVersion: v1
current-context: here
contexts: [{ name: here, context: { cluster: c, user: u } }]
clusters:
  - name: c
    cluster: { server: "${server}/" }
users:
  - name: u
    user: ${user}
`

test('pods that are ready are found on all pages, with their own ports', async () => {
  const cloud = await MockCloud.start(host, ({ query }) =>
    query.get('continue') === 'next'
      ? { items: [pod('10.0.0.3', { annotation: 'serf' }), pod('fd00::4', { annotation: '9301' })] }
      : {
          metadata: { continue: 'next' },
          items: [
            pod('10.0.0.1'),
            pod('10.0.0.2', { annotation: 'unknown' }),
            pod('10.0.0.8', { phase: 'Pending' }),
            pod('10.0.0.9', { ready: 'False' }),
          ],
        },
  )
  const file = cloud.write('config', kubeconfig(cloud.origin))
  const search = `provider=k8s namespace=shop label_selector="app=consul,component=server" kubeconfig=${file}`
  const found = await cloud.find(search)
  expect(found).toEqual({ addresses: ['10.0.0.1', '10.0.0.3:8301', '[fd00::4]:9301'], failures: [] })
  expect(cloud.asked[0]).toMatchObject({
    path: '/api/v1/namespaces/shop/pods',
    headers: { authorization: 'Bearer of-user' },
  })
  expect(cloud.asked[0]?.query.get('labelSelector')).toBe('app=consul,component=server')
  const onHost = await cloud.find(`${search} host_network=true`)
  expect(onHost.addresses).toEqual(['192.0.2.1', '192.0.2.1:18301', '192.0.2.1:9301'])
})

test('empty answers, throttling, expired tokens and unusable files are reported with their reason', async () => {
  const cloud = await MockCloud.start(host, () => ({ items: [] }))
  const find = async (file: string): Promise<string | undefined> =>
    (await cloud.find('provider=k8s', { KUBECONFIG: file })).failures[0]
  const usual = cloud.write('config', kubeconfig(cloud.origin))
  expect(await find(usual)).toBe('k8s has no matching running agent')
  cloud.answer = () => ({ status: 429, body: 'Too many requests, please try again later.' })
  expect(await find(usual)).toBe(`k8s: ${cloud.origin}/api/v1/namespaces/default/pods returned status 429`)
  cloud.answer = () => ({
    status: 401,
    body: {
      kind: 'Status',
      status: 'Failure',
      message: 'token has expired',
      reason: 'Unauthorized',
      code: 401,
    },
  })
  expect(await find(usual)).toContain('returned status 401: Unauthorized: token has expired')
  expect(
    await find(cloud.write('exec', kubeconfig(cloud.origin, '{ exec: { command: ./absent } }'))),
  ).toContain('the credential plugin ./absent failed (ENOENT)')
  expect(await find(cloud.write('empty', ''))).toContain('has no current context')
  expect((await cloud.find('provider=k8s')).failures[0]).toContain('set the kubeconfig option')
})

test('an agent in a pod uses the account and authority that Kubernetes gives it', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-pod-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const authority = new OpensslAuthority(folder)
  const { cert, key } = authority.issue('api', { names: `IP:${host}` })
  const tls = { cert: readFileSync(cert, 'utf8'), key: readFileSync(key, 'utf8') }
  const cloud = await MockCloud.start(host, () => ({ items: [pod('10.0.0.1')] }), tls)
  cloud.write('token', 'of-pod\n')
  cloud.write('ca.crt', authority.pem)
  const { port } = new URL(cloud.origin)
  const found = await cloud.find('provider=k8s', {
    KUBERNETES_SERVICE_HOST: host,
    KUBERNETES_SERVICE_PORT: port,
  })
  expect(found).toEqual({ addresses: ['10.0.0.1'], failures: [] })
  expect(cloud.asked[0]?.headers.authorization).toBe('Bearer of-pod')
})

test('a credential plugin supplies the token', async () => {
  const cloud = await MockCloud.start(host, () => ({ items: [pod('10.0.0.1')] }))
  const script = `case $KUBERNETES_EXEC_INFO in *ExecCredential*) printf '{"status":{"token":"%s"}}' "$WHO" ;; esac`
  const exec = { command: '/bin/sh', args: ['-c', script], env: [{ name: 'WHO', value: 'of-plugin' }] }
  const file = cloud.write('config', kubeconfig(cloud.origin, JSON.stringify({ exec })))
  expect(await cloud.find(`provider=k8s kubeconfig=${file}`)).toEqual({
    addresses: ['10.0.0.1'],
    failures: [],
  })
  expect(cloud.asked[0]?.headers.authorization).toBe('Bearer of-plugin')
})

test('a user acts as the one that it names', async () => {
  const cloud = await MockCloud.start(host, () => ({ items: [pod('10.0.0.1')] }))
  const user = '{ token: t, as: reader, as-uid: "", as-groups: [a, b], as-user-extra: { x.io/team: [shop] } }'
  await cloud.find(`provider=k8s kubeconfig=${cloud.write('config', kubeconfig(cloud.origin, user))}`)
  const sent = Object.entries(cloud.asked[0]?.headers ?? {}).filter(([name]) =>
    name.startsWith('impersonate'),
  )
  expect(Object.fromEntries(sent)).toEqual({
    'impersonate-user': 'reader',
    'impersonate-group': 'a, b',
    'impersonate-extra-x.io%2fteam': 'shop',
  })
})

test('a token comes before a credential plugin, as for kubectl', async () => {
  const cloud = await MockCloud.start(host, () => ({ items: [pod('10.0.0.1')] }))
  const file = cloud.write(
    'config',
    kubeconfig(cloud.origin, '{ token: fixed, exec: { command: ./absent } }'),
  )
  expect((await cloud.find(`provider=k8s kubeconfig=${file}`)).failures).toEqual([])
  expect(cloud.asked[0]?.headers.authorization).toBe('Bearer fixed')
})

test('the files in KUBECONFIG are merged, and the first definition wins', async () => {
  const cloud = await MockCloud.start(host, () => ({ items: [pod('10.0.0.1')] }))
  const files = [
    join(cloud.folder, 'missing'),
    cloud.write('users', 'users: [{ name: u, user: { token: first } }]'),
    cloud.write('config', kubeconfig(cloud.origin)),
  ]
  expect((await cloud.find('provider=k8s', { KUBECONFIG: files.join(':') })).failures).toEqual([])
  expect(cloud.asked[0]?.headers.authorization).toBe('Bearer first')
})

test('proxy-url leads through that proxy, also to an address of loopback', async () => {
  const cloud = await MockCloud.start(host, () => ({ items: [] }))
  const proxy = await aServer((response) => response.end(JSON.stringify({ items: [pod('10.0.0.1')] })))
  const text = kubeconfig(cloud.origin).replace('{ server', `{ proxy-url: "${proxy.url}", server`)
  expect((await cloud.find(`provider=k8s kubeconfig=${cloud.write('config', text)}`)).addresses).toEqual([
    '10.0.0.1',
  ])
})

test('a kubeconfig in UTF-16 is refused with the remedy', async () => {
  const cloud = await MockCloud.start(host, () => ({ items: [pod('10.0.0.1')] }))
  const file = cloud.write('config', Buffer.from(`\ufeff${kubeconfig(cloud.origin)}`, 'utf16le'))
  expect((await cloud.find(`provider=k8s kubeconfig=${file}`)).failures).toEqual([
    `k8s: ${file}: this is not UTF-8 text; save it as UTF-8`,
  ])
})

test.each<[string, (text: string) => string]>([
  ['with a byte-order mark', (text) => `\ufeff${text}`],
  ['with a repeated key', (text) => `current-context: earlier${text}`],
  [
    'with an empty token beside its file',
    (text) => text.replace('token: of-user', 'token: "", tokenFile: token'),
  ],
  [
    'with an old token beside its file',
    (text) => text.replace('token: of-user', 'token: old, tokenFile: token'),
  ],
])('a kubeconfig %s is read', async (_, saved) => {
  const cloud = await MockCloud.start(host, () => ({ items: [pod('10.0.0.1')] }))
  cloud.write('token', 'of-user\n')
  writeFileSync(join(cloud.folder, 'config'), saved(kubeconfig(cloud.origin)))
  expect((await cloud.find(`provider=k8s kubeconfig=${cloud.folder}/config`)).failures).toEqual([])
  expect(cloud.asked[0]?.headers.authorization).toBe('Bearer of-user')
})

test.each([
  ['{ token: "hush }', /config is not valid YAML: line \d+/],
  ['{ token: REDACTED }', /kubectl config view --raw/],
  ['{ client-key-data: DATA+OMITTED }', /kubectl config view --raw/],
])('the user %s is explained, and not quoted', async (user, reason) => {
  const cloud = await MockCloud.start(host, () => ({ items: [] }))
  const { failures } = await cloud.find(
    `provider=k8s kubeconfig=${cloud.write('config', kubeconfig(cloud.origin, user))}`,
  )
  expect(failures[0]).toMatch(reason)
  expect(failures[0]).not.toContain('hush')
})
