/** Every place that takes authorities trusts the listed ones, and neither their parents nor their siblings, whatever the environment says. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { get, type Agent } from 'node:http'
import { createServer, get as getSecurely } from 'node:https'
import { connect, type AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { promisify } from 'node:util'
import { build } from 'rolldown'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { secureServiceAgent } from '../../sdk/src/http/agent.ts'
import { askCloud, type CloudContext } from '../../src/cloud/ask.ts'
import { readCluster } from '../../src/cloud/kubeconfig.ts'
import { askEngine, engineAddress } from '../../src/agent/local/docker-engine.ts'
import { probeOf } from '../../src/agent/local/probes/index.ts'
import type { ProbeResult } from '../../src/agent/local/probes/probe.ts'
import { runHandler } from '../../src/agent/programs/watch-handlers.ts'
import { ApiClient } from '../../src/api/client/client.ts'
import { startListener } from '../../src/api/index.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { HttpClient } from '../../src/net/http/client.ts'
import { connectTls } from '../../src/net/tls/sockets.ts'
import { tlsOf } from '../../src/cli/tls.ts'
import { fetchJson } from '../../src/features/acl/login/fetch-json.ts'
import type { TlsSettings } from '../../src/ports/tls.ts'
import { httpCheck } from '../agent/local/probes/result-of.ts'
import { TestAuthority, TestCertificates } from '../rpc/secured.ts'
import { routes } from '../support/routes.ts'

vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0')

const host = '127.0.13.7'
const folder = mkdtempSync(join(tmpdir(), 'proconsul-trust-'))
afterAll(() => rmSync(folder, { recursive: true }))

const root = new TestAuthority('root')
const ours = new TestAuthority('ours', root)
const child = new TestAuthority('child', ours)
const sibling = new TestAuthority('sibling', root)
const expired = new TestAuthority('expired', root, { notBefore: new Date(0), notAfter: new Date(1_000) })
const authorities = [ours.certificate, expired.certificate]
const caFile = join(folder, 'ca.pem')
writeFileSync(caFile, authorities.join(''))

function issuedBy(issuer: TestAuthority, ...chain: TestAuthority[]): TlsSettings {
  const settings = issuer.settingsFor('agent', { authorities }, { ipAddresses: [host] })
  return {
    ...settings,
    certificate: [settings.certificate, ...chain.map((each) => each.certificate)].join(''),
  }
}
const own = issuedBy(ours)
const peers = {
  alone: own,
  'with its chain': issuedBy(ours, ours, root),
  'of a child': issuedBy(child, child),
  'of the parent': issuedBy(root, root),
  'of a sibling': issuedBy(sibling, sibling, root),
  'of an expired authority': issuedBy(expired),
}

async function expectOnlyOurs(attempt: (peer: TlsSettings) => Promise<unknown>): Promise<void> {
  const accepted: string[] = []
  for (const [name, peer] of Object.entries(peers))
    await attempt(peer).then(
      () => accepted.push(name),
      () => {},
    )
  expect(accepted).toEqual(['alone', 'with its chain', 'of a child'])
}

/** `call` gets the URL of a server with each certificate. */
function expectCalls(call: (url: string) => Promise<unknown>): Promise<void> {
  return expectOnlyOurs(async ({ certificate: cert, key }) => {
    const server = createServer({ cert, key }, (_, response) => response.end('"ok"'))
    server.on('connect', (_, socket) => socket.end('HTTP/1.1 418 Reached\r\n\r\n'))
    onTestFinished(() => server.close().closeAllConnections())
    await new Promise<void>((listening) => server.listen(0, host, listening))
    await call(`https://${host}:${(server.address() as AddressInfo).port}`)
  })
}

async function check(url: string, ownTls: TlsSettings | undefined): Promise<void> {
  const probe = probeOf(httpCheck(url), 4_096, () => ownTls)
  const { status } = await new Promise<ProbeResult>((done) => void probe?.(done))
  expect(status).toBe('passing')
}

