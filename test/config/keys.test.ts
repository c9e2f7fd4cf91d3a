/** What the keys of Consul's files do here, beside those that `load.test.ts` and `dns.test.ts` try. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { loadConfig } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'
import { awaitingRestart, reloaded } from '../../src/config/reload.ts'
import { withoutSecrets } from '../../src/config/secrets.ts'

const folder = mkdtempSync(join(tmpdir(), 'proconsul-keys-'))
afterAll(() => rmSync(folder, { recursive: true }))

const host = { name: 'web-1', addresses: [{ on: 'eth0', ip: '10.0.0.4' }] }

function load(text: string, ...flags: readonly string[]) {
  const file = join(folder, 'agent.hcl')
  writeFileSync(file, text)
  const loaded = loadConfig(['-data-dir=/data', `-config-file=${file}`, ...flags], host, schema)
  const named = (sentences: readonly string[]) => sentences.map((each) => each.replaceAll(`${folder}/`, ''))
  return { ...loaded, problems: named(loaded.problems), warnings: named(loaded.warnings) }
}

/** The configuration, of which nothing may be wrong or doubtful. */
function configOf(text: string, ...flags: readonly string[]) {
  const { config, problems, warnings } = load(text, ...flags)
  expect({ problems, warnings }).toEqual({ problems: [], warnings: [] })
  return config
}

