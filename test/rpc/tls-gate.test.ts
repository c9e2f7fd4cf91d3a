/** Who gets through the port between agents, and who does not. */
import { X509Certificate } from 'node:crypto'
import { connect } from 'node:net'
import type { PeerCertificate } from 'node:tls'
import { Server } from '@grpc/grpc-js'
import { afterEach, expect, test } from 'vitest'
import { AgentLink, LinkService } from '../../src/agent/link/index.ts'
import { silentLogger } from '../../src/base/logger.ts'
import type { TlsSettings } from '../../src/ports/tls.ts'
import { apiRequest } from '../../src/ports/request.ts'
import { clientAuthorityName } from '../../src/rpc/agent-name.ts'
import { openAgentPort } from '../../src/rpc/agent-port.ts'
import type { CertificateRequest } from '../../src/rpc/certificate.ts'
import { plainText, type Credentials, type OutgoingCredentials } from '../../src/rpc/credentials.ts'
import { streamOptions } from '../../src/rpc/outgoing-stream.ts'
import { eventually } from '../support/eventually.ts'
import { credentialsOf, TestAuthority, TestCertificates, TestRing } from './secured.ts'

const host = '127.0.90.1'
const address = `${host}:8300`
const endings: (() => unknown)[] = []
afterEach(() => {
  for (let end = endings.pop(); end; end = endings.pop()) end()
  lines.length = 0
})

const lines: string[] = []
const write = (sentence: string, { client }: { client?: unknown } = {}): void =>
  void lines.push(`${sentence}, client ${String(client)}`)
const log = { ...silentLogger, debug: write, warn: write }

async function serve(
  credentials: Credentials,
  until = async (_path: string): Promise<void> => {},
): Promise<void> {
  const grpc = new Server(streamOptions)
  const answer = { status: 200, headers: {}, body: Buffer.from('ok') }
  new LinkService((request) => until(request.path).then(() => answer), 'dc1').addTo(grpc)
  const limits = { rpcConnectionsPerClient: 100, rpcHandshakeMs: 60_000 }
  const close = await openAgentPort({ grpc, credentials, log, limits }, { host, port: 8300 })
  endings.push(() => grpc.forceShutdown(), close)
}

function linkWith(credentials: OutgoingCredentials): AgentLink {
  const link = new AgentLink({ log: silentLogger, datacenter: 'dc1', credentials })
  endings.push(() => link.close())
  return link
}

const ask = async (link: AgentLink): Promise<string> =>
  (await link.request(address, apiRequest('GET', '/v1/a'))).body.toString()

/** Links give up a connection that is not open in time, which a busy machine may need. */
const served = (credentials: OutgoingCredentials): Promise<string> =>
  eventually('a new agent is answered', () => ask(linkWith(credentials)))

/** An agent that looks for server `a`. */
const callerWith = (lan: TestRing): Credentials =>
  credentialsOf({ id: 'b', lan, known: { serverAt: () => ({ id: 'a', accepts: ['key'] }) } })
const caller = (...keys: number[]): Credentials => callerWith(new TestRing(...keys))

test('only agents with the same gossip key can connect', async () => {
  await serve(credentialsOf({ lan: new TestRing(1) }))
  expect(await eventually('an agent is answered', () => ask(linkWith(caller(1))))).toBe('ok')
  await expect(ask(linkWith(caller(2)))).rejects.toThrow()
  await expect(ask(linkWith(plainText))).rejects.toThrow()
  await eventually('the log says why', () => lines.some((line) => line.includes('does not use TLS')))
})

test('the log names a caller that closes the connection during the handshake', async () => {
  await serve(credentialsOf({ lan: new TestRing(1) }))
  const socket = connect(8300, host)
  socket.end(Buffer.of(0x16, 3, 1, 0, 200, 1))
  const line = await eventually('it is logged', () => lines.find((line) => line.includes('handshake')))
  expect(line).toContain('client 127.0.0.1')
})

