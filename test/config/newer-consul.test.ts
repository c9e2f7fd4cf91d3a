/** Configurations that are valid for Consul 1.15 to 2.1. */
import { expect, test } from 'vitest'
import { readConsulService } from '../../src/agent/local/files/consul-records.ts'
import { contextOptions } from '../../src/rpc/tls-options.ts'
import { client, load, write } from './loading.ts'

const loadText = (text: string): ReturnType<typeof load> =>
  load(`${client} -config-file=${write('a.hcl', text)}`)

test.each([
  ['partition', 'partition = "default"'],
  ['enable_xds_load_balancing', 'enable_xds_load_balancing = true'],
  ['raft_prevote_disabled', 'raft_prevote_disabled = true'],
  ['telemetry.certificate', 'telemetry { certificate { enabled = true, cache_duration = "5m" } }'],
  ...['read', 'read_header', 'write', 'idle'].map((name) => [
    `http_config.${name}_timeout`,
    `http_config { ${name}_timeout = "15m" }`,
  ]),
])('%s protects nothing, and only causes a warning', (key, text) => {
  expect(loadText(text)).toMatchObject({
    problems: [],
    warnings: [expect.stringContaining(`no effect in this version: ${key} in`)],
  })
})

test('settings for what this agent never does are accepted', () => {
  const text = 'federation_state_anti_entropy_sync_interval = "5s" license_poll_max_time = "1m"'
  expect(loadText(text)).toMatchObject({ problems: [], warnings: [] })
})

test.each(['partition = "team-a"', 'global_registry { enabled = true }'])('%s is refused', (text) => {
  expect(loadText(text).problems).toEqual([expect.stringContaining('Consul Enterprise')])
})

test('tls_ecdh_curves is inherited, validated, and passed to TLS', () => {
  const { config } = loadText(
    'tls { defaults { tls_ecdh_curves = "X25519MLKEM768, P-256" } https { tls_ecdh_curves = "P-384" } }',
  )
  expect(config?.tls).toMatchObject({
    internalRpc: { curves: 'X25519MLKEM768:P-256' },
    https: { curves: 'P-384' },
  })
  const settings = { ...config!.tls.https, certificate: undefined, key: undefined, authorities: [] }
  expect(contextOptions(settings).ecdhCurve).toBe('P-384')
  expect(loadText('tls { defaults { tls_ecdh_curves = "P-1" } }').problems).toEqual([
    expect.stringMatching(/^tls\.defaults\.tls_ecdh_curves: invalid curves: P-1; choose from X25519MLKEM768/),
  ])
})

test('a service in a file may have named ports', () => {
  const ports = 'ports = [{ name = "admin", port = 9090 }, { name = "http", port = 8080, default = true }]'
  const { config, warnings } = loadText(`service { name = "api", ${ports} }`)
  expect(config?.definitions.services[0]?.service).toMatchObject({
    port: 8080,
    ports: [
      { name: 'admin', port: 9090, isDefault: false },
      { name: 'http', port: 8080, isDefault: true },
    ],
  })
  expect(warnings).toEqual([])
  // Consul refuses these too.
  for (const fields of [`port = 1, ${ports}`, 'ports = [{ name = "a", port = 1 }]'])
    expect(loadText(`service { name = "api", ${fields} }`).problems).toEqual([
      expect.stringContaining('Ports'),
    ])
})

test('a service in the data directory of Consul keeps its named ports', () => {
  const Ports = [
    { Name: 'admin', Port: 9090 },
    { Name: 'http', Port: 8080, Default: true },
  ]
  expect(readConsulService({ Service: { ID: 'api', Service: 'api', Port: 0, Ports } })).toMatchObject({
    port: 8080,
    ports: [{ name: 'admin' }, { name: 'http' }],
  })
})

test.each([
  [524_288, 524_288, false],
  [4_194_304, 4_194_304, false],
  [10_485_760, 4_194_304, true],
  [0, 4_194_304, true],
  [-1, 4_194_304, true],
])('http_max_request_body_size = %i allows %i bytes', (given, bytes, warns) => {
  const { config, warnings } = loadText(`limits { http_max_request_body_size = ${given} }`)
  expect(config?.limits.requestBodyBytesMax).toBe(bytes)
  expect(warnings.join().includes('http_max_request_body_size')).toBe(warns)
})