describe('a setting in a file takes effect:', () => {
  test.each([
    [
      'how checks run',
      'enable_local_script_checks = true check_output_max_size = 100 check_update_interval = "0s"',
      { checks: { scripts: 'files', outputBytesMax: 100, outputsEveryMs: 0 } },
    ],
    [
      'how long queries wait',
      'default_query_time = "900s" max_query_time = "60s" discovery_max_stale = "5s"',
      { queries: { defaultWaitMs: 60_000, waitMsMax: 60_000, discoveryMaxStaleMs: 5_000 } },
    ],
    [
      'who may do what over HTTP',
      `http_config {
        response_headers { "access-control-allow-origin" = "*" }
        block_endpoints = ["/v1/agent"]
        allow_write_http_from = ["10.0.0.0/8"]
      }
      addresses { http = "10.0.0.4 unix:///run/consul.sock" }
      unix_sockets { user = "web" mode = "0660" }
      ui_config { dir = "/srv/page" content_path = "consul" }`,
      {
        clientHosts: ['10.0.0.4'],
        ui: true,
        http: {
          sockets: ['/run/consul.sock'],
          socketRights: { user: 'web', mode: 0o660 },
          headers: { 'Access-Control-Allow-Origin': '*' },
          blockedPaths: ['/v1/agent'],
          writersFrom: ['10.0.0.0/8'],
          uiFolder: '/srv/page',
          uiPath: '/consul/',
        },
      },
    ],
    [
      'what the log tells, and where it goes',
      'log_level = "warn" log_sublevels { raft = "DEBUG" "agent.dns" = "error" } log_file = "/log/" log_rotate_bytes = 9 log_rotate_max_files = -1 enable_syslog = true syslog_facility = "daemon"',
      {
        logLevel: 'warn',
        areaLogLevels: { raft: 'debug', dns: 'error' },
        logFile: { path: '/log/', bytesMax: 9, rotateMs: 86_400_000, keep: 0 },
        syslog: 'DAEMON',
      },
    ],
    [
      'which metrics are told',
      'telemetry { filter_default = false prefix_filter = ["+consul.raft", "-consul.raft.apply"] statsite_address = "s:1" }',
      {
        telemetry: {
          filter: {
            usual: false,
            rules: [
              { prefix: 'consul.raft', wanted: true },
              { prefix: 'consul.raft.apply', wanted: false },
            ],
          },
          statsite: { host: 's', port: 1 },
        },
      },
    ],
    [
      'further addresses',
      'advertise_addr_ipv6 = "fd00::4" tagged_addresses { vpn = "10.9.0.4" }',
      { taggedAddresses: { lan_ipv6: 'fd00::4', vpn: '10.9.0.4' } },
    ],
    [
      'that connections are not counted',
      'limits { http_max_conns_per_client = 0 rpc_max_conns_per_client = 0 }',
      {
        limits: {
          httpConnectionsPerClient: Infinity,
          isHttpConnectionLimitGiven: true,
          rpcConnectionsPerClient: Infinity,
        },
      },
    ],
    ['that HTTP is not wanted', 'ports { http = -1 }', { clientHosts: [] }],
    [
      'how old a session must be able to get, and how long requests wait',
      'session_ttl_min = "5s" performance { rpc_hold_timeout = "1s" } disable_kv_key_validation = false',
      { sessionTtlMinMs: 5_000, holdMs: 1_000, checksKeyNames: true },
    ],
  ])('%s', (_, text, expected) => {
    expect(configOf(text)).toMatchObject(expected)
  })

  test('services and checks, however they are written', () => {
    const config = configOf(`
      service { name = "web" Check { http = "http://127.0.0.1/" interval = "10s" } checks = [{ ttl = "9s" }] }
      service { name = "api" checks = [{ ttl = "10s" }, { tcp = "127.0.0.1:1", interval = "1s" }] }
      services = [{ id = "db-1", name = "db", tags = ["a"], checks { ttl = "1m" }, weights { passing = 5 warning = 1 } }]
      check { name = "disk" ttl = "1m" deregister_critical_service_after = "1h" }
      checks = [{ Name = "load", ServiceID = "db-1", TTL = "1m" }, { id = "memory", ttl = "1m" }]`)
    const { services = [], checks = [] } = config?.definitions ?? {}
    expect(services.map((each) => [each.service.id, each.checks.map(({ action }) => action.kind)])).toEqual([
      // In this order, Consul's, they are numbered.
      ['web', ['ttl', 'http']],
      ['api', ['ttl', 'tcp']],
      ['db-1', ['ttl']],
    ])
    expect(services[2]?.service.weights).toEqual({ passing: 5, warning: 1 })
    expect(checks.map(({ id, name, serviceId }) => [id, name, serviceId])).toEqual([
      ['', 'disk', ''],
      ['', 'load', 'db-1'],
      ['memory', '', ''],
    ])
  })

  test('services that DNS may not find, with a warning', () => {
    expect(load('service { name = "a_b" }')).toMatchObject({
      problems: [],
      warnings: [expect.stringMatching(/^Service name "a_b" may not be discoverable via DNS due to invalid/)],
    })
  })

  test('watches, as their runner wants them', () => {
    const { config, problems, warnings } = load(`
      watches = [
        { type = "key", key = "a/b", args = ["/bin/tell", "-v"] },
        { type = "service", service = "web", tag = "blue", passingonly = true, handler = "notify | mail" },
        { type = "checks", state = "critical", handler_type = "http", http_handler_config {
            path = "https://hooks/x" header { Authorization = ["me"] } timeout = "3s" } },
      ]`)
    expect(problems).toEqual([])
    expect(warnings).toEqual([])
    expect(config?.watches).toMatchObject([
      { subject: { type: 'key', key: 'a/b' }, handler: { kind: 'program', args: ['/bin/tell', '-v'] } },
      {
        subject: { type: 'service', tags: ['blue'], passingOnly: true },
        handler: { kind: 'shell', line: 'notify | mail' },
      },
      {
        subject: { type: 'checks', service: undefined, state: 'critical' },
        handler: { kind: 'http', method: 'POST', headers: { Authorization: ['me'] }, timeoutMs: 3_000 },
      },
    ])
  })
})

