/** Older names and inherited values. The results are those of Consul 1.21.4, except where docs/compatibility.md says so. */
import { describe, expect, test } from 'vitest'
import { debugConfigOf } from '../../src/agent/debug-config.ts'
import { settingsOf } from '../../src/config/feature-settings.ts'
import { loadConfig } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'
import { xdsSettings } from '../../src/features/mesh/xds/settings.ts'
import { client, host } from './loading.ts'

/** Each text is a file of its own. */
function read(...files: string[]) {
  const argv = [client, ...files.map((text) => `-hcl=${text}`)]
  const { config, problems, warnings } = loadConfig(argv, host, schema)
  if (!config) throw new Error(problems.join('\n'))
  const shown = debugConfigOf(config, '')
  return { config, warnings, shown, tls: { ...config.tls, grpc: settingsOf(config, xdsSettings).tls } }
}

const files = 'ca_file = "/ca" cert_file = "/cert" key_file = "/key"'
const suite = 'tls_cipher_suites = "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"'

describe('verify_incoming', () => {
  const open = `${files} ports { grpc_tls = 8503 }`
  const inGrpc = (value: boolean): string => `tls { grpc { verify_incoming = ${value} } }`
  const inDefaults = 'tls { defaults { verify_incoming = true } }'

  test.each([
    [['verify_incoming = true'], [true, true, false]],
    [[inDefaults], [true, true, true]],
    [
      [inDefaults, 'verify_incoming = true'],
      [true, true, false],
    ],
    [[`verify_incoming = false ${inDefaults}`], [true, true, false]],
    [
      ['verify_incoming = true', inGrpc(true)],
      [true, true, true],
    ],
    [
      [inGrpc(true), 'verify_incoming = true'],
      [true, true, true],
    ],
    [['verify_incoming = true verify_incoming_https = false'], [true, false, false]],
    [['verify_incoming_rpc = true'], [true, false, false]],
    [['verify_incoming_https = true'], [false, true, false]],
  ])('%j protects the server port, HTTPS and gRPC: %j', (texts, expected) => {
    const { internalRpc, https, grpc } = read(open, ...texts).tls
    expect([internalRpc, https, grpc].map((rules) => rules?.verifyIncoming)).toEqual(expected)
  })

  test('at the top level warns while the open gRPC port has no value of its own', () => {
    expect(read(open, 'verify_incoming = true').warnings).toEqual([
      expect.stringContaining('ports.grpc_tls accepts clients WITHOUT a certificate'),
    ])
    expect(read(open, 'verify_incoming = true', inGrpc(false)).warnings).toEqual([])
    expect(read(open, 'verify_incoming = false').warnings).toEqual([])
    expect(read(files, 'verify_incoming = true').warnings).toEqual([])
  })
})

describe.each([
  ['internal_rpc', 'internalRpc'],
  ['https', 'https'],
  ['grpc', 'grpc'],
] as const)('tls.%s', (name, field) => {
  test('trusts ca_path if its ca_file is empty, and else the inherited file', () => {
    const empty = `tls { ${name} { ca_file = "" } }`
    expect(read(files, 'ca_path = "/path"', empty).tls[field]).toMatchObject({
      caFile: undefined,
      caPath: '/path',
    })
    expect(read(files, empty).tls[field]?.caFile).toBe('/ca')
    expect(read(files, `tls { ${name} { ca_path = "/path" } }`).tls[field]?.caFile).toBe('/ca')
  })

  test('says that an empty certificate inherits', () => {
    const { tls, warnings } = read(files, `tls { ${name} { cert_file = "" key_file = "" } }`)
    expect(tls[field]?.certFile).toBe('/cert')
    expect(warnings).toEqual([expect.stringContaining(`tls.${name}.cert_file is empty`)])
  })

  test('may require TLS 1.3 beside inherited cipher suites', () => {
    expect(read(suite, `tls { ${name} { tls_min_version = "TLSv1_3" } }`).warnings).toEqual([])
  })
})

test.each(['TLSv1_3', 'tls13'])('cipher suites beside %s for all sections cause one warning', (version) => {
  expect(read(`${suite} tls_min_version = "${version}"`).warnings).toEqual([
    expect.stringContaining('tls.defaults.tls_cipher_suites: TLS 1.3 cipher suites are not configurable'),
  ])
})

test.each([
  ['acl_datacenter = "EU"', { ACLsEnabled: true, PrimaryDatacenter: 'eu' }],
  ['acl_datacenter = "eu" acl { enabled = false }', { ACLsEnabled: false }],
  ['acl_replication_token = "a"', { ACLTokenReplication: true }],
  ['acl { tokens { replication = "a" } }', { ACLTokenReplication: false }],
  ['acl_ttl = "5s"', { ACLResolverSettings: { ACLTokenTTL: '5s' } }],
  ['datacenter = "EU"', { PrimaryDatacenter: 'eu' }],
  ['enable_script_checks = true', { EnableLocalScriptChecks: true, EnableRemoteScriptChecks: true }],
  ['enable_local_script_checks = true', { EnableRemoteScriptChecks: false }],
  [`${files} verify_server_hostname = true`, { TLS: { InternalRPC: { VerifyOutgoing: true } } }],
  ['advertise_addr = "10.0.0.9"', { AdvertiseAddrWAN: '10.0.0.9' }],
  ['server = true bind_addr = "10.0.0.4" serf_lan = "127.0.0.7"', { SerfBindAddrWAN: 'tcp://10.0.0.4:8302' }],
  ['server = true', { LeaveOnTerm: false, SkipLeaveOnInt: true }],
  ['server = false', { LeaveOnTerm: true, SkipLeaveOnInt: false }],
  [
    'client_addr = "127.0.0.2" ports { grpc = 8502 } addresses { http = "127.0.0.3" }',
    { HTTPAddrs: ['tcp://127.0.0.3:8500'], GRPCAddrs: ['tcp://127.0.0.2:8502'] },
  ],
])('%s decides other values', (text, expected) => {
  expect(read(text).shown).toMatchObject(expected)
})

describe('an older and a newer name', () => {
  test.each([
    ['acl_down_policy = "deny"', 'acl { down_policy = "allow" }'],
    ['acl_datacenter = "a"', 'primary_datacenter = "b"'],
    ['acl_replication_token = "secret-a"', 'acl { tokens { replication = "secret-b" } }'],
    ['ui = true', 'ui_config { enabled = false }'],
  ])('that differ cause a warning without their values: %s', (older, newer) => {
    expect(read(newer, older).warnings).toEqual([
      expect.stringMatching(/^\w+ is an older name of [\w.]+, but their values differ[a-z ;]+$/),
    ])
  })

  test('that agree cause none', () => {
    expect(read('acl_datacenter = "a"', 'primary_datacenter = "a"').warnings).toEqual([])
  })

  test('give way to the later file, and within a file to the newer name', () => {
    const [older, newer] = ['ca_file = "/older"', 'tls { defaults { ca_file = "/newer" } }']
    const chosen = [[newer, older], [older, newer], [`${newer} ${older}`]].map((texts) => read(...texts))
    expect(chosen.map(({ tls }) => tls.https.caFile)).toEqual(['/older', '/newer', '/newer'])
  })
})
