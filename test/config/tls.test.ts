import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { readTlsFiles } from '../../src/config/tls-files.ts'
import type { TlsConfig, TlsRules } from '../../src/config/tls.ts'
import { OpensslAuthority } from '../support/openssl.ts'
import { client, folder, load, problemsOf, write } from './loading.ts'

const linesFor = (content: unknown): string => `${client} -config-file=${write('tls.json', content)}`
const problemsIn = (content: unknown): readonly string[] => problemsOf(linesFor(content))

function tlsOf(content: unknown): TlsConfig {
  const { config, problems } = load(linesFor(content))
  expect(problems).toEqual([])
  return config?.tls as TlsConfig
}

const pair = { ca_file: '/ca.pem', cert_file: '/a.pem', key_file: '/a-key.pem' }

describe('sections', () => {
  test('inherit missing settings from tls.defaults', () => {
    const { internalRpc, https } = tlsOf({
      tls: {
        defaults: { ...pair, tls_min_version: 'TLSv1_3' },
        https: {
          cert_file: '/b.pem',
          key_file: '/b-key.pem',
          verify_incoming: true,
          tls_min_version: 'TLSv1_2',
        },
      },
    })
    expect(internalRpc).toMatchObject({ certFile: '/a.pem', minVersion: 'TLSv1.3', verifyIncoming: false })
    expect(https).toMatchObject({ caFile: '/ca.pem', certFile: '/b.pem', minVersion: 'TLSv1.2' })
    expect(https.verifyIncoming).toBe(true)
  })

  test('take the settings that Consul had at the top level', () => {
    const older = { ...pair, tls_min_version: 'tls13', verify_incoming_https: true }
    const { internalRpc, https } = tlsOf(older)
    expect(https).toMatchObject({ caFile: '/ca.pem', keyFile: '/a-key.pem', minVersion: 'TLSv1.3' })
    expect([internalRpc.verifyIncoming, https.verifyIncoming]).toEqual([false, true])
  })

  test('prefer the newer name where a file has both, whatever their order', () => {
    const { https } = tlsOf({ tls: { defaults: { ca_file: '/new.pem' } }, ca_file: '/old.pem' })
    expect(https.caFile).toBe('/new.pem')
  })

  test('name cipher suites as IANA does', () => {
    const names = 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA'
    const { https, internalRpc } = tlsOf({
      tls: { defaults: { tls_cipher_suites: names }, internal_rpc: { tls_min_version: 'TLSv1_3' } },
    })
    expect(https.ciphers).toBe('ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES256-SHA')
    expect(internalRpc.ciphers).toBeUndefined()
  })

  test('allow the ciphers of versions before 1.2 if one of them is the minimum', () => {
    expect(tlsOf({ tls_min_version: 'tls11' }).https).toMatchObject({
      minVersion: 'TLSv1.1',
      ciphers: expect.stringMatching(/:@SECLEVEL=0$/),
    })
  })
})

test.each<[unknown, RegExp]>([
  [
    { tls: { defaults: { tls_min_version: 'TLSv1_4' } } },
    /^tls\.defaults\.tls_min_version: .*TLSv1_4; choose/,
  ],
  [{ tls_cipher_suites: 'RC4' }, /^tls\.defaults\.tls_cipher_suites: invalid TLS cipher suites: RC4; choose/],
  [
    { tls: { https: { tls_min_version: 'TLSv1_3', tls_cipher_suites: 'x' } } },
    /^tls\.https\.tls_cipher_suites: TLS 1\.3 cipher suites are not configurable/,
  ],
  [{ cert_file: '/a.pem' }, /^cert_file = "\/a\.pem" is of no use without key_file; set key_file in /],
  [
    { ports: { https: 8501 }, tls: { https: { verify_incoming: true, cert_file: '/a', key_file: '/b' } } },
    /^tls\.https\.verify_incoming is set, but no certificate authority is trusted; set ca_file in tls\.https/,
  ],
  [
    { ports: { https: 8501 }, tls: { https: { verify_incoming: true, ca_file: '/ca' } } },
    /^tls\.https\.verify_incoming is set, but this agent has no certificate; set cert_file and key_file/,
  ],
  [
    { tls: { https: { verify_server_hostname: true } } },
    /invalid config key tls\.https\.verify_server_hostname/,
  ],
  [{ addresses: { https: 'unix:///x' }, ports: { https: 8501 } }, /^HTTPS address cannot be a unix socket/],
  [{ ports: { https: 8500 } }, /^HTTPS address 127\.0\.0\.1:8500 already configured for HTTP/],
])('%j is rejected with a single error', (content, problem) => {
  expect(problemsIn(content)).toEqual([expect.stringMatching(problem)])
})

test('a port for HTTPS without a certificate is of no use, and the agent starts', () => {
  const { config, warnings } = load(`${client} -https-port=8501`)
  expect(config).toMatchObject({ httpsHosts: ['127.0.0.1'], ports: { https: 8501 } })
  expect(warnings).toEqual([
    expect.stringMatching(/^ports\.https is set, but there is no certificate.*cert_file/),
  ])
})