describe('an invalid setting is rejected with an error message:', () => {
  test.each([
    ['service { port = 1 }', 'Failed to register service "" in agent.hcl: Missing service name'],
    ['service { name = "a" prt = 1 }', /^Failed to register service "a" in agent.hcl: .*"prt"/],
    ['check { ttl = "1s" }', 'Failed to register check "" in agent.hcl: Missing check name'],
    ['check { name = "a" }', /^Failed to register check "a" in agent.hcl: .*TTL/],
    [
      'check { name = "a" http = "http://x" }',
      /^Failed to register check "a" in agent.hcl: .*Interval must be > 0/,
    ],
    [
      'service { name = "a" check { tcp = "x:1" interval = 10 timeout = "1s" } }',
      /^Failed to register service "a" in agent.hcl: .*Interval: invalid duration: .*, got "10"/i,
    ],
    [
      'watches = [{ type = "key", args = ["a"] }]',
      'Failed to parse watch ({"type":"key"}): Must specify a single key to watch',
    ],
    [
      'watches = [{ type = "connect_proxy_config", args = ["a"] }]',
      /Unsupported watch type: connect_proxy_config; expected one of .*connect_roots, connect_leaf, agent_service/,
    ],
    ['watches = [{ type = "connect_leaf", args = ["a"] }]', /Must specify the service/],
    ['watches = [{ type = "agent_service", args = ["a"] }]', /Must specify the service_id/],
    ['watches = [{ type = "nodes" }]', /Must define a watch handler/],
    ['watches = [{ type = "nodes", args = ["a"], keyy = 1 }]', /Invalid parameters: \[keyy\]/],
    ['http_config { allow_write_http_from = ["10.0.0.0"] }', 'allow_write_http_from: invalid cidr: 10.0.0.0'],
    [
      'http_config { response_headers { "X-A" = "a\\nb" } }',
      'http_config.response_headers: Invalid character in header content ["X-A"]',
    ],
    [
      'http_config { response_headers { "X A" = "b" } }',
      'http_config.response_headers: Header name must be a valid HTTP token ["X A"]',
    ],
    [
      'ui_config { content_path = "/!!/" }',
      'ui-content-path can only contain alphanumeric, -, _, or /. received: /!!/',
    ],
    ['ui = true ui_dir = "/a"', /^Both the ui and ui-dir flags were specified, please provide only one\./],
    ['unix_sockets { mode = "abc" }', 'unix_sockets.mode: "abc": expected an octal mode such as 0660'],
    ['addresses { dns = "unix:///a" }', 'DNS address cannot be a unix socket'],
    ['client_addr = "{{ GetPrivatIP }}"', /^client_addr: .* unknown function GetPrivatIP/],
    [
      'bind_addr = "10.0.0.4 10.0.0.5"',
      'bind_addr: multiple addresses found: 10.0.0.4 10.0.0.5; choose one, such as 10.0.0.4',
    ],
    [
      'limits { request_limits { mode = "on" } }',
      'limits.request_limits.mode: "on": expected disabled, permissive, enforcing',
    ],
    ['session_ttl_min = "x"', 'agent.hcl: session_ttl_min = "x": expected a duration such as 10s or 5m'],
    ['syslog_facility = "me"', /^syslog_facility: "ME": expected/],
  ])('%s', (text, problem) => {
    const expected: unknown = typeof problem === 'string' ? problem : expect.stringMatching(problem)
    expect(load(text).problems).toEqual([expected])
  })
})

test.each([
  ['bind = "10.0.0.4"', 'did you mean bind_addr?'],
  ['retry-join = ["10.0.0.4"]', 'did you mean retry_join?'],
  ['join = ["10.0.0.4"]', 'did you mean start_join?'],
  ['ports { rpc = 8400 }', 'remove it; commands use the HTTP API'],
  ['statsite_prefix = "a"', 'use telemetry.metrics_prefix'],
  ['telemetry { statsite_prefix = "a" }', 'use telemetry.metrics_prefix'],
  ['dogstatsd_addr = "a"', 'use telemetry.dogstatsd_addr'],
  ['retry_join_ec2 { region = "a" }', 'use retry_join = ["provider=aws …"]'],
  ['atlas_token = "a"', 'remove it: Atlas no longer exists'],
])('%s gets a hint', (text, hint) => {
  const { problems } = loadConfig(['-data-dir=/data', '-hcl', text], host, schema)
  expect(problems).toEqual([expect.stringMatching(/^-hcl: invalid config key /)])
  expect(problems[0]).toContain(`; ${hint}`)
})

