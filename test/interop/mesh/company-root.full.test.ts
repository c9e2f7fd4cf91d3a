/** With a company's issuing authority as the root, every kind of proxy calls every other, also through two rotations. */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect as connectHttp2 } from 'node:http2'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { leaf, roots, trustedPem } from '../../../src/features/mesh/ca/records.ts'
import { run } from '../../support/agent-process.ts'
import { Company } from '../../support/company-authority.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { ProxyProcess } from '../../support/proxy-process.ts'
import { need, Program } from '../program.ts'
import { EnvoyMesh, Traffic } from './envoy-mesh.ts'
import { buildPeers, languages, Peer, startBackend } from './grpc/peers.ts'

const net = await claimNet()
const mesh = new EnvoyMesh(net)
const { host, agent } = mesh
const company = new Company()
const first = company.issuingAuthority({ name: 'Issuing CA 1' })
const second = company.issuingAuthority({ name: 'Issuing CA 2', key: '-algorithm RSA' })
const third = company.issuingAuthority({
  name: 'Issuing CA 3',
  extensions: { basicConstraints: 'critical,CA:TRUE,pathlen:0' },
})

/** Consul's own proxy stands for all programs with Go's verifier. */
const sidecars = ['builtin', 'envoy', 'golang'] as const
const services: readonly string[] = [...sidecars, ...languages]
/** Java listens on all addresses, so the ports differ between nets too. */
const portOf = (service: string): number => 24_000 + 8 * Number(net.split('.')[2]) + services.indexOf(service)
const upstreamPort = (from: string, to: string): number =>
  9000 + 10 * services.indexOf(from) + services.indexOf(to)

const traffic = new Traffic()
const peers = new Map<string, Peer>()
const running: (ProxyProcess | Program)[] = []
const backend = await startBackend('behind', host)

const setRoot = (Config: object, more: object = {}): Promise<unknown> =>
  agent.put('/v1/connect/ca/configuration', { Provider: 'consul', Config, ...more })

async function startSidecars(): Promise<void> {
  for (const name of sidecars) {
    const Upstreams = services.map((to) => mesh.upstream(to, upstreamPort(name, to)))
    await mesh.register(name, { Port: backend.port })
    await mesh.sidecar(`${name}-proxy`, name, portOf(name), { LocalServicePort: backend.port, Upstreams })
  }
  running.push(new ProxyProcess(host, ['-proxy-id=builtin-proxy']))
  running.push(new ProxyProcess(host, ['-proxy-id=golang-proxy'], need('consul')))
  await mesh.startEnvoys('envoy-proxy')
}

async function startPeer(language: (typeof languages)[number]): Promise<void> {
  const flags = [
    `-http-addr=${host}:8500`,
    `-service=${language}`,
    `-cert-dir=${join(mesh.folder, language)}`,
  ]
  const keeper = new Program('proconsul', ['connect', 'grpc-certificates', ...flags])
  running.push(keeper)
  const { stdout } = await run(['connect', 'grpc-bootstrap', ...flags, `-grpc-addr=${host}:8502`])
  const file = join(mesh.folder, `${language}.json`)
  writeFileSync(file, stdout)
  await mesh.register(language, { Port: portOf(language), Connect: { Native: true } })
  await keeper.ready(async () => keeper.output.includes('wrote the certificate files'))
  peers.set(language, new Peer(language, file, `${host}:${portOf(language)}`))
}

/** Each call opens a connection, and so needs a handshake between the proxies. */
async function callThrough(port: number): Promise<string> {
  const session = connectHttp2(`http://${host}:${port}`).on('error', () => {})
  const headers = {
    ':method': 'POST',
    ':path': '/shop.Shop/Name',
    'content-type': 'application/grpc',
    te: 'trailers',
  }
  try {
    const stream = session.request(headers, { signal: AbortSignal.timeout(20_000) }).end(Buffer.alloc(5))
    return Buffer.concat(await stream.toArray())
      .subarray(7)
      .toString()
  } finally {
    session.destroy()
  }
}

async function attempt(from: string, to: string): Promise<true | string> {
  const peer = peers.get(from)
  const answer = peer ? Object.keys(await peer.call(to, 1)).join() : await callThrough(upstreamPort(from, to))
  return answer === (peers.has(to) ? to : 'behind') || `the answer is "${answer}"`
}

const attempts = Object.fromEntries(
  services.flatMap((from) => services.map((to) => [`${from} => ${to}`, () => attempt(from, to)] as const)),
)

/** Asks as a service with the newest leaf. */
async function issuerShownBy(service: string): Promise<string | undefined> {
  const { certPem: cert, privateKeyPem: key } = leaf.fromJson(
    await agent.get('/v1/agent/connect/ca/leaf/late'),
  )
  const ca = trustedPem(roots.fromJson(await agent.get('/v1/agent/connect/ca/roots')))
  const trust = { ca, allowPartialTrustChain: true, checkServerIdentity: () => undefined }
  const socket = connect({ host, port: portOf(service), cert, key, ALPNProtocols: ['h2'], ...trust })
  try {
    await once(socket, 'secureConnect')
    return socket.getPeerX509Certificate()?.issuer
  } finally {
    socket.destroy()
  }
}

beforeAll(async () => {
  await Promise.all([buildPeers(), mesh.start()])
  // No leaf leads to the generated root.
  await setRoot({ ...first, RootCert: `\uFEFF${first.RootCert}` }, { ForceWithoutCrossSigning: true })
  await mesh.write({ Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'grpc' } })
  await mesh.intend('*', { '*': 'allow' })
  await Promise.all([startSidecars(), ...languages.map(startPeer)])
})
beforeEach(() => {
  onTestFailed(() =>
    console.log(
      mesh.output(),
      ...[...running, ...peers.values()].map(({ output }) => `\n---\n${output.slice(-2_000)}`),
    ),
  )
})
afterAll(async () => {
  await traffic.stop()
  await Promise.all(
    [...running, ...peers.values()].map((each) => ('kill' in each ? each.kill() : each.stop())),
  )
  await mesh.stop()
  backend.server.forceShutdown()
})

test('every proxy calls every other', async () => {
  for (const [name, call] of Object.entries(attempts))
    await eventually(name, async () => {
      expect(await call()).toBe(true)
      return true
    })
})

// Agents spread the renewals after a rotation over 20 s.
test('no call fails through two rotations to other issuing authorities', async () => {
  traffic.start(attempts, 250)
  await setRoot(second)
  await setRoot(third)
  const { subject } = new X509Certificate(third.RootCert)
  for (const service of services)
    await eventually(`${service} shows a new leaf`, async () => (await issuerShownBy(service)) === subject)
  expect(await traffic.takeFailures()).toEqual([])
  expect(await mesh.rejections()).toEqual([])
})
