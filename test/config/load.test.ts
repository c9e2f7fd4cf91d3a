import { describe, expect, test } from 'vitest'
import { newestLevel } from '../../src/domain/format-level.ts'
import { hostReadingsKey, schemaKey, type AgentConfig } from '../../src/config/config.ts'
import type { Host } from '../../src/config/host.ts'
import { loadConfig } from '../../src/config/load.ts'
import { features, schema } from '../../src/features/features.ts'
import { client, host, load, problemsOf, write } from './loading.ts'

const noTls = {
  caFile: undefined,
  caPath: undefined,
  certFile: undefined,
  keyFile: undefined,
  minVersion: 'TLSv1.2',
  ciphers: undefined,
  verifyIncoming: false,
  verifyOutgoing: false,
  verifyServerHostname: false,
}

describe('defaults', () => {
  test('a client needs nothing but a data directory', () => {
    expect(load(client)).toEqual({
      config: {
        [schemaKey]: schema,
        [hostReadingsKey]: [{ kind: 'name', name: 'web-1' }],
        // Each feature tests its own defaults.
        ...Object.fromEntries(
          features.flatMap(({ settings }) => (settings ? [[settings.name, expect.any(Object)]] : [])),
        ),
        nodeName: 'web-1',
        nodeId: undefined,
        nodeMeta: { 'consul-network-segment': '', 'consul-version': '1.22.0' },
        datacenter: 'dc1',
        defaultNamespace: 'default',
        portRule: { kind: 'open', namespace: 'default', isTrial: false },
        namespaceListeners: [],
        primaryDatacenter: 'dc1',
        acl: {
          enabled: false,
          trial: false,
          defaultPolicy: 'allow',
          downPolicy: 'extend-cache',
          cacheMs: 30_000,
          enableKeyListPolicy: false,
          replicatesTokens: false,
          persistsTokens: true,
          isPersistenceRequested: false,
          initialManagement: undefined,
          tokens: {},
        },
        audit: [],
        sidecarPorts: { min: 21_000, max: 21_255 },
        server: false,
        dev: false,
        ui: false,
        bootstrapExpect: 0,
        dataDir: '/data',
        bindHost: '0.0.0.0',
        gossipHost: '0.0.0.0',
        advertiseHost: '10.0.0.4',
        advertiseWanHost: '10.0.0.4',
        translateWanAddrs: false,
        wan: undefined,
        gossip: expect.objectContaining({ encryptKey: undefined, encryptVerifyIncoming: true }),
        coordinates: true,
        isSecured: false,
        taggedAddresses: {},
        clientHosts: ['127.0.0.1'],
        http: {
          sockets: [],
          socketRights: {},
          headers: {},
          blockedPaths: [],
          writersFrom: [],
          headerBytesMax: 1_048_576,
          isHttp2Enabled: true,
          refuseUnprintable: true,
          threads: 0,
          dashboards: {},
          uiFolder: undefined,
          uiPath: '/ui/',
        },
        checksKeyNames: false,
        queries: { defaultWaitMs: 300_000, waitMsMax: 600_000, discoveryMaxStaleMs: 0 },
        httpsHosts: [],
        tls: {
          internalRpc: noTls,
          https: noTls,
          forChecks: false,
          autoEncrypt: { tls: false, allowTls: false, forHttps: false, dnsSan: [], ipSan: [] },
        },
        ports: { http: 8500, https: -1, server: 8300, gossipLan: 8301 },
        retryJoin: [],
        retryIntervalMs: 30_000,
        retryMax: 0,
        rejoinAfterLeave: false,
        leaveOnTerminate: true,
        skipLeaveOnInterrupt: false,
        definitions: { services: [], checks: [] },
        checks: { scripts: 'none', outputBytesMax: 4_096, outputsEveryMs: 300_000, discardOutput: false },
        watches: [],
        remoteExec: false,
        autoReload: false,
        sessionTtlMinMs: 10_000,
        raftMultiplier: 1,
        formatLevel: newestLevel,
        receiptsMax: 262_144,
        holdMs: 7_000,
        autopilot: {
          cleanupDeadServers: true,
          lastContactThresholdMs: 200,
          maxTrailingLogs: 250,
          minQuorum: 0,
          serverStabilizationMs: 10_000,
          redundancyZoneTag: '',
          disableUpgradeMigration: false,
          upgradeVersionTag: '',
        },
        dns: {
          port: 8600,
          hosts: ['127.0.0.1'],
          domain: 'consul',
          altDomain: undefined,
          nodeTtl: 0,
          serviceTtl: {},
          soa: { refresh: 3600, retry: 600, expire: 86_400, minTtl: 0 },
          onlyPassing: false,
          aRecordLimit: 0,
          udpAnswerLimit: 3,
          enableTruncate: false,
          disableCompression: false,
          additionalMeta: true,
          allowStale: true,
          maxStaleMs: 87_600 * 3_600_000,
          translateWanAddrs: false,
          recursors: [],
          recursorStrategy: 'sequential',
          recursorTimeoutMs: 2_000,
        },
        telemetry: {
          prefix: 'consul',
          disableHostName: false,
          prometheus: false,
          retentionMs: 0,
          statsd: undefined,
          statsite: undefined,
          filter: { usual: true, rules: [] },
          dogstatsd: undefined,
          dogstatsdTags: [],
        },
        logLevel: 'info',
        areaLogLevels: {},
        logJson: false,
        logFile: undefined,
        syslog: undefined,
        pidFile: undefined,
        limits: {
          kvValueBytesMax: 524_288,
          transactionBytesMax: 524_288,
          requestBodyBytesMax: 4_194_304,
          versions: { perKey: 20, bytes: 8_388_608 },
          httpConnectionsPerClient: 200,
          isHttpConnectionLimitGiven: false,
          httpsHandshakeMs: 5_000,
          rpcConnectionsPerClient: 100,
          rpcHandshakeMs: 5_000,
          rpcClientMs: 60_000,
          consulAgents: false,
          rpcRate: Infinity,
          rpcBurst: 1_000,
          requests: { mode: 'disabled', readRate: Infinity, writeRate: Infinity },
        },
      },
      files: [],
      given: new Map([[schema.settings.get('data_dir'), '/data']]),
      warnings: [],
      problems: [],
      help: false,
    })
  })

  test('-dev is one server in memory on the loopback address', () => {
    expect(load('-dev').config).toMatchObject({
      server: true,
      ui: true,
      bootstrapExpect: 1,
      dataDir: undefined,
      bindHost: '127.0.0.1',
      advertiseHost: '127.0.0.1',
      logLevel: 'debug',
    })
  })

  test('-dev can run a client', () => {
    expect(load('-dev -server=false').config).toMatchObject({
      server: false,
      bootstrapExpect: 0,
      dataDir: undefined,
      leaveOnTerminate: true,
    })
  })

  test('the outcome cannot be changed by accident', () => {
    const { config } = load(`${client} -node-meta=a:b`)
    expect(
      Object.isFrozen(config) && Object.isFrozen(config?.ports) && Object.isFrozen(config?.nodeMeta),
    ).toBe(true)
  })
})

