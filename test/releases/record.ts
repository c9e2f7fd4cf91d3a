/**
 * Writes the data directories that later releases must open: runs the last release, has it write every kind of command
 * and record, and packs what is on its disk into a folder with its name, with what it answered itself.
 * The data of earlier releases comes from earlier versions of this script.
 *
 *     node test/releases/record.ts 0.11.0
 *     node test/releases/record.ts 0.11.0 9     the servers hold that format level
 */
import { execFileSync } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { need } from '../interop/program.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { oldRelease, type Release } from '../support/old-release.ts'
import { Receiver } from '../support/receiver.ts'
import { level4Flags, level4Targets, writeLevel4 } from './record-level-4.ts'
import { level5Targets, startAndCrashContainer, writeLevel5 } from './record-level-5.ts'
import { level6Flags, startExpiry, taggedService, writeLevel6, writeTagsAndExpiry } from './record-level-6.ts'
import { writeLevel7 } from './record-level-7.ts'
import { writeLevel10, writePeeredLevel10 } from './record-level-10.ts'
import { writeLocalFiles, writePendingRemovals } from './record-local-files.ts'
import { clientAnswers, serverAnswers, writeNamespaces } from './record-namespaces.ts'
import {
  claimPeeredNet,
  importingHost,
  peeredAgents,
  peeredAnswers,
  sharedNameAnswers,
  writePeerings,
} from './record-peering.ts'
import { portsOf, sidecarFlags, untilPortsSaved } from './record-ports.ts'

const release = process.argv[2] as Release
const heldLevel = process.argv[3]
const hasLevel10 = Number(heldLevel ?? Infinity) >= 10
const program = oldRelease(release)
const target = join(import.meta.dirname, heldLevel ? `${release}-level-${heldLevel}` : release)
const folder = mkdtempSync(join(tmpdir(), 'proconsul-record-'))
// The output of a check names the socket of the container engine, so its path is relative.
process.chdir(folder)

// Requests without a token get this one.
const management = '11111111-2222-3333-4444-555555555555'
const access = `acl { enabled = true tokens { initial_management = "${management}" default = "${management}" } }`
const accessFlags = [`-hcl=${access}`]

const agents: AgentProcess[] = []
/** It accepts only the first notification, so that later ones stay in the queue. */
const receiver = await Receiver.start()
receiver.answer = () => (receiver.requests.length === 1 ? [200, 'ok'] : [503, 'later'])

function agent(host: string, name: string, flags: readonly string[]): AgentProcess {
  const hold = heldLevel && flags.includes('-server') ? [`-hcl=format_level = ${heldLevel}`] : []
  const process = new AgentProcess(host, name, [`-data-dir=${join(folder, name)}`, ...flags, ...hold])
  process.program = program
  agents.push(process)
  return process
}

function pack(name: string): void {
  const owner = ['--owner=0', '--group=0', '--mtime=2026-01-01']
  execFileSync('tar', [
    '-C',
    folder,
    ...owner,
    // A test must not contact the recorded members.
    '--exclude=serf/*.snapshot',
    '-czf',
    join(target, `${name}.tar.gz`),
    name,
  ])
}

async function save(server: AgentProcess, name: string): Promise<Buffer> {
  const { status, body } = await server.api.request('GET', '/v1/snapshot')
  if (status !== 200) throw new Error(body.toString())
  writeFileSync(join(target, `${name}.snap`), body)
  return body
}

interface Session {
  readonly ID: string
}

async function session(server: AgentProcess, more: object): Promise<string> {
  const { ID } = JSON.parse(await server.put('/v1/session/create', { Node: server.name, ...more })) as Session
  return ID
}

