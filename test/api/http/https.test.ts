import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { connect as connectPlain, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect, type ConnectionOptions, type TLSSocket } from 'node:tls'
import { promisify } from 'node:util'
import { afterAll, afterEach, expect, test, vi } from 'vitest'
import { startListener, type Listener } from '../../../src/api/index.ts'
import { ApiClient } from '../../../src/api/client/client.ts'
import { ClientConnections } from '../../../src/net/client-connections.ts'
import { descriptors } from '../../../src/system/files/descriptors.ts'
import { silentLogger, type Fields } from '../../../src/base/logger.ts'
import type { TlsSettings, TlsSource } from '../../../src/ports/tls.ts'
import { eventually } from '../../support/eventually.ts'
import { OpensslAuthority, type Pair } from '../../support/openssl.ts'
import { routes } from '../../support/routes.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-https-'))
afterAll(() => rmSync(folder, { recursive: true }))
const authority = new OpensslAuthority(join(folder, 'ours'))
const stranger = new OpensslAuthority(join(folder, 'theirs'), 'Other CA')
const own = authority.issue('server')
const endings: (() => unknown)[] = []
afterEach(async () => {
  for (let end = endings.pop(); end; end = endings.pop()) await end()
})

const read = ({ cert, key }: Pair): { cert: string; key: string } => ({
  cert: readFileSync(cert, 'utf8'),
  key: readFileSync(key, 'utf8'),
})

function settingsWith(pair: Pair, change: Partial<TlsSettings> = {}): TlsSettings {
  const { cert: certificate, key } = read(pair)
  const rules = { minVersion: 'TLSv1.2', ciphers: undefined, verifyServerHostname: false } as const
  const verifying = { verifyIncoming: false, verifyOutgoing: false }
  return { certificate, key, authorities: [authority.pem], ...rules, ...verifying, ...change }
}

const anyCipher = 'DEFAULT:@SECLEVEL=0'

class ChangingSource implements TlsSource {
  current: TlsSettings | undefined
  readonly #listeners = new Set<() => void>()

  constructor(settings?: TlsSettings) {
    this.current = settings
  }

  change(settings: TlsSettings): void {
    this.current = settings
    for (const run of this.#listeners) run()
  }

  onChange(run: () => void): () => void {
    this.#listeners.add(run)
    return () => this.#listeners.delete(run)
  }
}

interface Served {
  readonly listener: Listener
  /** Why clients were refused. */
  readonly refusals: string[]
}

async function serve(source: TlsSource, { handshakeMs = 60_000, most = Infinity } = {}): Promise<Served> {
  const refusals: string[] = []
  const warn = (sentence: string, fields?: Fields): void =>
    void refusals.push(`${fields?.['client']}: ${sentence}`)
  const tls = { source, handshakeMs, log: { ...silentLogger, warn } }
  const handler = async () => ({ status: 200, headers: {}, body: Buffer.from('1') })
  const clients = new ClientConnections(() => most)
  const listener = await startListener({ routes, handler }, { host: '127.0.13.2', port: 0, tls, clients })
  endings.push(() => listener.stop())
  return { listener, refusals }
}

const clientOf = ({ listener }: Served, tls: object = {}): ApiClient => {
  const { host, port } = listener.address
  return new ApiClient({
    address: `https://${host}:${port}`,
    tls: { ca: authority.pem, servername: 'localhost', ...tls },
  })
}
const statusFor = async (client: ApiClient): Promise<number> =>
  (await client.request('GET', '/v1/status/leader')).status

async function handshake({ listener }: Served, options: ConnectionOptions = {}): Promise<TLSSocket> {
  const { host, port } = listener.address
  const socket = connect({ host, port, ca: authority.pem, servername: 'localhost', ...options })
  endings.push(() => socket.destroy())
  await once(socket, 'secureConnect')
  return socket
}

async function dial({ listener }: Served): Promise<Socket> {
  const socket = connectPlain(listener.address.port, listener.address.host)
  endings.push(() => socket.destroy())
  await once(socket, 'connect')
  return socket
}

test('clients are served over TLS', async () => {
  const served = await serve(new ChangingSource(settingsWith(own)))
  expect(await statusFor(clientOf(served))).toBe(200)
  await expect(statusFor(clientOf(served, { ca: stranger.pem }))).rejects.toThrow(/certificate/)
})

test('a client for which there is no descriptor to spare learns the reason after its handshake', async () => {
  const served = await serve(new ChangingSource(settingsWith(own)))
  const short = vi.spyOn(descriptors, 'admit').mockImplementation((_, kind) => kind === 'refusal')
  endings.push(() => short.mockRestore())
  const { status, body } = await clientOf(served).request('GET', '/v1/status/leader')
  expect([status, body.toString()]).toEqual([503, expect.stringContaining('file descriptors')])
})

test('with verifyIncoming, only clients with a valid certificate of the authority are served', async () => {
  const served = await serve(new ChangingSource(settingsWith(own, { verifyIncoming: true })))
  expect(await statusFor(clientOf(served, read(authority.issue('good'))))).toBe(200)
  const refused = [
    [{}, /^127\.\d.*: .* presented no certificate/],
    [read(stranger.issue('stranger')), /^127\.\d.*: .* unknown CA/],
    [read(authority.issue('expired', { days: -1 })), /has expired/],
    [read(authority.issue('wrong', { uses: 'serverAuth' })), /not for clients/],
  ] as const
  for (const [credentials, reason] of refused) {
    await expect(statusFor(clientOf(served, credentials))).rejects.toThrow()
    await eventually('the reason is logged', () => served.refusals.length > 0)
    expect(served.refusals.splice(0)).toEqual([expect.stringMatching(reason)])
  }
})

test('a client without a certificate gets the alert, also if it is faster than the agent', async () => {
  const { listener } = await serve(new ChangingSource(settingsWith(own, { verifyIncoming: true })))
  const busy = setInterval(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50), 1)
  endings.push(() => clearInterval(busy))
  const options = JSON.stringify({ ...listener.address, ca: authority.pem, servername: 'localhost' })
  const client = `require('tls').connect(${options}).on('error', ({ code }) => console.log(code)).resume()`
  const { stdout } = await promisify(execFile)(process.execPath, ['-e', client])
  expect(stdout).toMatch(/ALERT_CERTIFICATE_REQUIRED/)
})