test.each([
  ['{ passing = 5 }', { passing: 5, warning: 1 }],
  ['{ Warning = 5 }', { passing: 1, warning: 5 }],
  ['{ passing = 5 warning = 0 }', { passing: 5, warning: 0 }],
])('in a file, weights %s leave the other weight at 1', (text, weights) => {
  const { config } = loadConfig(
    ['-data-dir=/data', '-hcl', `service { name = "web" weights ${text} }`],
    host,
    schema,
  )
  expect(config?.definitions.services[0]?.service.weights).toEqual(weights)
})

test('script checks that anyone can register over HTTP cause a warning', () => {
  const warnings = (text: string) => loadConfig(['-data-dir=/data', '-hcl', text], host, schema).warnings
  expect(warnings('enable_script_checks = true')).toEqual([
    expect.stringContaining('enable_local_script_checks'),
  ])
  expect(
    warnings('enable_script_checks = true http_config { allow_write_http_from = ["127.0.0.0/8"] }'),
  ).toEqual([])
})

test('metrics for a socket file are a warning, and no reason not to start', () => {
  const text = 'telemetry { dogstatsd_addr = "unix:///var/run/datadog/dsd.socket" }'
  const { config, warnings } = loadConfig(['-data-dir=/data', '-hcl', text], host, schema)
  expect(config?.telemetry.dogstatsd).toBeUndefined()
  expect(warnings).toEqual([expect.stringContaining('use HOST:PORT')])
})

describe('alternative spellings:', () => {
  test('the case of names does not matter, and null is ignored', () => {
    expect(
      configOf('{"Ports": {"HTTP": 1}, "NODE_NAME": "a", "segments": null, "server": null}'),
    ).toMatchObject({
      ports: { http: 1 },
      nodeName: 'a',
    })
  })

  test('a list of one object is that object, and repeated blocks add up', () => {
    const text = '{"ports": [{"http": 1}], "acl": [{"tokens": [{"master": "x"}]}], "node_meta": [{"a": "b"}]}'
    expect(configOf(text)).toMatchObject({ ports: { http: 1 }, nodeMeta: { a: 'b' } })
    expect(
      configOf('ports { http = 1 } ports { server = 2 } node_meta { a = "b" } node_meta { c = "d" }'),
    ).toMatchObject({
      ports: { http: 1, server: 2 },
      nodeMeta: { a: 'b', c: 'd' },
    })
  })

  test('settings that Consul itself ignores', () => {
    configOf(
      'acl_enforce_version_8 = true check_reap_interval = "1s" consul { raft { election_timeout = "1s" } }',
    )
  })

  test('older names', () => {
    expect(configOf('ui = true ui_content_path = "/x/" start_join = ["a"]')).toMatchObject({
      ui: true,
      http: { uiPath: '/x/' },
      retryJoin: ['a'],
    })
  })

  test('-hcl wins over flags, and may be JSON', () => {
    const fragments = ['-hcl', 'node_name = "b" recursors = ["9.9.9.9"]', '-hcl={"datacenter": "dc3"}']
    const flags = ['-node=a', '-datacenter=dc2', '-recursor=8.8.8.8', ...fragments]
    const config = configOf('recursors = ["7.7.7.7"]', ...flags)
    expect(config).toMatchObject({ nodeName: 'b', datacenter: 'dc3' })
    expect(config?.dns.recursors.map((each) => each.host)).toEqual(['8.8.8.8', '7.7.7.7', '9.9.9.9'])
    expect(load('', '-hcl', 'a b').problems).toEqual([
      expect.stringMatching(/^failed to parse -hcl: At 1:4: /),
    ])
  })
})