describe('flags', () => {
  test.each<[string, Partial<AgentConfig>]>([
    ['-server -bind=127.0.0.1', { server: true, leaveOnTerminate: false, skipLeaveOnInterrupt: true }],
    ['-server -bootstrap -bind=127.0.0.1', { bootstrapExpect: 1 }],
    ['-dev -server -bootstrap -bootstrap-expect=1', { bootstrapExpect: 1 }],
    ['-server -bootstrap-expect 3 -bind=127.0.0.1', { bootstrapExpect: 3 }],
    ['-node=db-1 -datacenter=EU-1 -ui', { nodeName: 'db-1', datacenter: 'eu-1', ui: true }],
    ['-node-id=ADF4238A-882B-9DDC-4A9D-5B6758E4159E', { nodeId: 'adf4238a-882b-9ddc-4a9d-5b6758e4159e' }],
    ['-bind=127.0.0.9', { bindHost: '127.0.0.9', advertiseHost: '127.0.0.9' }],
    ['-bind=10.0.0.4 -advertise=8.8.4.4', { bindHost: '10.0.0.4', advertiseHost: '8.8.4.4' }],
    ['-bind="{{ GetInterfaceIP \'eth1\' }}"', { bindHost: '8.8.4.4' }],
    ['-client="127.0.0.1 {{ GetPrivateIP }} ::1"', { clientHosts: ['127.0.0.1', '10.0.0.4', '::1'] }],
    [
      '-http-port=1 -server-port=2 -serf-lan-port=3',
      { ports: { http: 1, https: -1, server: 2, gossipLan: 3 } },
    ],
    ['-join=a -join "b c:1" -retry-join=d', { retryJoin: ['a', 'b', 'c:1', 'd'] }],
    [
      '-retry-join=a -retry-interval=5s -retry-max=9',
      { retryJoin: ['a'], retryIntervalMs: 5_000, retryMax: 9 },
    ],
    [
      '-rejoin -log-level=ERR -log-json -pid-file=/p',
      { rejoinAfterLeave: true, logLevel: 'error', logJson: true, pidFile: '/p' },
    ],
    ['-raft-multiplier=5 -disable-host-node-id -format-level=11', { raftMultiplier: 5, formatLevel: 11 }],
  ])('%s is honoured', (line, expected) => {
    const { config, problems, warnings } = load(`${client} ${line}`)
    expect({ problems, warnings }).toEqual({ problems: [], warnings: [] })
    expect(config).toMatchObject(expected)
  })
})

