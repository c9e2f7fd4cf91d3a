/** `tls ca create` and `tls cert create`, checked with OpenSSL. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeEach, expect, test } from 'vitest'
import { OpensslAuthority } from '../support/openssl.ts'
import { runWith } from './fake-environment.ts'

const root = mkdtempSync(join(tmpdir(), 'proconsul-tls-'))
afterAll(() => rmSync(root, { recursive: true }))
let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(root, 'test-'))
  process.chdir(folder)
})
afterAll(() => process.chdir(import.meta.dirname))

const tls = (line: string) => runWith(['tls', ...line.split(' ')])
const openssl = (line: string): string =>
  execFileSync('openssl', line.split(' '), { encoding: 'utf8', stdio: 'pipe' })
const textOf = (file: string): string => openssl(`x509 -in ${file} -noout -text`)

test('an authority signs certificates for servers, clients and commands, under the file names of Consul', async () => {
  expect(await tls('ca create')).toEqual({
    code: 0,
    stdout: '==> Saved consul-agent-ca.pem\n==> Saved consul-agent-ca-key.pem\n',
    stderr: '',
  })
  const { stdout } = await tls('cert create -server -node=s1 -additional-dnsname=ui.example.com')
  expect(stdout).toBe(
    '==> WARNING: Server Certificates grants authority to become a\n' +
      '    server and access all state in the cluster including root keys\n' +
      '    and all ACL tokens. Do not distribute them to production hosts\n' +
      '    that are not server nodes. Store them as securely as CA keys.\n' +
      '==> Using consul-agent-ca.pem and consul-agent-ca-key.pem\n' +
      '==> Saved dc1-server-consul-0.pem\n==> Saved dc1-server-consul-0-key.pem\n',
  )
  await tls('cert create -server')
  await tls('cert create -client -dc=west -additional-ipaddress=10.0.0.4')
  await tls('cert create -cli')
  expect(readdirSync('.').filter((file) => !file.includes('-key'))).toEqual([
    'consul-agent-ca.pem',
    'dc1-cli-consul-0.pem',
    'dc1-server-consul-0.pem',
    'dc1-server-consul-1.pem',
    'west-client-consul-0.pem',
  ])
  expect(statSync('dc1-server-consul-0-key.pem').mode & 0o777).toBe(0o600)

  const verify = (purpose: string, file: string): string =>
    openssl(`verify -x509_strict -purpose ${purpose} -CAfile consul-agent-ca.pem ${file}`)
  for (const file of ['dc1-server-consul-0.pem', 'west-client-consul-0.pem']) {
    for (const purpose of ['sslserver', 'sslclient']) expect(verify(purpose, file)).toBe(`${file}: OK\n`)
  }
  expect(verify('sslclient', 'dc1-cli-consul-0.pem')).toContain('OK')
  expect(textOf('dc1-server-consul-0.pem')).toContain(
    'DNS:ui.example.com, DNS:s1.server.dc1.consul, DNS:server.dc1.consul, DNS:localhost, IP Address:127.0.0.1',
  )
  expect(textOf('west-client-consul-0.pem')).toContain(
    'DNS:client.west.consul, DNS:localhost, IP Address:10.0.0.4, IP Address:127.0.0.1',
  )
  expect(textOf('dc1-cli-consul-0.pem')).toMatch(/ASN1 OID: prime256v1/)
})

test('an authority with name constraints signs for its domains only', async () => {
  await tls(
    'ca create -domain=example -name-constraint -additional-name-constraint=ui.com -cluster-id=1 -days=10',
  )
  expect(textOf('example-agent-ca.pem')).toMatch(
    /Name Constraints: critical\s+Permitted:\s+DNS:ui\.com\s+DNS:example\s+DNS:localhost/,
  )
  expect(textOf('example-agent-ca.pem')).toContain('URI:spiffe://1.example')
  await tls('cert create -server -domain=example -days=9')
  await tls('cert create -server -domain=example -days=9 -additional-dnsname=bank.com')
  const verify = (file: string): string => openssl(`verify -CAfile example-agent-ca.pem ${file}`)
  expect(verify('dc1-server-example-0.pem')).toContain('OK')
  expect(() => verify('dc1-server-example-1.pem')).toThrow(/permitted subtree violation/)
})

test('authorities made by OpenSSL sign too, with keys of either type', async () => {
  const { file } = new OpensslAuthority(join(folder, 'ec'))
  openssl(
    'req -x509 -newkey rsa:2048 -nodes -keyout rsa-key.pem -out rsa.pem -subj /C=DE/O=Example/CN=RSA -days 3650',
  )
  for (const [ca, key] of [
    [file, join(folder, 'ec/ca-key.pem')],
    ['rsa.pem', 'rsa-key.pem'],
  ]) {
    expect(await tls(`cert create -client -ca=${ca} -key=${key}`)).toMatchObject({ code: 0, stderr: '' })
  }
  expect(openssl(`verify -CAfile ${file} dc1-client-consul-0.pem`)).toContain('OK')
  expect(openssl('verify -CAfile rsa.pem dc1-client-consul-1.pem')).toContain('OK')
})

test('nothing is overwritten', async () => {
  writeFileSync('consul-agent-ca-key.pem', 'precious')
  expect(await tls('ca create')).toEqual({
    code: 1,
    stdout: '',
    stderr: 'consul-agent-ca-key.pem already exists.\n',
  })
  expect(readdirSync('.')).toEqual(['consul-agent-ca-key.pem'])
  expect(readFileSync('consul-agent-ca-key.pem', 'utf8')).toBe('precious')
})

test('mistakes are named, and leave no files', async () => {
  await tls('ca create -days=10')
  await tls('ca create -domain=other')
  await tls('cert create -client')
  const before = readdirSync('.')
  const mistakes = {
    'cert create': /^Please provide either -server, -client, or -cli$/m,
    'cert create -server -cli': /^Please provide either/,
    'cert create -client -node=a': /^-node requires -server/,
    'cert create -cli -domain=none':
      /there is no none-agent-ca\.pem; create it with 'proconsul tls ca create'/,
    'cert create -cli -key=other-agent-ca-key.pem':
      /-key "other.*" does not match -ca "consul-agent-ca\.pem"/,
    'cert create -cli -ca=dc1-client-consul-0.pem -key=dc1-client-consul-0-key.pem': /not a CA certificate/,
    'cert create -cli -additional-ipaddress=web-1': /^-additional-ipaddress=web-1: expected an IP address/,
    'cert create -cli -dc=../x': /^-dc=\.\.\/x: expected letters/,
    'cert create -cli -days=0': /^-days=0: expected 1 to 36500/,
    'ca create -days=99999999': /^-days=99999999: expected/,
    'ca create now': /^Unexpected extra arguments: \[now\]/,
  }
  for (const [line, sentence] of Object.entries(mistakes)) {
    const { code, stderr } = await tls(line)
    expect([line, code, stderr]).toEqual([line, 1, expect.stringMatching(sentence)])
  }
  expect(readdirSync('.')).toEqual(before)
  expect((await tls('cert create -cli')).stderr).toMatch(/^==> WARNING: the CA expires before this cert/)
})
