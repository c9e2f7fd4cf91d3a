/** For `record.ts`: writes the catalog, keys, locks and access control, as format levels 1 to 3 have them. */
import { generateKeyPairSync } from 'node:crypto'
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'

interface Session {
  readonly ID: string
}

async function session(server: AgentProcess, more: object): Promise<string> {
  const { ID } = JSON.parse(await server.put('/v1/session/create', { Node: server.name, ...more })) as Session
  return ID
}

export async function writeCatalog(server: AgentProcess): Promise<void> {
  const Check = {
    CheckID: 'ping',
    Name: 'ping',
    Status: 'warning',
    Notes: 'n',
    Output: 'slow',
    ServiceID: 'db-1',
  }
  await server.put('/v1/catalog/register', {
    Node: 'outside',
    ID: '11111111-2222-3333-4444-555555555555',
    Address: '10.0.0.9',
    TaggedAddresses: { wan: '198.51.100.9' },
    NodeMeta: { rack: 'a1' },
    Service: {
      ID: 'db-1',
      Service: 'db',
      Tags: ['primary', 'ü'],
      Port: 5432,
      Address: '10.0.0.10',
      Meta: { version: '9' },
      Weights: { Passing: 3, Warning: 2 },
      TaggedAddresses: { lan: { Address: '10.0.0.10', Port: 5432 } },
    },
    Check,
  })
  for (const name of ['gone', 'thinner']) {
    const Service = { ID: 'old', Service: 'old' }
    await server.put('/v1/catalog/register', {
      Node: name,
      Address: '10.0.0.8',
      Service,
      Check: { Name: 'c' },
    })
  }
  await server.put('/v1/catalog/deregister', { Node: 'thinner', ServiceID: 'old' })
  await server.put('/v1/catalog/deregister', { Node: 'thinner', CheckID: 'c' })
  await server.put('/v1/catalog/deregister', { Node: 'gone' })
  await server.put('/v1/coordinate/update', {
    Node: 'outside',
    Coord: { Vec: [0.01, 0, 0, 0, 0, 0, 0, 0], Error: 1.5, Adjustment: 0, Height: 0.00001 },
  })
  await eventually('the coordinate is stored', () => server.get('/v1/coordinate/node/outside'))
  const settings = await server.get<object>('/v1/operator/autopilot/configuration')
  await server.put('/v1/operator/autopilot/configuration', { ...settings, MinQuorum: 3 })
  await server.put('/v1/catalog/register', {
    Node: 'outside',
    Address: '10.0.0.9',
    Check: { Name: 'node check' },
  })
}

export async function writeKeys(server: AgentProcess): Promise<void> {
  await server.put('/v1/kv/plain?flags=42', 'value')
  await server.put('/v1/kv/%F0%9F%98%80/empty')
  // Larger than an entry of the log.
  await server.put('/v1/kv/large', 'l'.repeat(512 * 1024))
  await server.put('/v1/kv/once?cas=0', '1')
  await server.put('/v1/kv/once?cas=0', '2')
  await server.put('/v1/kv/gone', 'x')
  await server.api.request('DELETE', '/v1/kv/gone')
  // So many at once leave one trace for the whole prefix.
  for (let start = 0; start < 2_112; start += 64) {
    const sets = Array.from({ length: 64 }, (_, at) => ({
      KV: { Verb: 'set', Key: `many/${start + at}`, Value: '' },
    }))
    await server.put('/v1/txn', sets)
  }
  await server.api.request('DELETE', '/v1/kv/many/', { query: 'recurse' })
}

export async function writeLocks(server: AgentProcess): Promise<void> {
  const holder = await session(server, { Name: 'holder', TTL: '24h', Behavior: 'release' })
  await server.put(`/v1/kv/locked?acquire=${holder}`, 'mine')
  await server.put(`/v1/kv/released?acquire=${holder}`, 'mine')
  await server.put(`/v1/kv/released?release=${holder}`, 'free')
  const brief = await session(server, { LockDelay: '1s' })
  await server.put(`/v1/kv/brief?acquire=${brief}`, '1')
  await server.put(`/v1/session/destroy/${brief}`)
  await eventually('the lock delay is over', async () => {
    const next = await session(server, { Behavior: 'delete' })
    return (await server.put(`/v1/kv/brief?acquire=${next}`, '2')) === 'true'
  })
  const Service = { Service: 'db', Near: '_agent', Failover: { Datacenters: ['dc2'] }, Tags: ['primary'] }
  await server.api.request('POST', '/v1/query', {
    body: Buffer.from(JSON.stringify({ Name: 'find-db', Service, DNS: { TTL: '10s' } })),
  })
}

/** It lasts only a minute, so it comes last. */
export async function writeLockDelay(server: AgentProcess): Promise<void> {
  const long = await session(server, { LockDelay: '60s' })
  await server.put(`/v1/kv/delayed?acquire=${long}`, '1')
  await server.put(`/v1/session/destroy/${long}`)
}

export async function writeAccess(server: AgentProcess): Promise<void> {
  const Rules = 'key_prefix "app/" { policy = "write" }'
  await server.put('/v1/acl/policy', { Name: 'app', Description: 'd', Rules, Datacenters: ['dc1'] })
  await server.put('/v1/acl/role', {
    Name: 'apps',
    Policies: [{ Name: 'app' }],
    ServiceIdentities: [{ ServiceName: 'web' }],
    NodeIdentities: [{ NodeName: 'outside', Datacenter: 'dc1' }],
  })
  const SecretID = '22222222-3333-4444-5555-666666666666'
  await server.put('/v1/acl/token', { SecretID, Description: 'of an app', Roles: [{ Name: 'apps' }] })
  await server.put('/v1/acl/token', { Local: true, Policies: [{ Name: 'app' }], ExpirationTTL: '24h' })
  const { publicKey } = generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })
  const Config = { JWTValidationPubKeys: [publicKey], ClaimMappings: { project: 'project' } }
  await server.put('/v1/acl/auth-method', { Name: 'ci', Type: 'jwt', Config })
  const rule = { AuthMethod: 'ci', BindType: 'role', BindName: 'apps', Selector: 'value.project == "7"' }
  await server.put('/v1/acl/binding-rule', rule)
  await server.put('/v1/acl/policy', { Name: 'gone', Rules })
  const { ID } = await server.get<{ ID: string }>('/v1/acl/policy/name/gone')
  await server.api.request('DELETE', `/v1/acl/policy/${ID}`)
}

export async function writeVersions(server: AgentProcess): Promise<void> {
  await eventually('keys have versions', async () => {
    await server.put('/v1/kv/versioned', 'old')
    await server.put('/v1/kv/versioned', 'new')
    return (await server.get<unknown[]>('/v1/kv/versioned?history')).length > 1
  })
}
