/** Commands over HTTPS, to an agent that requires certificates. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { OpensslAuthority } from '../support/openssl.ts'
import { runWith } from './fake-environment.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-https-'))
const authority = new OpensslAuthority(join(folder, 'ours'))
const stranger = new OpensslAuthority(join(folder, 'theirs'))
const own = authority.issue('cli')
const server = authority.issue('server', { names: 'DNS:server.dc1.consul,IP:127.0.15.9' })
const agent = createServer(
  {
    cert: readFileSync(server.cert),
    key: readFileSync(server.key),
    ca: authority.pem,
    requestCert: true,
  },
  (_, response) => response.end('["dc1"]'),
)
let address: string
beforeAll(async () => {
  await new Promise<void>((listening) => agent.listen(0, '127.0.15.9', listening))
  address = `127.0.15.9:${(agent.address() as AddressInfo).port}`
})
afterAll(() => {
  agent.close()
  rmSync(folder, { recursive: true })
})

const tryWith = (flags: readonly string[], environment: Readonly<Record<string, string>> = {}) =>
  runWith(['catalog', 'datacenters', ...flags], { environment })

test('certificates come from flags or from the environment', async () => {
  const certificates = {
    CONSUL_CACERT: authority.file,
    CONSUL_CLIENT_CERT: own.cert,
    CONSUL_CLIENT_KEY: own.key,
  }
  const flags = [`-ca-path=${join(folder, 'ours')}`, `-client-cert=${own.cert}`, `-client-key=${own.key}`]
  const ways = [
    await tryWith([`-http-addr=https://${address}`], certificates),
    await tryWith([], { ...certificates, CONSUL_HTTP_ADDR: address, CONSUL_HTTP_SSL: 'true' }),
    await tryWith([`-http-addr=https://${address}`, '-tls-server-name=server.dc1.consul', ...flags]),
    await tryWith([`-http-addr=https://${address}`, ...flags.slice(1)], { CONSUL_HTTP_SSL_VERIFY: 'false' }),
  ]
  expect(ways).toEqual(ways.map(() => ({ code: 0, stdout: 'dc1\n', stderr: '' })))
})

test('a connection that fails because of certificates ends in a sentence with the remedy', async () => {
  const pair = [`-client-cert=${own.cert}`, `-client-key=${own.key}`]
  const foreign = stranger.issue('cli')
  const cases: [readonly string[], RegExp][] = [
    [pair, /its certificate is signed by an untrusted CA; specify the CA with -ca-file/],
    [[`-ca-file=${authority.file}`], /it requires a client certificate; give one with -client-cert/],
    [
      [`-ca-file=${authority.file}`, '-tls-server-name=server.dc2.consul', ...pair],
      /is not for server\.dc2\.consul but for DNS:server\.dc1\.consul, .*-tls-server-name/,
    ],
    [
      [`-ca-file=${authority.file}`, `-client-cert=${foreign.cert}`, `-client-key=${foreign.key}`],
      /it closed the connection; .*another client certificate/,
    ],
  ]
  for (const [flags, sentence] of cases) {
    const { code, stderr } = await tryWith([`-http-addr=https://${address}`, ...flags])
    expect(stderr).toMatch(sentence)
    expect(code).toBe(1)
  }
  expect((await tryWith([`-http-addr=${address}`])).stderr).toMatch(/it may require HTTPS/)
})

test.each([
  [[`-client-cert=${own.cert}`], /a client certificate without its counterpart; add -client-key/],
  [[`-ca-file=${own.key}`], /^Error loading TLS files: -ca-file ".*": it contains a private key/],
  [
    [`-client-cert=${own.cert}`, `-client-key=${server.key}`],
    /-client-key ".*server-key\.pem" does not match -client-cert/,
  ],
])('%j is rejected before a request is sent', async (flags, sentence) => {
  expect((await tryWith(flags)).stderr).toMatch(sentence)
})