test('a caller is not led to another agent, though that has the key', async () => {
  await serve(credentialsOf({ id: 'other', lan: new TestRing(1) }))
  await expect(ask(linkWith(caller(1)))).rejects.toThrow()
})

test('a new key replaces the old one without closing connections, except those of agents without it', async () => {
  const [ring, ours, stolen] = [new TestRing(1), new TestRing(1), new TestRing(1)]
  const held = Promise.withResolvers<void>()
  let asked = 0
  await serve(credentialsOf({ lan: ring }), async (path) => {
    if (path !== '/v1/held') return
    asked += 1
    await held.promise
  })
  const outcomes: string[] = []
  const hold = async (name: string, lan: TestRing): Promise<void> => {
    const answer = linkWith(callerWith(lan)).request(address, apiRequest('GET', '/v1/held'))
    const outcome = await answer.then(
      () => 'answered',
      () => 'lost',
    )
    outcomes.push(`${name} ${outcome}`)
  }
  const waiting = [hold('ours', ours), hold('thief', stolen)]
  await eventually('both have asked', () => asked === 2)

  for (const each of [ring, ours]) each.set(1, 2)
  for (const each of [ring, ours]) each.set(2, 1)
  await eventually('the new certificate is shown', () => lines.some((line) => line.includes('has presented')))
  for (const each of [ring, ours]) each.set(2)
  await eventually('the thief has lost the connection', () => outcomes.length > 0)
  expect(outcomes).toEqual(['thief lost'])
  await expect(ask(linkWith(caller(1)))).rejects.toThrow()
  held.resolve()
  await Promise.all(waiting)
  expect(outcomes).toEqual(['thief lost', 'ours answered'])
})

test('servers of other datacenters have keys of their own', async () => {
  await serve(credentialsOf({ lan: new TestRing(1), wan: new TestRing(2) }))
  const west = (lan: number, wan: number): AgentLink => {
    const known = { serverAt: () => ({ id: 'a', accepts: ['key' as const] }) }
    const rings = { lan: new TestRing(lan), wan: new TestRing(wan) }
    return linkWith(credentialsOf({ id: 'w', datacenter: 'west', ...rings, known }))
  }
  expect(await eventually('a server in the west is answered', () => ask(west(3, 2)))).toBe('ok')
  await expect(ask(west(2, 1))).rejects.toThrow()
})

const serverName = 'server.dc1.consul'

test('with verify_server_hostname, only servers receive requests and replicate', async () => {
  const authority = new TestAuthority('one')
  const settings = authority.settingsFor(serverName)
  const server = credentialsOf({ tls: new TestCertificates(settings) })
  await serve(server)
  const client = new TestCertificates(authority.settingsFor('client.dc1.consul'))
  expect(await eventually('a client is answered', () => ask(linkWith(credentialsOf({ tls: client }))))).toBe(
    'ok',
  )
  const stranger = new TestCertificates({
    ...new TestAuthority('another').settingsFor(serverName),
    authorities: [authority.certificate],
  })
  await expect(ask(linkWith(credentialsOf({ tls: stranger })))).rejects.toThrow()
  await expect(ask(linkWith(plainText))).rejects.toThrow()
  await expect(ask(linkWith(caller(1)))).rejects.toThrow()
  await eventually('the log says why', () => lines.some((line) => line.includes('by an unknown CA')))
})

test('a client that poses as a server receives no requests', async () => {
  const authority = new TestAuthority('one')
  await serve(credentialsOf({ tls: new TestCertificates(authority.settingsFor('client.dc1.consul')) }))
  const tls = new TestCertificates(authority.settingsFor(serverName))
  await expect(ask(linkWith(credentialsOf({ tls })))).rejects.toThrow()
  tls.set({ ...authority.settingsFor(serverName), verifyServerHostname: false })
  expect(await eventually('without that rule it is', () => ask(linkWith(credentialsOf({ tls }))))).toBe('ok')
})

