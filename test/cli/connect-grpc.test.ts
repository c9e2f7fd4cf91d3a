import { spawn, execFileSync } from 'node:child_process'
import { createPublicKey, generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, statSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { writeCertificateFiles } from '../../src/features/mesh/grpc/certificate-files.ts'
import { leafWith, rootsWith } from '../features/mesh/envoy/states.ts'
import { RecordedAgent, runWith } from './fake-environment.ts'

async function connect(line: string, environment = {}) {
  const agent = new RecordedAgent({
    'GET /v1/agent/self': [
      200,
      { xDS: { Ports: { Plaintext: 8502, TLS: -1 } }, DebugConfig: { GRPCAddrs: ['tcp://127.0.0.7:8502'] } },
    ],
    'GET /v1/agent/connect/ca/leaf/web': [403, 'Permission denied'],
  })
  await agent.start()
  onTestFinished(() => agent.stop())
  const outcome = await runWith(['connect', ...line.split(' '), `-http-addr=${agent.address}`], {
    environment,
  })
  return { ...outcome, json: (outcome.code === 0 && JSON.parse(outcome.stdout)) as unknown }
}

test('the bootstrap file has the port that the agent reports, the token and absolute paths', async () => {
  const { json } = await connect('grpc-bootstrap -service=web -cert-dir=certs', {
    CONSUL_HTTP_TOKEN: 'se"cret',
  })
  expect(json).toMatchObject({
    xds_servers: [{ server_uri: '127.0.0.7:8502', channel_creds: [{ type: 'insecure' }] }],
    node: { metadata: { token: 'se"cret', service: 'web' } },
    certificate_providers: { mesh: { config: { private_key_file: resolve('certs/current/key.pem') } } },
  })
})

test('the token file may be a pipe, which can be read only once', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-token-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const pipe = join(folder, 'token')
  execFileSync('mkfifo', [pipe])
  // Later readers get nothing, instead of waiting forever.
  const writer = spawn('sh', ['-c', 'echo secret > "$0"; while :; do : > "$0"; done', pipe])
  onTestFinished(() => void writer.kill())
  const { json } = await connect(`grpc-bootstrap -token-file=${pipe}`)
  expect(json).toMatchObject({ node: { metadata: { token: 'secret' } } })
})

test('the bootstrap file has the right port also if the agent cannot check the token at first', async () => {
  let requests = 0
  const agent = createServer((_, response) => {
    if (++requests > 1) response.end(JSON.stringify({ xDS: { Ports: { Plaintext: 9502, TLS: -1 } } }))
    else response.writeHead(403, { 'X-Proconsul-Error': 'access.unresolved' }).end('Permission denied')
  })
  await once(agent.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void agent.close())
  const { port } = agent.address() as AddressInfo
  const { stdout, stderr } = await runWith(['connect', 'grpc-bootstrap', `-http-addr=127.0.0.1:${port}`])
  expect(JSON.parse(stdout)).toMatchObject({ xds_servers: [{ server_uri: 'localhost:9502' }] })
  expect(stderr).toBe('')
})

test.each([
  ['unix:///run/xds.sock', { server_uri: 'unix:///run/xds.sock' }],
  [':9502', { server_uri: '127.0.0.1:9502' }],
  [
    'https://localhost:8503 -grpc-ca-file=ca.pem',
    {
      server_uri: 'localhost:8503',
      channel_creds: [{ type: 'tls', config: { ca_certificate_file: resolve('ca.pem') } }],
    },
  ],
])('-grpc-addr=%s', async (address, server) => {
  expect((await connect(`grpc-bootstrap -grpc-addr=${address}`)).json).toMatchObject({
    xds_servers: [server],
  })
})

test.each([
  ['grpc-bootstrap -service=web', 'needs both -service and -cert-dir'],
  ['grpc-bootstrap -service=* -cert-dir=certs', 'the name of one service'],
  ['grpc-bootstrap -grpc-addr=localhost', 'expected a host and a port'],
  ['grpc-bootstrap -grpc-addr=https://localhost:8503', '-grpc-ca-file'],
  ['grpc-certificates -cert-dir=certs', 'needs both -service and -cert-dir'],
  ['grpc-certificates -service=web -cert-dir=certs -once', 'Permission denied'],
])('%s is refused', async (line, reason) => {
  const { code, stdout, stderr } = await connect(line)
  expect({ code, stdout }).toEqual({ code: 1, stdout: '' })
  expect(stderr).toContain(reason)
})

test('the key and the certificate fit together at every step of a renewal, and only their owner reads them', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-grpc-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const spki = { type: 'spki', format: 'pem' } as const
  const renew = (): Promise<void> => {
    const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    const privateKeyPem = privateKey.export({ type: 'sec1', format: 'pem' })
    return writeCertificateFiles(folder, {
      leaf: { ...leafWith(publicKey.export(spki)), privateKeyPem },
      roots: rootsWith('root'),
    })
  }
  await renew()
  const seen = new Set<string>()
  for (let round = 0; round < 5; round++) {
    const renewal = renew().then(() => true)
    do {
      const version = realpathSync(join(folder, 'current'))
      const [key = '', certificate = ''] = ['key.pem', 'cert.pem'].map((name) =>
        readFileSync(join(version, name), 'utf8'),
      )
      expect(key).toMatch(/^-----BEGIN PRIVATE KEY/)
      expect(createPublicKey(key).export(spki)).toBe(certificate)
      seen.add(certificate)
    } while (!(await Promise.race([renewal, nextTurn(false)])))
  }
  expect(seen.size).toBeGreaterThanOrEqual(5)
  expect(readdirSync(folder)).toHaveLength(3)
  for (const name of ['key.pem', 'cert.pem', 'roots.pem'])
    expect(statSync(join(folder, 'current', name)).mode & 0o777).toBe(0o600)
})

test.each([
  ['', {}, {}],
  [' -namespace=default', {}, { proconsul_namespace: 'default' }],
  ['', { CONSUL_NAMESPACE: 'default' }, { proconsul_namespace: 'default' }],
])('grpc-bootstrap%s with the variables %j marks its file with %j', async (flag, environment, metadata) => {
  const { json } = await connect(`grpc-bootstrap -grpc-addr=:8502${flag}`, environment)
  expect(json).toHaveProperty('node.metadata', metadata)
})
