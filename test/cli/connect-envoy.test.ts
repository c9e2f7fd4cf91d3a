import { expect, onTestFinished, test } from 'vitest'
import { envoyArguments } from '../../src/cli/commands/connect/envoy/launch.ts'
import { statsTags } from '../../src/cli/commands/connect/envoy/stats-tags.ts'
import { RecordedAgent, runWith, type Answers } from './fake-environment.ts'

const sidecar = (Config = {}) => ({
  Kind: 'connect-proxy',
  ID: 'web-proxy',
  Service: 'web-proxy',
  Datacenter: 'dc1',
  Proxy: { DestinationServiceName: 'web', DestinationServiceID: 'web-1', Config },
})
const withConfig = (config: object): Answers => ({
  'GET /v1/agent/service/web-proxy': [200, sidecar(config)],
})

async function envoy(line: string, answers: Answers = {}, environment = {}) {
  const agent = new RecordedAgent({
    'GET /v1/agent/self': [
      200,
      { xDS: { Ports: { Plaintext: 8502, TLS: -1 } }, DebugConfig: { GRPCAddrs: ['tcp://127.0.0.7:8502'] } },
    ],
    'GET /v1/agent/services': [200, { 'web-proxy': sidecar() }],
    'GET /v1/agent/service/in': [200, { Kind: 'ingress-gateway', ID: 'in', Service: 'in' }],
    'GET /v1/agent/service/web-1': [200, { ID: 'web-1', Service: 'web' }],
    'GET /v1/agent/service/absent': [404, ''],
    'GET /v1/config/proxy-defaults/global?stale': [404, ''],
    'PUT /v1/agent/service/register': [200, ''],
    ...withConfig({}),
    ...answers,
  })
  await agent.start()
  onTestFinished(() => agent.stop())
  const words = [
    'connect',
    'envoy',
    '-bootstrap',
    `-http-addr=${agent.address}`,
    ...line.split(' ').filter(Boolean),
  ]
  const outcome = await runWith(words, { environment })
  return {
    ...outcome,
    asked: agent.asked,
    json: (outcome.code === 0 && JSON.parse(outcome.stdout)) as unknown,
  }
}

const at = (address: string, port_value: number) => ({ socket_address: { address, port_value } })
const clusterAt = (name: string, address: object) => ({
  name,
  load_assignment: { endpoints: [{ lb_endpoints: [{ endpoint: { address } }] }] },
})

test('the bootstrap names the sidecar, the port that the agent reports, and the token', async () => {
  const { json, stderr } = await envoy('-sidecar-for=WEB-1', {}, { CONSUL_HTTP_TOKEN: 'se"cret' })
  expect(stderr).toBe('')
  expect(json).toMatchObject({
    admin: { address: at('127.0.0.1', 19_000) },
    node: { id: 'web-proxy', cluster: 'web' },
    static_resources: { clusters: [clusterAt('local_agent', at('127.0.0.7', 8502))] },
    dynamic_resources: {
      ads_config: { grpc_services: [{ initial_metadata: [{ key: 'x-consul-token', value: 'se"cret' }] }] },
    },
  })
})

test("Nomad's command line for a gateway works", async () => {
  const { json } = await envoy(
    '-grpc-addr unix://alloc/tmp/grpc.sock -admin-bind 127.0.0.2:0 -address 127.0.0.1:0 -proxy-id in -gateway ingress',
  )
  expect(json).toMatchObject({
    node: { id: 'in', cluster: 'in' },
    static_resources: {
      clusters: [
        clusterAt('local_agent', { pipe: { path: 'alloc/tmp/grpc.sock' } }),
        clusterAt('self_admin', at('127.0.0.2', 0)),
      ],
      listeners: [{ name: 'envoy_ready_listener', address: at('127.0.0.1', 0) }],
    },
  })
})

test('a token without agent:read gets the usual port, with a warning', async () => {
  const { json, stderr } = await envoy('-proxy-id=web-proxy', {
    'GET /v1/agent/self': [403, 'Permission denied'],
  })
  expect(stderr).toContain('specify it with -grpc-addr')
  expect(json).toMatchObject({
    static_resources: { clusters: [clusterAt('local_agent', at('127.0.0.1', 8502))] },
  })
})

test('an API gateway leaves its port to the listeners of its entry', async () => {
  const { asked, json } = await envoy('-gateway api -register -service edge', {
    'GET /v1/agent/service/edge': [200, { Kind: 'api-gateway', ID: 'edge', Service: 'edge' }],
  })
  const body = /^PUT \S+ (.*)/.exec(asked.find((line) => line.startsWith('PUT')) ?? '')?.[1] ?? ''
  expect(JSON.parse(body)).toMatchObject({ Kind: 'api-gateway', Name: 'edge', Port: 8443 })
  expect(json).toMatchObject({ node: { id: 'edge' } })
  expect(JSON.stringify(json)).not.toContain('"port_value":8443')
})

const remote = '-grpc-addr 198.51.100.1:8502'