test('certificates and authorities are replaced, and connections stay', async () => {
  const [first, second] = [new TestAuthority('one'), new TestAuthority('two')]
  const authorities = [first.certificate, second.certificate]
  const server = new TestCertificates(first.settingsFor(serverName))
  const client = new TestCertificates(first.settingsFor('client.dc1.consul'))
  await serve(credentialsOf({ tls: server }))
  const credentials = credentialsOf({ tls: client })
  const link = linkWith(credentials)
  expect(await eventually('a client is answered', () => ask(link))).toBe('ok')
  for (const each of [server, client]) each.set({ ...(each.current as TlsSettings), authorities })
  server.set(second.settingsFor(serverName, { authorities }))
  expect([await ask(link), await served(credentials)]).toEqual(['ok', 'ok'])
  client.set(second.settingsFor('client.dc1.consul', { authorities }))
  for (const each of [server, client])
    each.set({ ...(each.current as TlsSettings), authorities: [second.certificate] })
  expect([await ask(link), await served(credentials)]).toEqual(['ok', 'ok'])
  const outdated = new TestCertificates(first.settingsFor('client.dc1.consul', { authorities }))
  await expect(ask(linkWith(credentialsOf({ tls: outdated })))).rejects.toThrow()
})

test('a cluster moves from its gossip key to certificates of its own', async () => {
  const authority = new TestAuthority('one')
  const tls = new TestCertificates()
  await serve(credentialsOf({ tls, lan: new TestRing(1) }))
  const old = linkWith(caller(1))
  expect(await eventually('an agent with the key is answered', () => ask(old))).toBe('ok')
  tls.set(authority.settingsFor(serverName, { verifyIncoming: false }))
  const own = credentialsOf({ tls: new TestCertificates(authority.settingsFor('client.dc1.consul')) })
  const bare = credentialsOf({
    tls: new TestCertificates({
      ...authority.settingsFor(serverName, { verifyIncoming: false }),
      certificate: undefined,
      key: undefined,
    }),
  })
  expect([await served(caller(1)), await served(own)]).toEqual(['ok', 'ok'])
  await expect(ask(linkWith(bare))).rejects.toThrow()
  tls.set(authority.settingsFor(serverName))
  expect(await served(own)).toBe('ok')
  await expect(ask(linkWith(caller(1)))).rejects.toThrow()
})

test('authorities that only the system trusts let nobody in', () => {
  const settings = new TestAuthority('one').settingsFor(serverName, {
    authorities: [],
    verifyIncoming: false,
  })
  const server = credentialsOf({ tls: new TestCertificates(settings), lan: new TestRing(1) })
  expect(server.incomingOptions?.ca).toEqual([])
})

test('while encrypt_verify_incoming is false, everybody is served, with TLS or without', async () => {
  const encrypts = { incoming: false, outgoing: true }
  await serve(credentialsOf({ lan: new TestRing(1), encrypts }))
  expect(await eventually('plain text is answered', () => ask(linkWith(plainText)))).toBe('ok')
  expect(await served(caller(1))).toBe('ok')
  await expect(ask(linkWith(caller(2)))).rejects.toThrow()
})

const root = new TestAuthority('root')
const issuing = new TestAuthority('issuing', root)
const sibling = new TestAuthority('sibling', root)
const authorities = [issuing.certificate]
const withSettings = (settings: TlsSettings): Credentials =>
  credentialsOf({ tls: new TestCertificates(settings), log })
const logged = (text: string): Promise<unknown> =>
  eventually(`the log says: ${text}`, () => lines.some((line) => line.includes(text)))

/** Trusts our authority, and sends its whole chain. */
function ofRelative(authority: TestAuthority, name: string): TlsSettings {
  const settings = authority.settingsFor(name, { authorities })
  return { ...settings, certificate: `${settings.certificate}${authority.certificate}${root.certificate}` }
}