describe('other datacenters', () => {
  const server = `${client} -server -bind=10.0.0.4`

  test('are joined by servers only', () => {
    expect(load(server).config?.wan).toMatchObject({ bindHost: '10.0.0.4', port: 8302, retryJoin: [] })
    const line = `-serf-wan-bind=8.8.4.4 -serf-wan-port=9 -join-wan=a -retry-join-wan=b:1 -retry-max-wan=2`
    expect(load(`${server} ${line}`).config).toMatchObject({
      retryJoin: [],
      wan: { bindHost: '8.8.4.4', port: 9, retryJoin: ['a', 'b:1'], retryIntervalMs: 30_000, retryMax: 2 },
    })
    expect(load(`${client} -join-wan=a`)).toMatchObject({
      config: { wan: undefined },
      warnings: ['retry_join_wan is for servers: a client agent reaches other datacenters through them'],
    })
  })

  test('can be switched off, but not if some are to be joined', () => {
    expect(load(`${server} -serf-wan-port=-1`)).toMatchObject({ config: { wan: undefined }, problems: [] })
    expect(problemsOf(`${server} -serf-wan-port=-1 -join-wan=a`)).toEqual([
      'retry_join_wan needs a port; leave out ports.serf_wan = -1',
    ])
  })

  test('may see another address of this agent', () => {
    const { config } = load(`${client} -serf-lan-bind=10.0.0.4 -advertise-wan=8.8.4.4`)
    expect(config).toMatchObject({
      bindHost: '0.0.0.0',
      gossipHost: '10.0.0.4',
      advertiseHost: '10.0.0.4',
      advertiseWanHost: '8.8.4.4',
    })
  })
})

