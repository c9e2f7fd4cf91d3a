/**
 * Chains, defaults and intentions through a client agent of Consul 1.22 in front of our server, which no recording can replace.
 * test/compat compares the answers of our own agent.
 */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { ConsulProcess } from '../consul-process.ts'
import { endOf, Folder, outputOf } from '../program.ts'

const isCurrent = (await outputOf('consul', ['version'])).startsWith('Consul v1.22.')
const net = await claimNet()
const folder = new Folder()
const flags = (name: string): string[] => [
  `-data-dir=${folder.path}/${name}`,
  '-hcl=connect { enabled = true }',
]
const asServer = ['-server', '-bootstrap', '-hcl=performance { raft_multiplier = 1 } ports { grpc_tls = -1 }']
const theirs = new ConsulProcess(`${net}.1`, 'theirs', [...asServer, ...flags('theirs')])
const ours = new AgentProcess(`${net}.2`, 'ours', ['-dev', '-accept-consul-agents'])
const client = new ConsulProcess(`${net}.3`, 'client', [`-retry-join=${ours.host}`, ...flags('client')])
const agents = [theirs, ours, client]

const entries = [
  { Kind: 'proxy-defaults', Name: 'global', Config: { protocol: 'http', local_connect_timeout_ms: 7 } },
  { Kind: 'service-defaults', Name: 'db', Protocol: 'tcp' },
  {
    Kind: 'service-resolver',
    Name: 'api',
    DefaultSubset: 'v1',
    Subsets: { v1: { Filter: 'Service.Meta.v == 1' }, v2: { OnlyPassing: true } },
    ConnectTimeout: '2s',
    Failover: { '*': { Datacenters: ['dc2'] } },
  },
  {
    Kind: 'service-splitter',
    Name: 'api',
    Splits: [
      { Weight: 25.5, ServiceSubset: 'v2' },
      { Weight: 74.5, Service: 'new' },
    ],
  },
  {
    Kind: 'service-router',
    Name: 'api',
    Routes: [
      { Match: { HTTP: { PathPrefix: '/a' } }, Destination: { ServiceSubset: 'v1', RequestTimeout: '4s' } },
    ],
  },
]

/** Earlier releases have other answers. Name the program with `CONSUL=FILE`. */
const compare = test.runIf(isCurrent)

beforeAll(async () => {
  if (!isCurrent) return
  await Promise.all(agents.map((agent) => agent.start()))
  for (const agent of agents) {
    await eventually(`${agent.name} takes entries`, () => agent.put('/v1/config', entries[0]))
    await eventually(`${agent.name} has chains`, () => agent.get('/v1/discovery-chain/web'))
  }
  for (const entry of entries)
    await Promise.all([theirs, ours].map((server) => server.put('/v1/config', entry)))
})

afterAll(async () => {
  await Promise.all(agents.map((agent) => agent.kill()))
  folder.remove()
})

const anonymous = (text: string): string =>
  text.replaceAll(/[\da-f]{8}-[\da-f-]{27}/g, 'UUID').replaceAll(/\d\d:\d\d:\d\d/g, 'TIME')

/** The client agent must give the answer of Consul's server. */
async function expectAlike(ask: (agent: AgentProcess) => Promise<unknown>): Promise<void> {
  const answerOf = async (agent: AgentProcess): Promise<unknown> =>
    JSON.parse(anonymous(JSON.stringify(await ask(agent))))
  const expected = await answerOf(theirs)
  expect(await answerOf(client)).toEqual(expected)
}

compare.each([{}, { OverrideProtocol: 'tcp', OverrideConnectTimeout: '3s' }])(
  'the chain with %j',
  (overrides) =>
    expectAlike(async ({ api }) => {
      const { body } = await api.request('POST', '/v1/discovery-chain/api', {
        body: JSON.stringify(overrides),
      })
      const { Chain } = JSON.parse(body.toString()) as { Chain: Record<string, unknown> }
      return { ...Chain, AutoVirtualIPs: undefined, ManualVirtualIPs: undefined }
    }),
)

compare('the merged defaults of a proxy', async () => {
  const UpstreamConfig = {
    Defaults: { Limits: { MaxConnections: 5 } },
    Overrides: [{ Name: 'db', ConnectTimeoutMs: 9, PassiveHealthCheck: { Interval: '2s', MaxFailures: 3 } }],
  }
  const defaults = { Kind: 'service-defaults', Name: 'web', Protocol: 'http2', UpstreamConfig }
  await Promise.all([theirs, ours].map((server) => server.put('/v1/config', defaults)))
  const Upstreams = ['api', 'db'].map((DestinationName, at) => ({
    DestinationName,
    LocalBindPort: 9_000 + at,
  }))
  const Proxy = { DestinationServiceName: 'web', Config: { bind_port: 1 }, Upstreams }
  type Merged = { Proxy: { Config: { protocol?: string }; Upstreams: { Config: object }[] } }
  await expectAlike(async (agent) => {
    await agent.put('/v1/agent/service/register', {
      Name: 'web-proxy',
      Kind: 'connect-proxy',
      Port: 21_000,
      Proxy,
    })
    const merged = await eventually(`${agent.name} has merged the defaults`, async () => {
      const found = (await agent.get<Merged>('/v1/agent/service/web-proxy')).Proxy
      return found.Config.protocol === 'http2' && found
    })
    const withoutNull = (_: string, value: unknown): unknown => value ?? undefined
    return JSON.parse(
      JSON.stringify([merged.Config, merged.Upstreams.map(({ Config }) => Config)], withoutNull),
    )
  })
})

compare('the commands for intentions, and authorize', () =>
  expectAlike(async (agent) => {
    const said: unknown[] = []
    const say = async (line: string): Promise<void> => {
      const [command = '', ...words] = line.split(' ')
      said.push(await endOf('consul', ['intention', command, `-http-addr=${agent.host}:8500`, ...words]))
    }
    const Permissions = [{ Action: 'allow', HTTP: { PathPrefix: '/', Methods: ['GET'] } }]
    await agent.put('/v1/connect/intentions/exact?source=web&destination=api', { Permissions })
    const lines = [
      'create -deny -meta a=b web db',
      'get web db',
      'get web api',
      'list',
      'match -source web',
      'check web db',
    ]
    for (const line of lines) await say(line)
    const { TrustDomain } = await agent.get<{ TrustDomain: string }>('/v1/connect/ca/roots')
    const body = JSON.stringify({
      Target: 'db',
      ClientCertURI: `spiffe://${TrustDomain}/ns/default/dc/dc1/svc/web`,
    })
    said.push(
      JSON.parse((await agent.api.request('POST', '/v1/agent/connect/authorize', { body })).body.toString()),
    )
    for (const line of ['delete web db', 'delete web api']) await say(line)
    return said
  }),
)