async function writeCatalog(server: AgentProcess): Promise<void> {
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

async function writeKeys(server: AgentProcess): Promise<void> {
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

async function writeLocks(server: AgentProcess): Promise<void> {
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
async function writeLockDelay(server: AgentProcess): Promise<void> {
  const long = await session(server, { LockDelay: '60s' })
  await server.put(`/v1/kv/delayed?acquire=${long}`, '1')
  await server.put(`/v1/session/destroy/${long}`)
}

async function writeAccess(server: AgentProcess): Promise<void> {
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

async function writeVersions(server: AgentProcess): Promise<void> {
  await eventually('keys have versions', async () => {
    await server.put('/v1/kv/versioned', 'old')
    await server.put('/v1/kv/versioned', 'new')
    return (await server.get<unknown[]>('/v1/kv/versioned?history')).length > 1
  })
}

/** Records keep what an agent of Consul sent, such as an empty list of tags. */
async function writeAsConsul(server: AgentProcess): Promise<void> {
  const consul = agent('127.0.44.4', `consul-of-${server.name}`, [`-retry-join=${server.host}`])
  consul.program = need('consul')
  await consul.start()
  await eventually('it takes a service', async () => {
    return (await consul.put('/v1/agent/service/register', { Name: 'of-consul', Tags: [] })) === ''
  })
  await eventually('its service is in the catalog', async () => {
    return (await server.get<unknown[]>('/v1/catalog/service/of-consul')).length > 0
  })
  await consul.kill()
}

/** Every kind of entry of the log, also a restore that worked and one that was given up. */
async function fill(server: AgentProcess): Promise<void> {
  await server.put('/v1/kv/restored', 'yes')
  const backup = await save(server, 'early')
  await server.put('/v1/kv/restored', 'no')
  await server.api.request('PUT', '/v1/snapshot', { body: backup })
  await server.api.request('PUT', '/v1/snapshot', { body: backup.subarray(0, backup.length - 20) })
  await writeCatalog(server)
  await writeKeys(server)
  await writeLocks(server)
  await writeAccess(server)
  await writeVersions(server)
  await writeAsConsul(server)
  await writeLevel4(server, receiver)
  await startExpiry(server)
  await writeLevel5(server)
  const flags = [`-retry-join=${server.host}`, ...accessFlags]
  await writeLevel6(server, agent('127.0.44.10', `client-of-${server.name}`, flags))
  await writeLevel7(server)
  if (hasLevel10) await writeLevel10(server)
  await writeLockDelay(server)
}

async function startServer(host: string, name: string): Promise<AgentProcess> {
  const server = agent(host, name, [
    '-server',
    '-bootstrap-expect=1',
    ...accessFlags,
    '-accept-consul-agents',
    ...level4Flags(receiver),
    ...level6Flags(receiver),
  ])
  await server.start()
  await eventually('it leads', async () => (await server.put('/v1/kv/first', '1')) === 'true')
  await eventually('it knows its first token', () => server.get('/v1/acl/token/self'))
  return server
}

function writeJson(name: string, value: unknown): void {
  writeFileSync(join(target, name), `${JSON.stringify(value, undefined, 2)}\n`)
}

async function answersOf(server: AgentProcess): Promise<Record<string, unknown>> {
  const targets = [...level4Targets, ...level5Targets].map((target) => `/v1/${target}`)
  return Object.fromEntries(await Promise.all(targets.map(async (each) => [each, await server.get(each)])))
}

async function recordServers(): Promise<void> {
  const killed = await startServer('127.0.44.1', 'killed')
  await fill(killed)
  writeJson('answers.json', await answersOf(killed))
  await save(killed, 'killed')
  await killed.kill()
  pack('killed')

  const stopped = await startServer('127.0.44.2', 'stopped')
  await fill(stopped)
  // Two snapshots, and a log that begins with the first of them.
  const value = 'v'.repeat(511 * 1024)
  for (let at = 0; at < 80; at++) await stopped.put('/v1/kv/large', value)
  await stopped.put('/v1/kv/last', 'x')
  await save(stopped, 'stopped')
  await stopped.kill('SIGTERM')
  pack('stopped')
  rmSync(join(target, 'early.snap'))
}

const [Interval, Timeout] = ['1h', '5s']
const checks = {
  ttl: { TTL: '87600h', Status: 'passing' },
  http: {
    HTTP: 'http://127.0.44.3:1/',
    Method: 'POST',
    Header: { a: ['b'] },
    Body: '{}',
    TLSSkipVerify: true,
    Interval,
  },
  tcp: { TCP: '127.0.44.3:1', Interval, Timeout },
  udp: { UDP: '127.0.44.3:1', Interval, Timeout },
  grpc: { GRPC: '127.0.44.3:1/x', Interval, Timeout },
  h2ping: { H2PING: '127.0.44.3:1', Interval, Timeout },
  script: { Args: ['true'], Interval, Timeout },
  docker: { DockerContainerID: 'c', Shell: '/bin/sh', Args: ['true'], Interval, Timeout },
  os_service: { OSService: 'cron', Interval, Timeout },
  alias: { AliasService: 'web' },
}

async function recordClient(): Promise<void> {
  const client = agent('127.0.44.3', 'client', [
    '-enable-local-script-checks',
    '-enable-script-checks',
    '-hcl=docker { register = true }',
  ])
  await startAndCrashContainer(client, './engine.sock')
  await client.put('/v1/agent/service/register', {
    ID: 'web-1',
    Name: 'web',
    Tags: ['a', 'b'],
    Port: 80,
    Meta: { x: 'y' },
    TaggedAddresses: { wan: { Address: '198.51.100.1', Port: 81 } },
    Weights: { Passing: 10, Warning: 1 },
    EnableTagOverride: true,
    Check: { CheckID: 'web-ttl', TTL: '87600h', SuccessBeforePassing: 2, FailuresBeforeCritical: 3 },
  })
  for (const [kind, check] of Object.entries(checks)) {
    await client.put('/v1/agent/check/register', { ID: kind, Name: kind, Notes: 'n', ...check })
  }
  await client.put('/v1/agent/check/update/ttl', { Status: 'warning', Output: 'so so' })
  await client.put('/v1/agent/service/maintenance/web-1?enable=true&reason=new%20disks')
  const Ports = [
    { Name: 'http', Port: 8080, Default: true },
    { Name: 'grpc', Port: 9090 },
  ]
  await client.put('/v1/agent/service/register', { Name: 'api', Ports })
  const Proxy = { Upstreams: [{ DestinationName: 'db', LocalBindPort: 9191 }] }
  await client.put('/v1/agent/service/register', {
    Name: 'cart',
    Port: 81,
    Connect: { SidecarService: { Proxy } },
  })
  await writePendingRemovals(client)
  const answers = {
    services: await client.get('/v1/agent/services'),
    checks: await client.get('/v1/agent/checks'),
  }
  writeJson('client.json', answers)
  await client.kill()
  pack('client')
}

async function recordCache(): Promise<void> {
  const server = agent('127.0.44.5', 'of-cache', ['-server', '-bootstrap-expect=1'])
  const client = agent('127.0.44.6', 'cached', [`-retry-join=${server.host}`])
  await Promise.all([server.start(), client.start()])
  await eventually('it leads', () => server.put('/v1/kv/first', '1'))
  await writeCatalog(server)
  const targets = [
    'health/service/db',
    'catalog/service/db',
    'catalog/node/outside',
    'catalog/services',
    'health/checks/own',
  ]
  const subjects = [
    'service:db',
    'node:outside',
    'services:',
    `reply:/v1/catalog/overrides?node=${client.name}`,
  ]
  // Without servers, it answers for its own services from their registrations and the saved overrides.
  await client.put('/v1/agent/service/register', { Name: 'own', Port: 80 })
  const override = { Node: client.name, ServiceID: 'own', Maintenance: 'disks' }
  await eventually('its service is overridden', () => server.put('/v1/catalog/override', override))
  const answers: Record<string, unknown> = {}
  const file = join(client.dataDir, 'cache.jsonl')
  await eventually('the cache is saved', async () => {
    for (const each of targets) answers[`/v1/${each}?stale`] = await client.get(`/v1/${each}?stale`)
    const text = readFileSync(file, 'utf8')
    const isOverridden = [text, JSON.stringify(answers)].every((each) => each.includes('disks'))
    return isOverridden && subjects.every((subject) => text.includes(`"${subject}"`))
  })
  writeJson('cached.json', answers)
  await client.kill()
  pack('cached')
}

async function recordLocalFiles(): Promise<void> {
  const alone = ['-server', '-bootstrap-expect=1']
  const far = agent('127.0.44.8', 'far', [...alone, '-datacenter=dc2'])
  const flags = [...alone, ...accessFlags, '-grpc-port=8502', `-retry-join-wan=${far.host}`]
  const server = agent('127.0.44.9', 'local-files', [...flags, taggedService])
  await far.start()
  await server.start()
  await writeLocalFiles(server)
  await writeTagsAndExpiry(server)
  await server.kill()
  pack('local-files')
}

async function recordNamespaces(): Promise<void> {
  const server = agent('127.0.44.11', 'namespaces', ['-server', '-bootstrap-expect=1'])
  const client = agent('127.0.44.12', 'dev-host', [
    `-retry-join=${server.host}`,
    '-hcl=default_namespace = "dev"',
  ])
  await server.start()
  await writeNamespaces(server, client)
  writeJson('dev-host.json', await clientAnswers(client))
  writeJson('namespaces.json', await serverAnswers(server))
  await save(server, 'namespaces')
  await Promise.all([server.kill(), client.kill()])
  pack('namespaces')
  pack('dev-host')
}

async function recordPeerings(): Promise<void> {
  await claimPeeredNet()
  const acceptor = agent(peeredAgents.acceptor.host, 'acceptor', peeredAgents.acceptor.flags)
  const dialer = agent(peeredAgents.dialer.host, 'dialer', peeredAgents.dialer.flags)
  const client = agent(importingHost, 'importing-host', [`-retry-join=${dialer.host}`])
  const all = [acceptor, dialer, client]
  for (const each of all) await each.start()
  writeJson('unused-token.json', { PeeringToken: await writePeerings({ acceptor, dialer }) })
  if (hasLevel10) await writePeeredLevel10(dialer)
  writeJson('importing-host.json', await sharedNameAnswers(client))
  for (const server of [acceptor, dialer]) {
    writeJson(`${server.name}.json`, await peeredAnswers({ acceptor, dialer }, server))
    await save(server, server.name)
  }
  await Promise.all(all.map((each) => each.kill()))
  for (const { name } of all) pack(name)
}

async function recordPorts(): Promise<void> {
  const [host, names] = ['127.0.44.13', ['cart', 'shop']]
  const server = agent(host, 'ports', ['-server', '-bootstrap-expect=1', ...sidecarFlags(host, names)])
  await server.start()
  writeJson('ports.json', await portsOf(server, names))
  await untilPortsSaved(server, names)
  await server.kill()
  pack('ports')
}

// The log in this folder comes from `record-log.ts`.
mkdirSync(target, { recursive: true })
try {
  await recordPeerings()
  await recordPorts()
  await recordNamespaces()
  await recordServers()
  await recordClient()
  await recordCache()
  await recordLocalFiles()
} finally {
  receiver.stop()
  await Promise.all(agents.map((each) => each.kill()))
  rmSync(folder, { recursive: true, force: true })
}