test('older versions of TLS and plain text get nothing', async () => {
  const served = await serve(new ChangingSource(settingsWith(own)))
  const old = { minVersion: 'TLSv1', maxVersion: 'TLSv1.1', ciphers: anyCipher } as const
  await expect(handshake(served, old)).rejects.toThrow(/protocol version|alert/)
  const plain = await dial(served)
  plain.write('GET /v1/status/leader HTTP/1.1\r\nHost: a\r\n\r\n')
  let received = ''
  plain.on('data', (chunk) => (received += String(chunk)))
  await once(plain, 'close')
  expect(received).toBe('')
})

test('the minimum version and the ciphers are those of the settings', async () => {
  const strict = await serve(new ChangingSource(settingsWith(own, { minVersion: 'TLSv1.3' })))
  await expect(handshake(strict, { maxVersion: 'TLSv1.2' })).rejects.toThrow()
  expect((await handshake(strict)).getProtocol()).toBe('TLSv1.3')
  const ciphers = 'ECDHE-ECDSA-AES256-GCM-SHA384'
  const picky = await serve(new ChangingSource(settingsWith(own, { ciphers })))
  expect((await handshake(picky, { maxVersion: 'TLSv1.2' })).getCipher().name).toBe(ciphers)
  const lax = await serve(new ChangingSource(settingsWith(own, { minVersion: 'TLSv1', ciphers: anyCipher })))
  const old = { minVersion: 'TLSv1', maxVersion: 'TLSv1', ciphers: anyCipher } as const
  expect((await handshake(lax, old)).getProtocol()).toBe('TLSv1')
})

test('new connections receive a new certificate, and open ones continue', async () => {
  const source = new ChangingSource(settingsWith(own))
  const served = await serve(source)
  const open = await handshake(served)
  const renewed = authority.issue('renewed')
  source.change(settingsWith(renewed, { verifyIncoming: true }))
  open.write('GET /v1/status/leader HTTP/1.1\r\nHost: a\r\n\r\n')
  expect(String((await once(open, 'data'))[0])).toMatch(/^HTTP\/1\.1 200 OK/)
  const next = await handshake(served, read(renewed))
  expect(next.getPeerCertificate().subject.CN).toBe('renewed')
  await expect(statusFor(clientOf(served))).rejects.toThrow()
})

test('no client can connect without a certificate, and all can when there is one', async () => {
  const source = new ChangingSource()
  const served = await serve(source)
  await expect(statusFor(clientOf(served))).rejects.toThrow()
  source.change(settingsWith(own))
  expect(await statusFor(clientOf(served))).toBe(200)
})

test('a client that never finishes its handshake counts until it is disconnected', async () => {
  const patient = await serve(new ChangingSource(settingsWith(own)), { most: 1 })
  await dial(patient)
  await expect(statusFor(clientOf(patient))).rejects.toThrow()
  const served = await serve(new ChangingSource(settingsWith(own)), { handshakeMs: 1_000, most: 1 })
  const idle = await dial(served)
  await once(idle.resume(), 'close')
  expect(await eventually('there is room again', () => statusFor(clientOf(served)).catch(() => 0))).toBe(200)
})