test.each([
  ['', '127.0.0.1:19000'],
  ['-admin-bind 127.0.0.4:19001', '127.0.0.4:19001'],
  ['-admin-bind 0.0.0.0:19001', '127.0.0.1:19001'],
  ['-admin-bind 0.0.0.0:19001 -address 198.51.100.4 -bind-address a=0.0.0.0:80', '127.0.0.1:19001'],
  ['-grpc-addr unix:///run/grpc.sock', '127.0.0.1:19000'],
  ['-grpc-addr 0.0.0.0:8502', '127.0.0.1:19000'],
  ['-envoy-ready-bind-address 0.0.0.0 -envoy-ready-bind-port 9000', '127.0.0.1:9000'],
  [`${remote} -envoy-ready-bind-address 198.51.100.4 -envoy-ready-bind-port 9000`, '198.51.100.4:9000'],
  [
    `${remote} -admin-bind 0.0.0.0:19001 -address 198.51.100.4 -bind-address a=0.0.0.0:80`,
    '198.51.100.4:19001',
  ],
  [remote, undefined],
  ['-admin-bind 127.0.0.1:0', undefined],
])('an API gateway with "%s" is checked at %s, or else refused', async (flags, TCP) => {
  const { asked, stderr } = await envoy(`-gateway api -register -service edge ${flags}`, {
    'GET /v1/agent/service/edge': [200, { Kind: 'api-gateway', ID: 'edge', Service: 'edge' }],
  })
  const bodies = asked
    .flatMap((line) => /^PUT \S+ (.*)/.exec(line)?.[1] ?? [])
    .map((body) => JSON.parse(body))
  expect(bodies).toMatchObject(TCP ? [{ Check: { TCP } }] : [])
  expect(stderr.includes('add -envoy-ready-bind-address')).toBe(!TCP)
})

test('an API gateway is not registered if its check would reach whatever else has its admin port', async () => {
  const other = new RecordedAgent({})
  await other.start()
  onTestFinished(() => other.stop())
  const { asked, stderr } = await envoy(
    `-bootstrap=false -envoy-binary=${process.execPath} -gateway=api -register -admin-bind=${other.address}`,
  )
  expect(stderr).toContain(`cannot open its admin port ${other.address} (EADDRINUSE)`)
  expect(asked.filter((line) => line.startsWith('PUT'))).toEqual([])
})

test('-register registers the gateway with its check and its addresses', async () => {
  const { asked } = await envoy(
    '-gateway=ingress -register -service=in -address=198.51.100.4:80 -bind-address=lan=0.0.0.0:8080',
  )
  const body = /^PUT \S+ (.*)/.exec(asked.find((line) => line.startsWith('PUT')) ?? '')?.[1] ?? ''
  expect(JSON.parse(body)).toEqual({
    Kind: 'ingress-gateway',
    ID: 'in',
    Name: 'in',
    Address: '198.51.100.4',
    Port: 80,
    TaggedAddresses: { lan: { Address: '198.51.100.4', Port: 80 } },
    Proxy: {
      Config: {
        envoy_gateway_no_default_bind: true,
        envoy_gateway_bind_addresses: { lan: { Address: '0.0.0.0', Port: 8080 } },
      },
    },
    Check: {
      Name: 'ingress-gateway listening',
      TCP: '198.51.100.4:80',
      Interval: '10s',
      DeregisterCriticalServiceAfter: '6h',
    },
  })
})

test.each(['-gateway=mesh', '-mesh-gateway'])('%s registers a gateway with both addresses', async (flag) => {
  const { asked, code } = await envoy(`${flag} -register -address=127.0.0.4 -wan-address=198.51.100.4:443`, {
    'GET /v1/agent/service/mesh-gateway': [
      200,
      { Kind: 'mesh-gateway', ID: 'mesh-gateway', Service: 'edge' },
    ],
  })
  const body = /^PUT \S+ (.*)/.exec(asked.find((line) => line.startsWith('PUT')) ?? '')?.[1] ?? ''
  expect(code).toBe(0)
  expect(JSON.parse(body)).toMatchObject({
    Kind: 'mesh-gateway',
    Name: 'mesh-gateway',
    Port: 8443,
    TaggedAddresses: { lan: { Address: '127.0.0.4' }, wan: { Address: '198.51.100.4', Port: 443 } },
  })
})

test('the keys of Proxy.Config reach the bootstrap, unless -no-central-config is given', async () => {
  const answers = withConfig({
    envoy_prometheus_bind_addr: '0.0.0.0:9102',
    envoy_statsd_url: 'udp://${HOST_IP}:8125',
    envoy_dogstatsd_url: '$DOG',
    envoy_stats_flush_interval: '1m',
    envoy_extra_static_clusters_json: '{"name":"a"}, {"name":"b"}',
    envoy_tracing_json: '{"http":{}}',
  })
  const { json } = await envoy('-proxy-id=web-proxy -prometheus-backend-port=20100', answers, {
    HOST_IP: '127.0.0.9',
    DOG: 'unix:///dog',
  })
  expect(json).toMatchObject({
    static_resources: {
      clusters: [
        { name: 'local_agent' },
        { name: 'a' },
        { name: 'b' },
        clusterAt('prometheus_backend', at('127.0.0.1', 20_100)),
      ],
      listeners: [{ name: 'envoy_prometheus_metrics_listener', address: at('0.0.0.0', 9102) }],
    },
    stats_sinks: [
      { typed_config: { address: at('127.0.0.9', 8125) } },
      { typed_config: { address: { pipe: { path: '/dog' } } } },
    ],
    stats_flush_interval: '60s',
    tracing: { http: {} },
  })
  expect((await envoy('-proxy-id=web-proxy -no-central-config', answers)).json).toMatchObject({
    stats_sinks: [],
  })
})