describe('the advertised address', () => {
  const having = (...ips: string[]): Host => ({
    name: 'a',
    addresses: ips.map((ip, at) => ({ on: `eth${at}`, ip })),
  })

  test('is the loopback address when the host has no other', () => {
    expect(load(client, having('127.0.0.1')).config?.advertiseHost).toBe('127.0.0.1')
  })

  test.each(['docker0', 'br-0123456789ab', 'virbr0'])('is not that of %s', (on) => {
    const host = having('10.0.0.4')
    const withBridge = { ...host, addresses: [{ on, ip: '172.17.0.1' }, ...host.addresses] }
    expect(load(client, withBridge).config?.advertiseHost).toBe('10.0.0.4')
    expect(load(client, { ...host, addresses: [{ on, ip: '172.17.0.1' }] }).config?.advertiseHost).toBe(
      '172.17.0.1',
    )
  })

  test('can be selected with a template by interface name', () => {
    expect(problemsOf(`${client} -bind=eth0`)).toEqual([
      'bind_addr: invalid ip address: eth0; for the address of this interface use {{ GetInterfaceIP "eth0" }}',
    ])
  })

  test('of the HTTP API is a problem if a template gives none', () => {
    expect(
      loadConfig(['-data-dir=/data', '-client={{ GetInterfaceIP "eth9" }}'], host, schema).problems,
    ).toEqual(['client_addr: {{ GetInterfaceIP "eth9" }} matches no address on this host'])
  })

  test('is never guessed among several private ones', () => {
    expect(problemsOf(client, having('10.0.0.4', '172.17.0.1'))).toEqual([
      "Multiple private IPv4 addresses found. Please configure one with 'bind' and/or 'advertise', " +
        'such as -bind=10.0.0.4. This host has 10.0.0.4 (eth0), 172.17.0.1 (eth1)',
    ])
  })

  test('is never a public one, unless configured', () => {
    expect(problemsOf(client, having('8.8.4.4'))).toEqual([
      "No private IPv4 address found. Please configure one with 'bind' and/or 'advertise', " +
        'such as -bind=8.8.4.4. This host has 8.8.4.4 (eth0)',
    ])
  })

  test('is an IPv6 address when the agent listens on ::', () => {
    expect(load(`${client} -bind=::`, having('10.0.0.4', 'fe80::1', 'fd00::2')).config?.advertiseHost).toBe(
      'fd00::2',
    )
  })
})

