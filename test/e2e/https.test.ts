/** The HTTP API over TLS, with certificates from OpenSSL: who gets in, and how certificates are replaced. */
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect as connectPlain } from 'node:net'
import { connect, type ConnectionOptions } from 'node:tls'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { ApiClient, type ClientTls } from '../../src/api/client/client.ts'
import { AgentProcess, run, type Outcome } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { OpensslAuthority, type Pair } from '../support/openssl.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const host = `${net}.1`
const folder = mkdtempSync(join(tmpdir(), 'proconsul-https-'))
const authority = new OpensslAuthority(join(folder, 'ours'))
const stranger = new OpensslAuthority(join(folder, 'theirs'), 'Other CA')
const names = `DNS:server.dc1.consul,DNS:localhost,IP:${host}`
const inUse = {
  ca: join(folder, 'ca.pem'),
  cert: join(folder, 'agent.pem'),
  key: join(folder, 'agent-key.pem'),
}

function install({ cert, key }: Pair): void {
  copyFileSync(cert, inUse.cert)
  copyFileSync(key, inUse.key)
}

const rules = { ca_file: inUse.ca, cert_file: inUse.cert, key_file: inUse.key, verify_incoming: true }
const file = join(folder, 'agent.json')
const agent = new AgentProcess(host, 'secure-1', [
  '-server',
  '-bootstrap',
  `-data-dir=${folder}/data`,
  `-config-file=${file}`,
])

beforeAll(async () => {
  // A busy machine may need longer than usual.
  const limits = { https_handshake_timeout: '60s' }
  writeFileSync(file, JSON.stringify({ ports: { https: 8501 }, tls: { https: rules }, limits }))
  copyFileSync(authority.file, inUse.ca)
  install(authority.issue('first', { names }))
  await agent.start()
  await eventually(
    'the node is listed',
    async () => (await agent.get<unknown[]>('/v1/catalog/nodes')).length > 0,
  )
})
afterAll(async () => {
  await agent.kill()
  rmSync(folder, { recursive: true })
})

const filesOf = ({ cert, key }: Pair): ClientTls => ({ cert: readFileSync(cert), key: readFileSync(key) })
const good = authority.issue('good', { uses: 'clientAuth' })

const clientWith = (tls: ClientTls): ApiClient => new ApiClient({ address: `https://${host}:8501`, tls })
const statusWith = async (tls: ClientTls): Promise<number> =>
  (await clientWith({ ca: authority.pem, ...tls }).request('GET', '/v1/catalog/nodes')).status

const reload = (): Promise<Outcome> => run(['reload', `-http-addr=${host}:8500`])

/** Everything that the port sends, until it closes the connection. */
function received(request: string, tls?: ConnectionOptions): Promise<string> {
  const place = { host, port: 8501 }
  const socket = tls ? connect({ ...place, ca: authority.pem, ...tls }) : connectPlain(place)
  let text = ''
  socket.on('data', (chunk) => (text += String(chunk)))
  socket.on('error', () => {})
  socket.write(request)
  return new Promise((resolve) => void socket.on('close', () => resolve(text)))
}

const question = 'GET /v1/catalog/nodes HTTP/1.1\r\nHost: agent\r\nConnection: close\r\n\r\n'

test('only clients with a valid certificate of the authority get an answer', async () => {
  expect(await received(question, filesOf(good))).toMatch(/^HTTP\/1\.1 200 OK[^]*"Node":"secure-1"/)
  const oldVersions = { minVersion: 'TLSv1', maxVersion: 'TLSv1.1', ciphers: 'ALL:@SECLEVEL=0' } as const
  const refused: Record<string, ConnectionOptions | undefined> = {
    'no certificate': {},
    'one of another authority': filesOf(stranger.issue('good')),
    'an expired one': filesOf(authority.issue('expired', { days: -1 })),
    'one for servers': filesOf(authority.issue('server-only', { uses: 'serverAuth' })),
    'TLS 1.1': { ...filesOf(good), ...oldVersions },
    'plain text': undefined,
  }
  for (const [who, tls] of Object.entries(refused)) {
    expect([who, await received(question, tls)]).toEqual([who, ''])
  }
})