test('the admin port gets the access log of proxy-defaults', async () => {
  const entry = {
    Kind: 'proxy-defaults',
    Name: 'global',
    AccessLogs: { Enabled: true, Type: 'file', Path: '/log' },
  }
  const { json } = await envoy('-proxy-id=web-proxy', {
    'GET /v1/config/proxy-defaults/global?stale': [200, entry],
  })
  expect(json).toMatchObject({ admin: { access_log: [{ typed_config: { path: '/log' } }] } })
})

test.each<[string, string, object?]>([
  ['', 'No proxy ID specified'],
  ['-proxy-id=absent', 'has no service with the ID "absent"'],
  ['-proxy-id=web-1', 'is not a proxy; use -sidecar-for=web-1'],
  ['-gateway=terminating', 'has no terminating-gateway'],
  ['-gateway=mesh', 'has no mesh-gateway'],
  ['-gateway=mesh -register -expose-servers', 'servers cannot talk through mesh gateways'],
  ['-gateway=mesh -mesh-gateway', 'give only -gateway'],
  ['-sidecar-for=web-1 -register', '-register is only for gateways'],
  ['-gateway=ingress -register -address=198.51.100.4:80', 'is not an address of this host'],
  ['-gateway=ingress -register -admin-bind=19000', '-admin-bind=19000: expected a host and a port'],
  ['-proxy-id=web-proxy -grpc-addr=https://127.0.0.1:8503', 'specify its CA'],
  ['-proxy-id=web-proxy -prometheus-cert-file=a.pem', 'need -prometheus-cert-file, -prometheus-key-file'],
  ['-proxy-id=web-proxy', 'envoy_tracing_json = "{": expected a JSON object', { envoy_tracing_json: '{' }],
  ['-proxy-id=web-proxy', 'envoy_statsd_url = "tcp://a:1"', { envoy_statsd_url: 'tcp://a:1' }],
  ['-proxy-id=web-proxy', 'envoy_bootstrap_json_tpl is not supported', { envoy_bootstrap_json_tpl: '{}' }],
])('%s is refused: %s', async (line, message, config = {}) => {
  const { code, stdout, stderr, asked } = await envoy(line, withConfig(config))
  expect({ code, stdout, stderr }).toEqual({ code: 1, stdout: '', stderr: expect.stringContaining(message) })
  expect(asked.filter((each) => each.startsWith('PUT'))).toEqual([])
})

test('the tags take the names of clusters and listeners apart', () => {
  const tags = statsTags({
    service: 'web',
    datacenter: 'dc1',
    ownTags: ['Team=a=b', 'local_cluster'],
    omitsDeprecated: true,
  })
  const valuesIn = (name: string) =>
    Object.fromEntries(
      tags.map((tag) => [
        String(tag['tag_name']),
        tag['fixed_value'] ?? new RegExp(String(tag['regex'])).exec(name)?.[2],
      ]),
    )
  expect(valuesIn('cluster.f8f8~v2.db.default.dc2.internal.11-22.consul.upstream_rq')).toMatchObject({
    'consul.destination.custom_hash': 'f8f8',
    'consul.destination.service_subset': 'v2',
    'consul.destination.service': 'db',
    'consul.destination.datacenter': 'dc2',
    'consul.destination.trust_domain': '11-22',
    'consul.source.service': 'web',
    team: 'a=b',
    local_cluster: '1',
  })
  expect(valuesIn('tcp.upstream.db.default.default.dc2.downstream_cx_total')).toMatchObject({
    'consul.upstream.service': 'db',
    'consul.upstream.datacenter': 'dc2',
  })
})

test('hot restarts are off unless the options ask for them', () => {
  expect(envoyArguments(['--drain-time-s', '5'])).toContain('--disable-hot-restart')
  expect(envoyArguments(['--restart-epoch=1'])).not.toContain('--disable-hot-restart')
})

test('only a transparent proxy defers the statistics of its clusters', async () => {
  const transparent = { ...sidecar(), Proxy: { DestinationServiceName: 'web', Mode: 'transparent' } }
  const { json } = await envoy('-proxy-id=web-proxy', {
    'GET /v1/agent/service/web-proxy': [200, transparent],
  })
  expect(json).toMatchObject({ deferred_stat_options: { enable_deferred_creation_stats: true } })
  expect((await envoy('-proxy-id=web-proxy')).json).not.toHaveProperty('deferred_stat_options')
})