/** What the harness of Consul's Go clients writes, and others after it. */
test('the files of testing kits start an agent', () => {
  const { config, problems, warnings } = load(
    JSON.stringify({
      node_name: 'node-1',
      node_id: '9cb6c3ac-2d28-4a3c-8d5f-0d2d1b1c1a11',
      performance: { raft_multiplier: 1 },
      bootstrap: true,
      server: true,
      data_dir: '/data',
      segments: null,
      disable_update_check: true,
      log_level: 'debug',
      bind_addr: '127.0.0.1',
      addresses: {},
      ports: {
        dns: 1,
        http: 2,
        https: 3,
        serf_lan: 4,
        serf_wan: 5,
        server: 6,
        grpc: 7,
        grpc_tls: 8,
        proxy_min_port: 9,
        proxy_max_port: 10,
      },
      acl: { tokens: {} },
      connect: { ca_config: { cluster_id: '1' }, enabled: true },
      peering: { enabled: true },
      enable_debug: true,
      skip_leave_on_interrupt: true,
      limits: { http_max_conns_per_client: -1 },
    }),
  )
  expect(problems).toEqual([])
  expect(config).toMatchObject({
    server: true,
    bootstrapExpect: 1,
    ports: { http: 2, server: 6, gossipLan: 4 },
  })
  expect(warnings).toEqual([
    expect.stringMatching(/^ports\.grpc_tls stays closed/),
    expect.stringMatching(/^ports\.https is set/),
    expect.stringMatching(/^these settings have no effect/),
  ])
})

test('settings of the service mesh are known', () => {
  const { problems, warnings } = load('connect { enabled = true } default_intention_policy = "deny"')
  expect([problems, warnings]).toEqual([[], []])
})

describe('when it is read again', () => {
  test('a reload only applies reloadable settings, and lists the others', () => {
    const before = load('datacenter = "dc1" node_meta { a = "1" } ports { http = 1 }')
    const after = load(
      `datacenter = "dc2" node_meta { a = "2" } ports { http = 2 } dns_config { node_ttl = "9s" }
      telemetry { filter_default = false prefix_filter = ["+a"] }`,
    )
    if (!before.config || !after.config) throw new Error('both are good')
    const merged = reloaded(before.config, after.config)
    expect(merged).toEqual({
      ...before.config,
      nodeMeta: { ...before.config.nodeMeta, a: '2' },
      dns: { ...before.config.dns, nodeTtl: 9 },
      telemetry: {
        ...before.config.telemetry,
        filter: { usual: false, rules: [{ prefix: 'a', wanted: true }] },
      },
    })
    expect(awaitingRestart(before.given, after.given)).toEqual(['datacenter', 'ports.http'])
  })
})

test('secrets are never shown', () => {
  const config = configOf('check { name = "a" ttl = "1s" header { Authorization = ["s3cret"] } }')
  const watches = [{ token: 's3cret', handler: { headers: { Authorization: ['s3cret'] } } }, { token: '' }]
  const shown = withoutSecrets({ ...config, watches })
  expect(JSON.stringify(shown)).not.toContain('s3cret')
  expect(shown).toMatchObject({ nodeName: 'web-1', watches: [{ token: 'hidden' }, { token: '' }] })
})

test('the examples in the documentation are valid, and equivalent', () => {
  const page = readFileSync(join(import.meta.dirname, '../../docs/configuration.md'), 'utf8')
  const [hcl, json] = ['hcl', 'json'].map((language) => {
    const [, text = ''] = new RegExp(`\`\`\`${language}\n([^]*?)\`\`\``).exec(page) ?? []
    return configOf(text)
  })
  expect(hcl).toMatchObject({ bootstrapExpect: 3, bindHost: '10.0.0.4' })
  expect(json).toEqual(hcl)
})
