/** For `record.ts`: uses every feature of format level 5 at real agents. */
import { MockEngine } from '../features/docker/mock-engine.ts'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { clientSecret, IdentityProvider } from '../support/identity-provider.ts'

const TTL = '87600h'

async function send(server: AgentProcess, method: string, path: string, json?: object): Promise<string> {
  const { status, body } = await server.api.request(method, path, json && { body: JSON.stringify(json) })
  if (status !== 200) throw new Error(`${method} ${path}: ${status} ${body.toString()}`)
  return body.toString()
}

/** Only the leader's timers end the start of an instance, and the time for which it is new. */
async function writeTimers(server: AgentProcess): Promise<void> {
  const Meta = { 'protect-threshold': '0.5', 'protect-window': '1s' }
  const at = { Address: '127.0.44.210', Port: 80 }
  for (const [ID, Status] of Object.entries({ 'young-1': 'passing', 'young-2': 'passing', 'young-3': '' }))
    await server.put('/v1/agent/service/register', {
      ID,
      Name: 'young',
      Address: at.Address,
      Port: at.Port++,
      Meta,
      Check: { TTL, Status },
    })
  await eventually('the instance has failed to start', async () => {
    const entries = await server.get<{ From: string; To: string }[]>('/v1/health/history?service=young')
    return entries.some(({ From, To }) => From === 'starting' && To === 'critical')
  })
}

async function writeEndings(server: AgentProcess): Promise<void> {
  const at = { Node: 'ending', Address: '10.0.0.6' }
  const names = ['crashed', 'dismissed', 'stopped']
  for (const Service of names) await server.put('/v1/catalog/register', { ...at, Service: { Service } })
  for (const ServiceID of names.slice(0, 2))
    await server.put('/v1/catalog/deregister?cause=crashed&output=killed&exit-code=137', {
      Node: at.Node,
      ServiceID,
    })
  await server.put('/v1/txn?cause=stopped&output=done', [
    { Service: { Verb: 'delete', Node: at.Node, Service: { ID: 'stopped', Service: 'stopped' } } },
  ])
  await send(server, 'DELETE', '/v1/health/gone/dismissed')
}

/** The second host takes the ID of a critical instance, so the first becomes a former owner. */
async function writeFormerOwner(server: AgentProcess): Promise<void> {
  const instance = { Name: 'moved', Port: 80, Check: { TTL, Status: 'passing' } }
  await server.put('/v1/agent/service/register', { ...instance, Address: '127.0.44.211' })
  await server.put('/v1/agent/check/fail/service:moved?note=down')
  await server.put('/v1/agent/service/register', { ...instance, Address: '127.0.44.212' })
}

async function writeApiGateway(server: AgentProcess): Promise<void> {
  const Listeners = [
    { Name: 'web', Port: 8080, Protocol: 'http' },
    { Name: 'db', Port: 5432, Protocol: 'tcp' },
  ]
  const parent = (SectionName: string) => ({ Parents: [{ Name: 'edge', SectionName }] })
  const Matches = [{ Path: { Match: 'prefix', Value: '/cart/' } }]
  for (const entry of [
    { Kind: 'api-gateway', Name: 'edge', Listeners },
    {
      Kind: 'http-route',
      Name: 'cart',
      ...parent('web'),
      Rules: [{ Matches, Services: [{ Name: 'cart' }] }],
    },
    { Kind: 'tcp-route', Name: 'db', ...parent('db'), Services: [{ Name: 'db' }] },
    { Kind: 'file-system-certificate', Name: 'edge', Certificate: '/edge.pem', PrivateKey: '/edge.key' },
  ])
    await server.put('/v1/config', entry)
  const Service = { Kind: 'mesh-gateway', Service: 'border', Port: 8443 }
  await server.put('/v1/catalog/register', { Node: 'meshed', Address: '10.0.0.7', Service })
}

async function writeLogin(server: AgentProcess): Promise<void> {
  const [provider, RedirectURI] = [new IdentityProvider('127.0.44.7'), 'http://localhost:8550/oidc/callback']
  await provider.start([RedirectURI])
  try {
    const Config = {
      OIDCDiscoveryURL: provider.url,
      OIDCClientID: 'proconsul',
      OIDCClientSecret: clientSecret,
      OIDCScopes: ['email'],
      AllowedRedirectURIs: [RedirectURI],
    }
    await server.put('/v1/acl/auth-method', { Name: 'sso', Type: 'oidc', Config })
    await server.put('/v1/acl/binding-rule', { AuthMethod: 'sso', BindType: 'role', BindName: 'apps' })
    const login = { AuthMethod: 'sso', ClientNonce: 'n' }
    const answer = await send(server, 'POST', '/v1/acl/oidc/auth-url', { ...login, RedirectURI })
    const { searchParams } = await provider.signIn((JSON.parse(answer) as { AuthURL: string }).AuthURL, 'mei')
    const [State, Code] = [searchParams.get('state'), searchParams.get('code')]
    await send(server, 'POST', '/v1/acl/oidc/callback', { ...login, State, Code })
  } finally {
    await provider.stop()
  }
}

export async function writeLevel5(server: AgentProcess): Promise<void> {
  await writeEndings(server)
  await writeFormerOwner(server)
  await writeApiGateway(server)
  await writeLogin(server)
  await server.put('/v1/health/silence', { Service: 'db', Reason: 'migration', TTL: '720h' })
  const node = { Node: 'named', ID: '33333333-4444-5555-6666-777777777777', Address: '10.0.0.5' }
  await server.put('/v1/catalog/register', node)
  await server.put('/v1/catalog/override', { Node: node.Node, Maintenance: 'disks' })
  await writeTimers(server)
}

/** Silences, tokens of people and gone services end by the clock, so no answer about them is here. */
export const level5Targets = [
  'catalog/service/moved',
  'catalog/service/border',
  'config/api-gateway/edge',
  'config/http-route/cart',
  'config/tcp-route/db',
  'config/file-system-certificate/edge',
  'connect/mesh-gateway-modes',
  'health/traffic-changes?since=1970-01-02T00:00:00Z',
]

/**
 * Starts a client whose only container crashes once the catalog has it and the server is gone. The cause stays in
 * the folder `endings`.
 */
export async function startAndCrashContainer(
  client: AgentProcess,
  server: AgentProcess,
  socketPath: string,
): Promise<void> {
  const engine = new MockEngine(socketPath)
  await engine.start()
  const labels = { SERVICE_NAME: 'boxed' }
  const isRegistered = async (): Promise<boolean> =>
    JSON.stringify(await client.get('/v1/agent/services')).includes('boxed')
  try {
    engine.set('a', { labels, ports: { '80/tcp': ['0.0.0.0:8080'] } })
    client.environment = { DOCKER_HOST: `unix://${socketPath}` }
    await Promise.all([server.start(), client.start()])
    await eventually('the catalog has the container', async () => {
      return (await client.get<unknown[]>('/v1/catalog/service/boxed')).length > 0
    })
    await server.kill()
    engine.set('a', { labels, status: 'exited', exitCode: 3 })
    engine.emit('a', 'die', { name: 'a', exitCode: '3' })
    await eventually('the container is deregistered', async () => !(await isRegistered()))
  } finally {
    await engine.stop()
  }
}
