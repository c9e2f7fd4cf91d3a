/** With certificates, made by OpenSSL, only agents with a good one get through the server port. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import type { TlsSettings } from '../../src/ports/tls.ts'
import { plainText, type OutgoingCredentials } from '../../src/rpc/credentials.ts'
import { raftService } from '../../src/raft/transport/service.ts'
import { OutgoingStream } from '../../src/rpc/outgoing-stream.ts'
import { credentialsOf, TestCertificates } from '../rpc/secured.ts'
import { run, type AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { OpensslAuthority, type Pair } from '../support/openssl.ts'
import { hasSecret, readSecret } from '../support/server-port.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { isFull } from '../support/full.ts'
import { SteadyWriters } from './steady-writers.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-certificates-'))
const [own, other] = ['own', 'other'].map((name) => new OpensslAuthority(join(folder, name), name)) as [
  OpensslAuthority,
  OpensslAuthority,
]
const serverNames = { names: 'DNS:server.dc1.consul,DNS:localhost,IP:127.0.0.1' }
const clientNames = { names: 'DNS:client.dc1.consul,DNS:localhost,IP:127.0.0.1' }

/** Files that agents read; what is in them changes. */
const trusted = join(folder, 'trusted.pem')
const settingsOf = ({ cert, key }: Pair, more: object = {}): string => {
  const file = `${cert}.json`
  const defaults = { ca_file: trusted, cert_file: cert, key_file: key, verify_incoming: true }
  const tls = { defaults, internal_rpc: { verify_server_hostname: true } }
  writeFileSync(file, JSON.stringify({ tls, ...more }))
  return `-config-file=${file}`
}
writeFileSync(trusted, own.pem)
const ofServers = own.issue('server', serverNames)
const ofClients = own.issue('client', clientNames)

const cluster = new TestCluster(net, [settingsOf(ofServers, { auto_encrypt: { allow_tls: true } })])
const client = cluster.client(9, 'client-1', [settingsOf(ofClients)])
const [server] = cluster.servers as [AgentProcess]

beforeAll(async () => {
  await cluster.start(client)
  await client.put('/v1/kv/secret', 'gold')
})
afterAll(async () => {
  await cluster.stop()
  rmSync(folder, { recursive: true })
})

/** Trusts the servers, so that it is they who must refuse. */
function showing(pair: Pair | undefined): OutgoingCredentials {
  const settings: TlsSettings = {
    certificate: pair && readFileSync(pair.cert, 'utf8'),
    key: pair && readFileSync(pair.key, 'utf8'),
    authorities: [own.pem, other.pem],
    minVersion: 'TLSv1.2',
    ciphers: undefined,
    verifyIncoming: true,
    verifyOutgoing: true,
    verifyServerHostname: true,
  }
  return credentialsOf({ tls: new TestCertificates(settings) })
}

test('only agents with a valid certificate can connect', async () => {
  onTestFailed(() => console.log(cluster.output()))
  await hasSecret(server, showing(ofClients), 'gold')
  const strangers = {
    'it presented no certificate': showing(undefined),
    'its certificate was issued by an unknown CA': showing(other.issue('stranger', clientNames)),
    'its certificate has expired': showing(own.issue('expired', { ...clientNames, days: -1 })),
    'its certificate is not for clients': showing(own.issue('web', { ...clientNames, uses: 'serverAuth' })),
    'it does not use TLS': plainText,
  }
  for (const [reason, credentials] of Object.entries(strangers)) {
    expect(await readSecret(server, credentials), reason).toBe('nothing')
    await eventually(`the log says: ${reason}`, () => server.output.includes(reason))
  }
})

test('with auto_encrypt, a client gets a certificate from a server', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const file = join(folder, 'auto.json')
  const internalRpc = { ca_file: trusted, verify_server_hostname: true }
  writeFileSync(file, JSON.stringify({ tls: { internal_rpc: internalRpc }, auto_encrypt: { tls: true } }))
  const automatic = cluster.client(10, 'client-2', [`-config-file=${file}`])
  await automatic.start()
  await eventually('it has one', () => automatic.output.includes('issued a certificate'))
  expect((await automatic.api.request('GET', '/v1/kv/secret', { query: 'raw' })).body.toString()).toBe('gold')
  await automatic.kill()
})

test('versions of TLS below 1.2 are rejected', async () => {
  const refusal = await new Promise((resolve) => {
    const versions = { minVersion: 'TLSv1', maxVersion: 'TLSv1.1' } as const
    const trust = { ca: own.pem, servername: 'server.dc1.consul', ciphers: 'ALL@SECLEVEL=0' }
    const socket = connect({ host: server.host, port: 8300, ...versions, ...trust }, () =>
      resolve('connected'),
    )
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code))
  })
  expect(refusal).toBe('ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION')
})

test('a client that poses as a server gets no copy of the log', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const impostor = cluster.server(8, 'impostor', { hosts: [server.host], flags: [settingsOf(ofClients)] })
  await impostor.start()
  await eventually('the leader admits it', () =>
    cluster.servers.some(({ output }) => output.includes('impostor joins as a non-voter')),
  )
  await eventually('and does not accept its certificate', () =>
    impostor.output.includes('closed the connection during the TLS handshake'),
  )
  // It can only forward reads, as every client does.
  expect(await impostor.get('/v1/agent/self')).toMatchObject({ Stats: { raft: { last_log_index: '0' } } })
  await impostor.kill()
  expect((await run(['force-leave', `-http-addr=${server.host}:8500`, 'impostor'])).code).toBe(0)
})

test('the log is for servers only', async () => {
  const replicate = (pair: Pair): Promise<string> =>
    new Promise((resolve) => {
      const place = { address: `${server.host}:8300`, datacenter: 'dc1', credentials: showing(pair) }
      const method = { method: raftService.Exchange, metadata: { from: 'a', to: 'b', cluster: 'dc1' } }
      const events = { onOpen: () => {}, onMessage: () => {}, onEnd: resolve }
      return new OutgoingStream({ ...place, ...method, openTimeoutMs: 60_000 }, events)
    })
  expect(await replicate(ofClients)).toContain('its certificate is not for a server')
  expect(await replicate(ofServers)).toContain('this is server')
})

test('certificates and authorities are replaced while programs write', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const writers = new SteadyWriters(client)
  writers.restMs = isFull ? 0 : 50
  const reloadAll = async (): Promise<void> => {
    for (const agent of [...cluster.servers, client])
      expect(await run(['reload', `-http-addr=${agent.host}:8500`])).toMatchObject({ code: 0 })
    const count = writers.acknowledged
    await eventually('the writers go on', () => writers.acknowledged > count + 50)
  }
  const outdated = showing(ofClients)
  try {
    writeFileSync(trusted, own.pem + other.pem)
    await reloadAll()
    for (const [pair, names] of [
      [ofServers, serverNames],
      [ofClients, clientNames],
    ] as const) {
      const { cert, key } = other.issue('next', names)
      writeFileSync(pair.cert, readFileSync(cert))
      writeFileSync(pair.key, readFileSync(key))
    }
    await reloadAll()
    writeFileSync(trusted, other.pem)
    await reloadAll()
  } finally {
    await writers.stop()
  }
  expect(writers.refusals).toEqual([])
  expect(await readSecret(server, outdated)).toBe('nothing')
  await hasSecret(server, showing(ofClients), 'gold')
})