test('servers with verify_incoming also need verify_outgoing to reach each other', () => {
  const files = { ca_file: '/ca', cert_file: '/cert', key_file: '/key', verify_incoming: true }
  const warningsWith = (more: object) => load(`${linesFor({ ...files, ...more })} -server`).warnings
  expect(warningsWith({})).toEqual([expect.stringMatching(/set verify_outgoing as well$/)])
  expect(warningsWith({ verify_outgoing: true })).toEqual([])
  expect(warningsWith({ verify_server_hostname: true })).toEqual([])
})

describe('files', () => {
  const authority = new OpensslAuthority(join(folder, 'ca'))
  const good = authority.issue('good')
  const other = authority.issue('other')
  const rules: TlsRules = {
    caFile: authority.file,
    caPath: undefined,
    certFile: good.cert,
    keyFile: good.key,
    minVersion: 'TLSv1.2',
    ciphers: undefined,
    verifyIncoming: true,
    verifyOutgoing: false,
    verifyServerHostname: false,
  }
  const readWith = (change: Partial<TlsRules>) => readTlsFiles({ ...rules, ...change })
  const file = (name: string, content: string | Buffer): string => {
    writeFileSync(join(folder, name), content)
    return join(folder, name)
  }

  test('become settings', () => {
    const { settings, problems } = readWith({})
    expect(problems).toEqual([])
    expect(settings).toMatchObject({ authorities: [authority.pem], verifyIncoming: true })
    expect(settings?.certificate).toBe(readFileSync(good.cert, 'utf8'))
    expect(readWith({ caFile: undefined, certFile: undefined, keyFile: undefined }).settings).toBeUndefined()
  })

  test('may hold the certificate and its key together', () => {
    const both = file('both.pem', readFileSync(good.cert, 'utf8') + readFileSync(good.key, 'utf8'))
    expect(readWith({ certFile: both, keyFile: both }).problems).toEqual([])
  })

  test('of authorities are found in a folder and below it, each once', () => {
    file('ca/README', 'no certificate')
    const { settings } = readWith({ caFile: undefined, caPath: join(folder, 'ca') })
    expect(settings?.authorities).toContain(authority.pem)
    expect(new Set(settings?.authorities).size).toBe(settings?.authorities.length)
  })

  test('that are invalid cause an error with the file, the problem and the remedy', () => {
    const nonsense = file('nonsense.pem', '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n')
    const locked = file('locked.pem', '-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n')
    const cases: [Partial<TlsRules>, RegExp][] = [
      [{ caFile: '/no/ca.pem' }, /^ca_file "\/no\/ca\.pem" cannot be read: the file does not exist; correct/],
      [{ caPath: '/no', caFile: undefined }, /^ca_path "\/no" cannot be read: the file does not exist/],
      [{ certFile: folder }, /^cert_file ".*" cannot be read: this is a directory/],
      [{ certFile: good.key }, /^cert_file ".*": it contains a private key and no certificate/],
      [
        { certFile: file('der', Buffer.of(0x30, 0x82)) },
        /^cert_file ".*": it contains no certificate in PEM format; conv/,
      ],
      [{ certFile: nonsense }, /^cert_file ".*nonsense\.pem" contains a damaged certificate/],
      [{ keyFile: good.cert }, /^key_file ".*" .*no private key in PEM form/],
      [{ keyFile: locked }, /^key_file ".*" is protected by a passphrase.*openssl pkey/],
      [{ keyFile: other.key }, /^key_file ".*other-key\.pem" does not match cert_file ".*good\.pem"/],
    ]
    for (const [change, problem] of cases) {
      const { settings, problems } = readWith(change)
      expect(problems).toEqual([expect.stringMatching(problem)])
      expect(settings).toBeUndefined()
    }
  })
})

describe('a client with auto_encrypt', () => {
  const loadWith = (more: object) =>
    load(linesFor({ ca_file: '/ca.pem', ports: { https: 8501 }, auto_encrypt: { tls: true, ...more } }))
  const warningsOf = (more: object): readonly string[] =>
    loadWith(more).warnings.filter((each) => /auto_encrypt|https/.test(each))

  test('needs no certificate for HTTPS', () => {
    expect(warningsOf({ dns_san: ['web.example.com'], ip_san: ['198.51.100.4'] })).toEqual([])
    expect(loadWith({}).config?.tls.autoEncrypt.forHttps).toBe(true)
    const own = {
      ca_file: '/ca.pem',
      ports: { https: 8501 },
      tls: { https: pair },
      auto_encrypt: { tls: true },
    }
    expect(tlsOf(own).autoEncrypt.forHttps).toBe(false)
  })

  test('evaluates templates in ip_san', () => {
    const template = '{{ GetAllInterfaces | include "name" "^lo$" | include "type" "IPv4" | attr "address" }}'
    expect(loadWith({ ip_san: [template] }).config?.tls.autoEncrypt.ipSan).toEqual(['127.0.0.1'])
    expect(warningsOf({ ip_san: ['{{ Nonsense }}'] })).toEqual([
      expect.stringMatching(/Nonsense.*it is ignored$/),
    ])
  })

  test('is told that it cannot have the name of a server', () => {
    expect(warningsOf({ dns_san: ['server.dc1.consul'] })).toEqual([
      expect.stringContaining('pose as a server'),
    ])
  })
})