describe('problems', () => {
  test.each([
    [
      '',
      ['data_dir cannot be empty; set a directory with -data-dir, or use -dev to keep all data in memory'],
    ],
    [
      '-dev -bootstrap-expect=3',
      ["'bootstrap_expect > 0' not allowed in dev mode; remove -dev or -bootstrap-expect"],
    ],
    [`${client} -bootstrap-expect=3`, ["'bootstrap_expect > 0' requires 'server = true'; add -server"]],
    [
      `${client} -bootstrap-expect=-1`,
      ['bootstrap_expect cannot be -1. Must be greater than or equal to zero'],
    ],
    [
      `${client} -server -bootstrap -bootstrap-expect=3`,
      ["'bootstrap_expect > 0' and 'bootstrap = true' are mutually exclusive; remove one of them"],
    ],
    [`${client} -datacenter=${'d'.repeat(300)}`, ['datacenter has 300 characters; at most 128 are allowed']],
    [`${client} -datacenter="dc 1"`, ['datacenter cannot be "dc 1". Please use only [a-z0-9-_]']],
    [
      `${client} -node-id=7`,
      ['specified NodeID is invalid: "7" is not a UUID; remove -node-id to generate one'],
    ],
    [`${client} -bind=bogus`, ['bind_addr: invalid ip address: bogus']],
    [`${client} -bind=unix:///x`, ['bind_addr cannot be a unix socket']],
    [`${client} -advertise=0.0.0.0`, ['Advertise address cannot be 0.0.0.0, :: or [::]']],
    [`${client} -format-level=99`, [`format_level cannot be 99. Must be at most ${newestLevel}`]],
    [
      `${client} -format-level=10`,
      [
        "format_level cannot be 10: this release needs level 11. Remove the setting on 0.12.0, reload each server, and upgrade when 'proconsul info' shows format_level = 11",
      ],
    ],
    [`${client} -raft-multiplier=11`, ['performance.raft_multiplier cannot be 11. Must be between 1 and 10']],
    [`${client} -http-port=65536`, ['ports.http cannot be 65536. Must be between -1 and 65535']],
    [`${client} -bind=127.0.0.1 -http-port=8300`, ['HTTP address 127.0.0.1:8300 already configured for RPC']],
    [
      `${client} -log-level=loud`,
      ['Invalid log level: loud. Valid log levels are: [TRACE DEBUG INFO WARN ERR ERROR]'],
    ],
    [
      `${client} -node-meta=consul-x:y`,
      [
        "node_meta invalid: Couldn't load metadata pair ('consul-x', 'y'): Key prefix 'consul-' is reserved for internal use",
      ],
    ],
    [
      `${client} -retry-join="provider=aws tag_key=x"`,
      ['retry_join: "provider=aws tag_key=hidden": aws needs tag_key and tag_value'],
    ],
    [`${client} now`, ['Unexpected extra arguments: [now]']],
    [
      '-datadir=x -dev=maybe',
      [
        'flag provided but not defined: -datadir; did you mean -data-dir?',
        '-dev=maybe: expected true or false',
        'data_dir cannot be empty; set a directory with -data-dir, or use -dev to keep all data in memory',
      ],
    ],
  ])('agent %s', (line, problems) => {
    expect(problemsOf(line)).toEqual(problems)
    expect(load(line).config).toBeUndefined()
  })

  test('a server that must not vote is rejected, because it would vote', () => {
    expect(problemsOf(`${client} -non-voting-server`)).toEqual([
      expect.stringMatching(/^-non-voting-server: .*remove it$/),
    ])
  })

  test.each([{ auto_config: { enabled: true } }])('%j in a file is rejected too', (content) => {
    expect(problemsOf(`${client} -config-file=${write('unsafe.json', content)}`)).toEqual([
      expect.stringMatching(/^auto_config in unsafe\.json: this is not supported; use auto_encrypt/),
    ])
  })

  test.each([{ tls: { https: { use_auto_cert: true } } }])(
    '%j protects nothing, so the agent starts',
    (content) => {
      const { problems, warnings } = load(`${client} -config-file=${write('harmless.json', content)}`)
      expect({ problems, warnings }).toEqual({
        problems: [],
        warnings: [
          expect.stringMatching(/^these settings have no effect in this version: .* in .*harmless\.json/),
        ],
      })
    },
  )

  test('disabled protection is accepted', () => {
    const file = write('off.json', {
      acl: { enabled: false, default_policy: 'allow' },
      encrypt: '',
      ports: { https: -1 },
    })
    expect(load(`${client} -config-file=${file}`)).toMatchObject({ problems: [], warnings: [] })
  })
})

describe('warnings', () => {
  test.each([
    [
      '-server -bootstrap-expect=2 -bind=127.0.0.1',
      'bootstrap_expect = 2: A cluster with 2 servers will provide no failure tolerance; use 3 or 5',
    ],
    [
      '-server -bootstrap-expect=4 -bind=127.0.0.1',
      'bootstrap_expect is even number: 4 servers tolerate no more failures than 3; use an odd number',
    ],
    [
      '-node=a_b',
      'Node name "a_b" may not be discoverable via DNS due to invalid characters. ' +
        'Valid characters include all alpha-numerics and dashes.',
    ],
    [
      '-protocol=3 -raft-protocol=3 -syslog=false',
      'these settings have no effect in this version: -protocol, -raft-protocol',
    ],
  ])('%s starts all the same', (line, warning) => {
    expect(load(`${client} ${line}`)).toMatchObject({ warnings: [warning], problems: [] })
  })
})