test('commands use the certificates of flags and environment', async () => {
  const environment = { CONSUL_HTTP_ADDR: `https://${host}:8501`, CONSUL_CACERT: authority.file }
  const pair = [`-client-cert=${good.cert}`, `-client-key=${good.key}`]
  expect(await run(['catalog', 'nodes', ...pair], environment)).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('secure-1'),
  })
  expect(await run(['catalog', 'nodes'], environment)).toMatchObject({
    code: 1,
    // With TLS 1.3 the request is already on its way, and the reset that it causes can overtake the alert.
    stderr: expect.stringMatching(
      /it requires a client certificate; give one with -client-cert|it closed the connection; .* another client certificate/,
    ),
  })
})

test('certificates and authorities are replaced under load without a failed request', async () => {
  onTestFailed(() => console.log(agent.output))
  const nextAuthority = new OpensslAuthority(join(folder, 'next'), 'Next CA')
  const trusted = { ca: [authority.pem, nextAuthority.pem] }
  const lasting = clientWith({ ...trusted, ...filesOf(good) })
  let [isOver, answered] = [false, 0]
  const faults: unknown[] = []
  const keepAsking = async (ask: () => Promise<unknown>): Promise<void> => {
    while (!isOver)
      await ask().then(
        () => answered++,
        (error: unknown) => faults.push(error),
      )
  }
  const write = async (client: ApiClient): Promise<void> => {
    const { status } = await client.request('PUT', '/v1/kv/load', { body: String(answered) })
    if (status !== 200) throw new Error(`status ${status}`)
  }
  const load = [
    // One connection that stays, and a new one for each request.
    keepAsking(() => write(lasting)),
    keepAsking(() => write(clientWith({ ...trusted, ...filesOf(good) }))),
  ]
  const shown = async (): Promise<string> => {
    const socket = connect({ host, port: 8501, ...trusted, ...filesOf(good) })
    await new Promise((resolve) => void socket.once('secureConnect', resolve))
    const { CN } = socket.getPeerCertificate().subject
    socket.destroy()
    return String(CN)
  }
  const answersMore = async (): Promise<void> => {
    const before = answered
    await eventually('requests go on', () => answered > before + 20)
  }

  await answersMore()
  expect(await shown()).toBe('first')
  install(authority.issue('second', { names }))
  expect(await reload()).toMatchObject({ code: 0 })
  expect(await shown()).toBe('second')
  await answersMore()
  writeFileSync(inUse.ca, authority.pem + nextAuthority.pem)
  install(nextAuthority.issue('third', { names }))
  expect(await reload()).toMatchObject({ code: 0 })
  expect(await shown()).toBe('third')
  await answersMore()
  isOver = true
  await Promise.all(load)
  expect(faults).toEqual([])
  expect(await statusWith({ ...trusted, ...filesOf(nextAuthority.issue('newcomer')) })).toBe(200)
})

test('an invalid file changes nothing, and the log contains the problem', async () => {
  const before = readFileSync(inUse.key)
  writeFileSync(inUse.key, readFileSync(good.key))
  expect(await reload()).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/key_file ".*agent-key\.pem" does not match cert_file ".*agent\.pem"/),
  })
  await eventually('the log says so', () =>
    /\[ERROR\].*could not reload the configuration.*does not match cert_file/.test(agent.output),
  )
  const client = clientWith({ rejectUnauthorized: false, ...filesOf(good) })
  expect((await client.request('GET', '/v1/status/leader')).status).toBe(200)
  writeFileSync(inUse.key, before)
  expect(await reload()).toMatchObject({ code: 0 })
})
