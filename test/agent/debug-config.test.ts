import { expect, test } from 'vitest'
import { debugConfigOf } from '../../src/agent/debug-config.ts'
import { load, write } from '../config/loading.ts'

const shown = (line: string): Readonly<Record<string, unknown>> =>
  debugConfigOf(load(line).config ?? expect.unreachable(), 'id-1')

test('programs find where an agent listens under the names of Consul', () => {
  const file = write('ports.json', { ports: { http: 18_500, dns: 53, server: 1 }, domain: 'example.com' })
  const line = `-server -bootstrap -data-dir=/data -bind=10.0.0.4 -client=127.0.0.1 -config-file=${file}`
  expect(shown(line)).toMatchObject({
    AdvertiseAddrLAN: '10.0.0.4',
    AdvertiseAddrWAN: '10.0.0.4',
    BindAddr: '10.0.0.4',
    Bootstrap: true,
    ClientAddrs: ['127.0.0.1'],
    DataDir: '/data',
    DNSAddrs: ['tcp://127.0.0.1:53', 'udp://127.0.0.1:53'],
    DNSDomain: 'example.com.',
    DNSPort: 53,
    HTTPAddrs: ['tcp://127.0.0.1:18500'],
    HTTPPort: 18_500,
    NodeID: 'id-1',
    SerfAdvertiseAddrLAN: 'tcp://10.0.0.4:8301',
    SerfPortLAN: 8301,
    SerfPortWAN: 8302,
    ServerMode: true,
    ServerPort: 1,
    TaggedAddresses: { lan: '10.0.0.4', lan_ipv4: '10.0.0.4', wan: '10.0.0.4', wan_ipv4: '10.0.0.4' },
    Version: '1.22.0',
  })
})

test('disabled and missing features are reported as such', () => {
  const file = write('off.json', { ports: { http: -1, dns: -1 } })
  expect(shown(`-data-dir=/data -config-file=${file}`)).toMatchObject({
    ACLsEnabled: false,
    DNSAddrs: [],
    DNSPort: -1,
    GRPCPort: -1,
    HTTPAddrs: [],
    HTTPPort: -1,
    SerfPortWAN: -1,
    ServerMode: false,
  })
})

test('certificates and rules are those of each kind of connection', () => {
  const content = {
    ports: { https: 8501 },
    tls: {
      defaults: { ca_file: '/ca.pem', cert_file: '/a.pem', key_file: '/a-key.pem' },
      https: { verify_incoming: true, tls_min_version: 'TLSv1_3' },
    },
  }
  expect(shown(`-data-dir=/data -config-file=${write('tls.json', content)}`)).toMatchObject({
    HTTPSAddrs: ['tcp://127.0.0.1:8501'],
    HTTPSPort: 8501,
    TLS: {
      HTTPS: { CAFile: '/ca.pem', CertFile: '/a.pem', TLSMinVersion: 'TLSv1_3', VerifyIncoming: true },
      InternalRPC: { TLSMinVersion: 'TLSv1_2', VerifyIncoming: false },
    },
    AutoEncryptTLS: false,
  })
})

test('durations are texts, as in Consul, and our own names stay', () => {
  expect(shown('-data-dir=/data')).toMatchObject({
    DNSRecursorTimeout: '2s',
    MaxQueryTime: '10m0s',
    Queries: { waitMsMax: 600_000 },
    Dns: { port: 8600 },
  })
})

test('contains no secrets', () => {
  const key = Buffer.alloc(32, 7).toString('base64')
  const file = write('secrets.json', {
    encrypt: key,
    http_config: { response_headers: { 'X-Key': 'hush' } },
    watches: [
      { type: 'services', token: 'hush', handler_type: 'http', http_handler_config: { path: 'http://x/' } },
    ],
  })
  const text = JSON.stringify(shown(`-data-dir=/data -config-file=${file}`))
  expect(text).not.toContain(key)
  expect(text).not.toContain('hush')
})

test('passwords in the URLs, bodies and commands of checks and watches are hidden', () => {
  const http = 'https://admin:s3cret@example.com/s3cret?key=s3cret'
  const file = write('secrets.json', {
    enable_local_script_checks: true,
    service: { name: 'db', check: { args: ['mysql', '-ps3cret'], interval: '1s' } },
    check: { name: 'web', http, body: 's3cret', interval: '1s' },
    watches: [
      { type: 'nodes', handler_type: 'http', http_handler_config: { path: http } },
      { type: 'nodes', handler: 'curl -u admin:s3cret' },
      { type: 'nodes', args: ['notify', 's3cret'] },
    ],
  })
  const text = JSON.stringify(shown(`-data-dir=/data -config-file=${file}`))
  expect(text).not.toContain('s3cret')
  expect(text).toContain('"https://example.com/hidden"')
  expect(text).toContain('["mysql","hidden"]')
})