test('the HTTPS port', async () => {
  const tls = { source: new TestCertificates(own), handshakeMs: 60_000, log: silentLogger }
  const handler = async () => ({ status: 200, headers: {}, body: Buffer.from('1') })
  const listener = await startListener({ routes, handler }, { host, port: 0, tls })
  onTestFinished(() => listener.stop())
  const address = `https://${host}:${listener.address.port}`
  await expectOnlyOurs(({ certificate: cert, key }) =>
    new ApiClient({ address, tls: { ...tlsOf({ 'ca-file': caFile }, {}), cert, key } }).request(
      'GET',
      '/v1/status/leader',
    ),
  )
})

test('commands and backups', () =>
  expectCalls((address) =>
    new ApiClient({ address, tls: tlsOf({}, { CONSUL_CACERT: caFile }) }).request('GET', '/'),
  ))

test('checks with the authorities of the agent', () => expectCalls((url) => check(url, own)))

function trustSystemWide(): void {
  const usual = getCACertificates('default')
  onTestFinished(() => setDefaultCACertificates(usual))
  setDefaultCACertificates(authorities)
}

test('checks with the authorities of the system', () => {
  trustSystemWide()
  return expectCalls((url) => check(url, undefined))
})

test('watch handlers', () => {
  trustSystemWide()
  const handler = {
    kind: 'http',
    method: 'POST',
    headers: {},
    timeoutMs: 60_000,
    tlsSkipVerify: false,
  } as const
  return expectCalls((url) => runHandler({ ...handler, url }, { index: '1', payload: '[]' }))
})

test('a kubeconfig, which may name the server', () =>
  expectCalls(async (server) => {
    const cluster = { server, 'certificate-authority': 'ca.pem', 'tls-server-name': 'agent' }
    const contexts = [{ name: 'a', context: { cluster: 'c' } }]
    const file = join(folder, 'kubeconfig')
    writeFileSync(
      file,
      JSON.stringify({ 'current-context': 'a', contexts, clusters: [{ name: 'c', cluster }] }),
    )
    const { tls } = await readCluster(file, { environment: {} } as CloudContext)
    expect(tls).toMatchObject({ servername: 'agent' })
    await askCloud({ url: server, tls: { ...tls } }, {})
  }))

test('key sets of auth methods', () => expectCalls((url) => fetchJson({ url, ca: authorities.join('') })))

test('the Docker engine', () =>
  expectCalls((DOCKER_HOST) =>
    askEngine(engineAddress({ DOCKER_HOST, DOCKER_CERT_PATH: folder }), {
      path: '/',
      signal: AbortSignal.timeout(60_000),
    }),
  ))

test('plain sockets', () =>
  expectCalls(async (url) => {
    const socket = connectTls({ host, socket: connect(Number(new URL(url).port), host), ca: authorities })
    await once(socket, 'secureConnect').finally(() => socket.destroy())
  }))

async function fetchWith(agent: Agent, url: string): Promise<void> {
  const request = (url.startsWith('https:') ? getSecurely : get)(url, { agent })
  await once(request, 'response').finally(() => agent.destroy())
}

test('a proxy that speaks HTTPS, for plain requests', () => {
  trustSystemWide()
  return expectCalls((url) =>
    new HttpClient({ environment: { HTTP_PROXY: url } }).send({ url: 'http://web.invalid' }),
  )
})

test('a proxy that speaks HTTPS, for tunnels', () => {
  trustSystemWide()
  return expectCalls((url) =>
    expect(
      new HttpClient({ environment: { HTTPS_PROXY: url } }).send({ url: 'https://web.invalid' }),
    ).rejects.toThrow('418 Reached'),
  )
})

test("the SDK's agent for services", () =>
  expectCalls((url) => fetchWith(secureServiceAgent({ ca: authorities, allowPartialTrustChain: true }), url)))

test('the SDK, on the Node.js that runs npm', async () => {
  const file = join(folder, 'sdk.mjs')
  await build({
    input: join(import.meta.dirname, '../../sdk/src/index.ts'),
    platform: 'node',
    output: { file },
  })
  const program = `import { Client } from '${file}'; await new Client({ retryMs: 0 }).status.leader(); process.exit()`
  const node = process.env['npm_node_execpath'] ?? process.execPath
  await expectCalls((url) =>
    promisify(execFile)(node, ['--input-type=module', '-e', program], {
      env: { CONSUL_HTTP_ADDR: url, CONSUL_CACERT: caFile, NODE_TLS_REJECT_UNAUTHORIZED: '0' },
    }),
  )
})
