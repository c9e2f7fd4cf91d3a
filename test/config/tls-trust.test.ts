/** What `validate` and the start say about the agent's own certificate. */
import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import type { TlsConfig } from '../../src/config/tls.ts'
import { readAuthorities, readPair } from '../../src/config/tls-files.ts'
import { trustWarnings } from '../../src/config/tls-trust.ts'
import type { TlsSettings } from '../../src/ports/tls.ts'
import { TestAuthority } from '../rpc/secured.ts'
import { OpensslAuthority } from '../support/openssl.ts'
import { folder, write } from './loading.ts'

const name = 'server.dc1.consul'
const root = new TestAuthority('root')
const issuing = new TestAuthority('issuing', root)

async function reasonsFor(settings: TlsSettings, { isServer = true } = {}): Promise<string[]> {
  const internalRpc = { certFile: 'a.pem', caFile: 'ca.pem' }
  const config = { internalRpc, serverName: isServer ? name : undefined, autoEncrypt: {} } as TlsConfig
  const start = 'agents with the same settings reject the certificate in cert_file "a.pem": '
  return (await trustWarnings(config, settings)).map((warning) => warning.replace(start, ''))
}
const matching = (...patterns: RegExp[]): unknown[] =>
  patterns.map((each) => expect.stringMatching(each) as unknown)

test('a certificate needs a chain to any listed authority', async () => {
  const own = issuing.settingsFor(name)
  const authorities = [root.certificate]
  expect(await reasonsFor(own)).toEqual([])
  expect(
    await reasonsFor({ ...own, authorities, certificate: `${own.certificate}${issuing.certificate}` }),
  ).toEqual([])
  expect(await reasonsFor({ ...own, authorities })).toEqual(
    matching(/^its chain from the issuer "CN=issuing" leads to no certificate in ca_file "ca.pem"\. Add/),
  )
})

test('only a server needs the name and the purpose of servers', async () => {
  const ofClient = issuing.settingsFor('client.dc1.consul', {}, { purposes: ['client'] })
  expect(await reasonsFor(ofClient, { isServer: false })).toEqual([])
  expect(await reasonsFor(ofClient)).toEqual(
    matching(/lacks serverAuth\./, /not for server.dc1.consul; .* DNS:client/),
  )
  expect(await reasonsFor(issuing.settingsFor(name, {}, { dnsNames: [] }))).toEqual(
    matching(/a common name does not count/),
  )
})

test('certificates that Consul accepts and OpenSSL does not are explained', async () => {
  const authority = new OpensslAuthority(`${folder}/usages`)
  const issued = (wishes: object): TlsSettings => {
    const { cert, key } = authority.issue('agent', { names: `DNS:${name}`, ...wishes })
    return { ...issuing.settingsFor(name), ...readPair(cert, key), authorities: [authority.pem] }
  }
  expect(await reasonsFor(issued({ uses: 'anyExtendedKeyUsage' }))).toEqual(
    matching(/lacks serverAuth, and OpenSSL does not accept "any"/, /lacks clientAuth/),
  )
  expect(await reasonsFor(issued({ more: ['keyUsage=keyEncipherment'] }))).toEqual(
    matching(/lacks digitalSignature/),
  )
})

/** Without key identifiers, as Go makes them if both subjects are equal. */
function withSubject(subject: string): TlsSettings {
  const openssl = (line: string): unknown =>
    execFileSync('openssl', line.split(' '), { cwd: folder, stdio: 'pipe' })
  const request = `req -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj ${subject}`
  const extensions = [
    `subjectAltName=critical,DNS:${name}`,
    'subjectKeyIdentifier=none',
    'authorityKeyIdentifier=none',
  ]
  openssl(`${request} -x509 -addext basicConstraints=critical,CA:TRUE -keyout same-ca.key -out same-ca.pem`)
  openssl(`${request} -keyout same.key -out same.csr`)
  openssl(
    `x509 -req -in same.csr -CA same-ca.pem -CAkey same-ca.key -extfile ${write('same.cnf', extensions.join('\n'))} -out same.pem`,
  )
  const authorities = readAuthorities({ file: `${folder}/same-ca.pem` })
  return {
    ...issuing.settingsFor(name),
    ...readPair(`${folder}/same.pem`, `${folder}/same.key`),
    authorities,
  }
}

test.each(['/CN=consul', '/'])(
  'a certificate with the subject %s of its authority is explained',
  async (subject) => {
    expect(await reasonsFor(withSubject(subject))).toEqual(matching(/has the same subject as its CA/))
  },
)

test('an RSA key of 1024 bits is explained', () => {
  const line = 'req -x509 -newkey rsa:1024 -nodes -subj /CN=short -keyout short.key -out short.pem'
  execFileSync('openssl', line.split(' '), { cwd: folder, stdio: 'pipe' })
  expect(() => readPair(`${folder}/short.pem`, `${folder}/short.key`)).toThrow(/RSA needs 2048 bits/)
})
