/**
 * Writes the data directories that later releases must open: runs the last release, has it write every kind of command
 * and record, and packs what is on its disk into a folder with its name, with what it answered itself.
 * The data of earlier releases comes from earlier versions of this script.
 *
 *     node test/releases/record.ts 0.12.0
 *     node test/releases/record.ts 0.12.0 10    the servers hold that format level
 */
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { newClusterKey } from '../../src/features/enrolment/cluster-key.ts'
import { operatorToken } from '../e2e/enrolment/secured-site.ts'
import { need } from '../interop/program.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { oldRelease, type Release } from '../support/old-release.ts'
import { Receiver } from '../support/receiver.ts'
import {
  writeAccess,
  writeCatalog,
  writeKeys,
  writeLockDelay,
  writeLocks,
  writeVersions,
} from './record-core.ts'
import { level4Flags, level4Targets, writeLevel4 } from './record-level-4.ts'
import { level5Targets, startAndCrashContainer, writeLevel5 } from './record-level-5.ts'
import { level6Flags, startExpiry, taggedService, writeLevel6, writeTagsAndExpiry } from './record-level-6.ts'
import { writeLevel7 } from './record-level-7.ts'
import { writeLevel10, writePeeredLevel10 } from './record-level-10.ts'
import { wipeFounder, writeLevel11 } from './record-level-11.ts'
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
import { claimSecuredNet, securedNet, writeSecured, type Secrets } from './record-secured.ts'

const release = process.argv[2] as Release
const heldLevel = process.argv[3]
const hasLevel11 = Number(heldLevel ?? Infinity) >= 11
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

async function save(server: AgentProcess, name: string, query = ''): Promise<Buffer> {
  const { status, body } = await server.api.request('GET', '/v1/snapshot', { query })
  if (status !== 200) throw new Error(body.toString())
  writeFileSync(join(target, `${name}.snap`), body)
  return body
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
  await writeLevel10(server)
  if (hasLevel11) await writeLevel11(server)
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
  const server = agent('127.0.44.17', 'of-client', ['-server', '-bootstrap-expect=1'])
  const client = agent('127.0.44.3', 'client', [
    `-retry-join=${server.host}`,
    '-enable-local-script-checks',
    '-enable-script-checks',
    '-hcl=docker { register = true }',
  ])
  await startAndCrashContainer(client, server, './engine.sock')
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
  await writePeeredLevel10(dialer)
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

async function recordYielding(): Promise<void> {
  const founder = agent('127.0.44.14', 'yielding', ['-server', '-bootstrap-expect=1'])
  const others = [15, 16].map((at) =>
    agent(`127.0.44.${at}`, `voter-${at}`, ['-server', `-retry-join=${founder.host}`]),
  )
  await wipeFounder(founder, others)
  await Promise.all([founder, ...others].map((server) => server.kill()))
  pack('yielding')
}

async function recordSecured(): Promise<void> {
  await claimSecuredNet()
  const clusterKey = newClusterKey()
  writeFileSync('cluster.key', clusterKey)
  const flags = ['-server', '-bootstrap-expect=1', '-cluster-key-file=cluster.key']
  const server = agent(`${securedNet}.1`, 'secured', flags)
  const applicationToken = await writeSecured(server, (at, name, invitation) => {
    writeFileSync(`${name}.invite`, invitation)
    return agent(`${securedNet}.${at}`, name, [`-invite-file=${name}.invite`])
  })
  const secrets: Secrets = { clusterKey, operatorToken: operatorToken(server), applicationToken }
  writeJson('secured.json', secrets)
  await save(server, 'secured', `token=${secrets.operatorToken}`)
  await Promise.all(agents.map((each) => each.kill()))
  for (const name of ['secured', 'enrolled', 'stolen']) pack(name)
}

// The log in this folder comes from `record-log.ts`.
mkdirSync(target, { recursive: true })
try {
  if (hasLevel11) await recordSecured()
  await recordYielding()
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