test('an intermediate authority admits its own agents, and both sides log why it refuses others', async () => {
  await serve(withSettings(issuing.settingsFor('server.dc1.consul')))
  expect(await served(withSettings(issuing.settingsFor('client.dc1.consul')))).toBe('ok')
  for (const relative of [root, sibling])
    await expect(ask(linkWith(withSettings(ofRelative(relative, 'client.dc1.consul'))))).rejects.toThrow()
  await logged('refused a connection to the server port: its certificate was issued by an unknown CA')
  await logged(
    'no TLS connection to a server: it closed the connection after the handshake; it may not accept',
  )
})

test.each([true, false])(
  'a caller without a certificate warns unless it awaits one: %s',
  async (isIssued) => {
    const settings = issuing.settingsFor('server.dc1.consul')
    await serve(withSettings(settings))
    const tls = new TestCertificates({ ...settings, certificate: undefined, key: undefined })
    const credentials = credentialsOf({ tls, log, isIssued })
    let wasRefused = false
    credentials.onRefused(() => (wasRefused = true))
    await eventually('it is rejected', () => ask(linkWith(credentials)).catch(() => wasRefused))
    expect(lines.some((line) => line.includes('after the handshake'))).toBe(!isIssued)
  },
)

const longAgo = { notBefore: new Date(0), notAfter: new Date(1_000) }
const asServer = (more: Partial<CertificateRequest>): TlsSettings =>
  issuing.settingsFor('server.dc1.consul', {}, more)
test.each([
  ['its certificate was issued by an unknown CA', ofRelative(sibling, 'server.dc1.consul')],
  ['its certificate was issued by an unknown CA; compare', ofRelative(root, 'server.dc1.consul')],
  ['its certificate or a CA certificate has expired', asServer(longAgo)],
  ['its certificate is not for server.dc1.consul', issuing.settingsFor('server.dc2.consul')],
  ['its certificate is not for servers', asServer({ purposes: ['client'] })],
  [
    'its certificate is not for server.dc1.consul; its subject alternative names are DNS:db,',
    asServer({ dnsNames: ['db'] }),
  ],
  [
    'its certificate is not for server.dc1.consul; its subject alternative names are none',
    asServer({ dnsNames: [] }),
  ],
])('a caller refuses a server and logs: %s', async (reason, settings) => {
  await serve(withSettings(settings))
  await expect(ask(linkWith(withSettings(issuing.settingsFor('client.dc1.consul'))))).rejects.toThrow()
  await logged(`no TLS connection to a server: ${reason}`)
})

test('a server that is down is no failed handshake', async () => {
  await expect(ask(linkWith(withSettings(issuing.settingsFor('client.dc1.consul'))))).rejects.toThrow()
  expect(lines.filter((line) => line.startsWith('no TLS'))).toEqual([])
})

const peerOf = ({ certificate = '' }: TlsSettings): PeerCertificate =>
  new X509Certificate(certificate).toLegacyObject()

test('a common name does not permit replication', () => {
  const server = withSettings(asServer({}))
  expect(server.mayReplicate(peerOf(asServer({})))).toBe(true)
  expect(server.mayReplicate(peerOf(asServer({ dnsNames: [] })))).toBe(false)
})

test('certificates of auto_encrypt are not for servers, even without verify_server_hostname', async () => {
  const clients = new TestAuthority(clientAuthorityName)
  const rules = { verifyServerHostname: false, authorities: [issuing.certificate, clients.certificate] }
  const issued = clients.settingsFor('client.dc1.consul', rules, { purposes: ['client', 'server'] })
  const server = withSettings(issuing.settingsFor('server.dc1.consul', rules))
  expect(server.mayReplicate(peerOf(issued))).toBe(false)
  await serve(withSettings(issued))
  await expect(ask(linkWith(server))).rejects.toThrow()
  await logged('auto_encrypt issued it to a client')
})
