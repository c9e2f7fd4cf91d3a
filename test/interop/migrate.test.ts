/**
 * A real Consul cluster of three servers and two clients, filled through its API, moves to ours in every way that the
 * manual describes, the last one under load.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { AgentProcess, proconsul, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { common } from '../support/like-consul.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'
import { isFull } from '../support/full.ts'
import { ConsulProcess } from './consul-process.ts'
import { need, Program } from './program.ts'

const consulNet = await claimNet()
const ourNet = await claimNet()
const management = '11111111-2222-3333-4444-555555555555'
const reader = '22222222-2222-3333-4444-555555555555'
const folder = mkdtempSync(join(tmpdir(), 'proconsul-migrate-'))
const acl = (name: string): string =>
  `acl { enabled = true, default_policy = "deny", tokens { ${name} = "${management}", agent = "${management}", default = "${management}" } }`
/** No host counts as failed because this machine is busy. */
const patientGossip = '-hcl=gossip_lan { suspicion_mult = 100 }'
const consulArgs = (name: string): string[] => [
  `-data-dir=${join(folder, name)}`,
  `-retry-join=${consulNet}.1`,
  '-hcl=disable_update_check = true connect { enabled = true }',
  patientGossip,
  `-hcl=${acl('master')}`,
]
const servers = [1, 2, 3].map(
  (number) =>
    new ConsulProcess(`${consulNet}.${number}`, `old-${number}`, [
      '-server',
      '-bootstrap-expect=3',
      ...consulArgs(`old-${number}`),
    ]),
)
const clients = [4, 5].map(
  (number) => new ConsulProcess(`${consulNet}.${number}`, `host-${number}`, consulArgs(`host-${number}`)),
)
/** The same hosts with our agent, which takes over the data directory of Consul's. */
const moved = clients.map(
  ({ host, name }) =>
    new AgentProcess(host, name, [
      `-data-dir=${join(folder, name)}`,
      `-retry-join=${ourNet}.1`,
      `-hcl=${acl('initial_management')}`,
      patientGossip,
    ]),
)
const ours = new TestCluster(ourNet, [`-hcl=${acl('initial_management')}`, patientGossip])
const [old] = servers as [ConsulProcess]
const [first] = clients as [ConsulProcess]
const [target] = ours.servers as [AgentProcess]
const all = [...servers, ...clients, ...moved]

beforeAll(async () => {
  await Promise.all(servers.map((agent) => agent.start()))
  await managementWorks(old)
  // Clients remember for a while that a token is unknown.
  await Promise.all(clients.map((agent) => agent.start()))
  await Promise.all([ours.start(), fill()])
  await managementWorks(target)
})
afterAll(async () => {
  await Promise.all(all.map((agent) => agent.kill()))
  await ours.stop()
  rmSync(folder, { recursive: true })
})

async function ask(agent: AgentProcess, target: string, token = management) {
  const [path = '', query = ''] = target.split('?')
  const { status, body } = await agent.api.request('GET', path, {
    query,
    headers: { 'X-Consul-Token': token },
  })
  return { status, body: body.toString() }
}

/** The leader answers the first path. The agent answers the second, so a restarted server must have replayed its log. */
async function managementWorks(agent: AgentProcess): Promise<void> {
  for (const path of ['/v1/acl/tokens', '/v1/agent/self']) {
    await eventually(
      `the management token works for ${path}`,
      async () => (await ask(agent, path)).status === 200,
    )
  }
}

/** After an election, each server of Consul rejects requests about tokens for a while ("legacy mode"). */
async function restart(stopped: readonly ConsulProcess[]): Promise<void> {
  await Promise.all(stopped.map((server) => server.start()))
  await Promise.all(servers.map(managementWorks))
}

/** On a busy machine, Consul loses its leader now and then, and may have written what it rejects. */
async function put(
  agent: AgentProcess,
  target: string,
  body: string | object = '',
  method = 'PUT',
): Promise<{ ID: string }> {
  const [path = '', query = ''] = target.split('?')
  const bytes = typeof body === 'string' ? body : JSON.stringify(body)
  const text = await eventually(`${agent.name} accepts ${target}`, async () => {
    const reply = await agent.api.request(method, path, { query, body: bytes })
    const answer = reply.body.toString()
    if (reply.status !== 200 && !answer.includes('already')) throw new Error(`${reply.status} ${answer}`)
    return reply.status === 200 && answer !== '' ? answer : '{}'
  })
  return JSON.parse(text) as { ID: string }
}

async function fill(): Promise<void> {
  await put(old, '/v1/kv/config/plain', 'value')
  await put(old, '/v1/kv/config/flags?flags=18446744073709551615', 'flagged')
  await put(old, '/v1/kv/config/empty')
  await put(old, '/v1/kv/secret/word', 'hidden')
  for (const client of clients) await put(client, '/v1/agent/service/register', serviceOf('web', client.host))
  await eventually('both instances are in the catalog', async () => {
    return (await old.get<unknown[]>('/v1/health/service/web?passing')).length === 2
  })
  // Rejected until the leader has noticed the host itself, which can be later than its services.
  const session = await put(first, '/v1/session/create', { Name: 'worker', Behavior: 'release' })
  await put(old, `/v1/kv/lock/leader?acquire=${session.ID}`, 'worker')
  const Checks = [{ CheckID: 'up', Name: 'up', Status: 'warning', ServiceID: 'db' }]
  const db = { ID: 'db', Service: 'db', Tags: ['main'], Port: 5432, Meta: { release: '16' } }
  await put(old, '/v1/catalog/register', { Node: 'outside', Address: '10.9.9.9', Service: db, Checks })
  const query = { Name: 'passing-web', Service: { Service: 'web', OnlyPassing: true } }
  await put(old, '/v1/query', query, 'POST')
  await put(old, '/v1/config', { Kind: 'service-resolver', Name: 'web', ConnectTimeout: '7s' })
  await put(
    old,
    '/v1/connect/intentions',
    { SourceName: 'web', DestinationName: 'db', Action: 'allow' },
    'POST',
  )
  const Rules =
    'key_prefix "config/" { policy = "read" } service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }'
  await put(old, '/v1/acl/policy', { Name: 'readers', Rules })
  await put(old, '/v1/acl/role', { Name: 'everybody', Policies: [{ Name: 'readers' }] })
  await put(old, '/v1/acl/token', { SecretID: reader, Roles: [{ Name: 'everybody' }] })
}

/** Without traffic: a TTL check that stays as it is for a day. */
function serviceOf(Name: string, Address: string): object {
  return { Name, Address, Port: 80, Tags: ['v1'], Meta: { a: 'b' }, Check: { TTL: '24h', Status: 'passing' } }
}

const reads = [
  '/v1/kv/?recurse',
  '/v1/kv/?keys',
  '/v1/kv/secret/word',
  '/v1/catalog/nodes',
  '/v1/catalog/services',
  '/v1/catalog/service/web',
  '/v1/catalog/service/db',
  '/v1/catalog/node/outside',
  '/v1/catalog/node/host-4',
  '/v1/health/service/web?passing',
  '/v1/health/node/host-5',
  '/v1/health/checks/db',
  '/v1/health/state/any',
  '/v1/session/list',
  '/v1/session/node/host-4',
  '/v1/query',
  '/v1/query/passing-web/execute',
  '/v1/acl/tokens',
  '/v1/acl/policies',
  '/v1/acl/roles',
  '/v1/acl/token/self',
  '/v1/operator/autopilot/configuration',
]

/**
 * The servers are others, and the built-in policies and tokens are those of each release. In Consul, empty lists are
 * null or absent by chance, and tokens and results of prepared queries have no order.
 */
function withoutServers(json: unknown): unknown {
  if (Array.isArray(json)) {
    const kept = json.filter((each) => !isOfServers(each)).map(withoutServers)
    return kept.length > 0 ? kept.toSorted((a, b) => nameOf(a).localeCompare(nameOf(b))) : null
  }
  if (typeof json !== 'object' || json === null) return json
  const entries = Object.entries(json).filter(([name]) => !aboutServers.test(name))
  const kept = entries.map(([name, value]) => [name, withoutServers(value)] as const)
  return Object.fromEntries(kept.filter(([, value]) => value !== null))
}

const aboutServers = /^(?:consul|Datacenters|LastContact|KnownLeader|Index|ConsistencyLevel)$/

function isOfServers(json: unknown): boolean {
  const { ID, AccessorID, Name } = (json ?? {}) as Readonly<Record<string, unknown>>
  const isBuiltIn = [ID, AccessorID].some((id) => String(id).startsWith('00000000-0000-0000-0000-0000000000'))
  return /^(?:old|consul)-\d$/.test(nodeOf(json)) || isBuiltIn || Name === 'Initial Management Token'
}

function nameOf(json: unknown): string {
  const { AccessorID = '' } = (json ?? {}) as { readonly AccessorID?: string }
  return nodeOf(json) || AccessorID
}

function nodeOf(json: unknown): string {
  const { Node } = (json ?? {}) as { readonly Node?: string | { readonly Node: string } }
  return (typeof Node === 'object' ? Node?.Node : Node) ?? ''
}

async function answersOf(
  agent: AgentProcess,
  query = '',
  paths = reads,
): Promise<readonly (readonly unknown[])[]> {
  return Promise.all(
    [management, reader, 'unknown'].flatMap((token) =>
      paths.map(async (path) => {
        const { status, body } = await ask(agent, `${path}${path.includes('?') ? '&' : '?'}${query}`, token)
        return [path, token, status, status === 200 ? withoutServers(JSON.parse(body)) : undefined]
      }),
    ),
  )
}

/** While there is no leader, as after an election on a busy machine, some requests fail. */
function allAnswersOf(agent: AgentProcess, paths = reads): Promise<readonly (readonly unknown[])[]> {
  return eventually(`${agent.name} answers everything`, async () => {
    const answers = await answersOf(agent, '', paths)
    const failed = answers.find(([, , status]) => status === 500)
    if (failed) throw new Error(`${failed.join(' ')}`)
    return answers
  })
}

async function expectSameAnswers(theirs: readonly (readonly unknown[])[]): Promise<void> {
  for (const server of ours.servers) {
    const answers = await allAnswersOf(server)
    for (const [at, expected] of theirs.entries()) {
      expect(common(expected, answers[at])).toEqual(common(expected, expected))
    }
  }
}

const ask8500 = [`-http-addr=${target.host}:8500`, `-token=${management}`]
const done = { code: 0, stderr: expect.not.stringMatching(/^Error/) as unknown }

test('an archive of Consul brings everything', async () => {
  const file = join(folder, 'consul.snap')
  const saved = await run(
    ['snapshot', 'save', `-http-addr=${old.host}:8500`, `-token=${management}`, file],
    {},
    need('consul'),
  )
  expect(saved).toMatchObject(done)
  expect(await run(['snapshot', 'restore', ...ask8500, file])).toMatchObject(done)
  await expectSameAnswers(await allAnswersOf(old))
})

test('so does a pipe from the running cluster', async () => {
  await put(old, '/v1/kv/config/piped', 'yes')
  const source = `curl -sf -H 'X-Consul-Token: ${management}' http://${old.host}:8500/v1/snapshot`
  execFileSync('sh', ['-c', `${source} | ${proconsul} snapshot restore ${ask8500.join(' ')} -`], {
    cwd: folder,
  })
  await expectSameAnswers(await allAnswersOf(old))
})

/** Between requests, so that a machine with two cores has time for both clusters. */
const pauseMs = 10

/** What programs on both hosts do all the time, through the agent of their host. */
class Load {
  readonly acknowledged: string[] = []
  readonly wrong: string[] = []
  /** From the first rejected write to the next one that is accepted. */
  rejectedMs = 0
  #failedSinceMs: number | undefined
  #isOver = false
  readonly #ended = Promise.all([
    this.#write(clients[0] as AgentProcess),
    this.#read(clients[1] as AgentProcess),
  ])

  async stop(): Promise<void> {
    this.#isOver = true
    await this.#ended
  }

  async #write({ api }: AgentProcess): Promise<void> {
    for (let at = 0; !this.#isOver; at += 1) {
      await sleep(pauseMs)
      const reply = await api.request('PUT', `/v1/kv/load/${at}`, { body: String(at) }).catch(() => undefined)
      const nowMs = performance.now()
      if (reply?.status === 200) {
        this.acknowledged.push(`load/${at}`)
        this.rejectedMs = Math.max(this.rejectedMs, nowMs - (this.#failedSinceMs ?? nowMs))
        this.#failedSinceMs = undefined
      } else {
        this.#failedSinceMs ??= nowMs
        await sleep(50)
      }
    }
  }

  async #read({ api }: AgentProcess): Promise<void> {
    for (let at = 0; !this.#isOver; at = (at + 1) % servicesPerHost) {
      await sleep(pauseMs)
      const path = `/v1/health/service/service-${at}`
      const reply = await api.request('GET', path, { query: 'passing' }).catch(() => undefined)
      if (reply?.status !== 200) await sleep(50)
      else if ((JSON.parse(reply.body.toString()) as unknown[]).length !== clients.length)
        this.wrong.push(`${path}: ${reply.body.toString()}`)
    }
  }
}

const servicesPerHost = isFull ? 500 : 50

/** Without checks: after a restart of the agent, a check is critical until it has a new result, as in Consul. */
async function registerServices(agent: AgentProcess): Promise<void> {
  const names = Array.from({ length: servicesPerHost }, (_, at) => `service-${at}`).values()
  const some = Array.from({ length: 8 }, async () => {
    for (const name of names) {
      // After a restart of the servers, it may remember for a while that its token is unknown.
      await put(agent, '/v1/agent/service/register', { ...serviceOf(name, agent.host), Check: undefined })
    }
  })
  await Promise.all(some)
  // Consul accepts a service although it could not write it to the catalog, and tries again later.
  await eventually(`the catalog has all services of ${agent.name}`, async () => {
    const { Services } = await old.get<{ Services: object }>(`/v1/catalog/node/${agent.name}`)
    return Object.keys(Services).length > servicesPerHost
  })
}

const allBut = (last: ConsulProcess): readonly ConsulProcess[] => servers.filter((server) => server !== last)

/** Starts `migrate`, does what it advises, and returns the server of Consul that still runs. */
async function migrate(): Promise<ConsulProcess> {
  const migration = new Program(proconsul, ['migrate', '-copy', ...ask8500, `http://${old.host}:8500`])
  onTestFailed(() => console.log(migration.output))
  onTestFinished(() => migration.stop())
  for (;;) {
    const from = migration.output.length
    const namedLeader = (): ConsulProcess | undefined => {
      const advice = [...migration.output.slice(from).matchAll(/keep the leader running, (.*):8300/g)].at(-1)
      return servers.find(({ host }) => host === advice?.[1])
    }
    await migration.ready(async () => namedLeader(), 300_000)
    const last = namedLeader() as ConsulProcess
    await Promise.all(allBut(last).map((server) => server.kill('SIGTERM')))
    // It does so if the leader changed meanwhile, or if it was too slow to see which server led last.
    const asksForThem = async (): Promise<boolean> => migration.output.includes('Start them again', from)
    const hasEnded = await migration.ready(asksForThem, 300_000).then(
      () => false,
      () => true,
    )
    if (hasEnded) {
      expect(migration.output).toContain('The new cluster is ready. It has everything that Consul had')
      return last
    }
    await Promise.all(allBut(last).map((server) => server.start()))
  }
}

test('migrate survives the servers that it was started with, on both sides', async () => {
  const [, other] = servers as [ConsulProcess, ConsulProcess]
  const [, survivor] = ours.servers as [AgentProcess, AgentProcess]
  const arrives = (key: string): Promise<unknown> =>
    eventually(`${key} is copied`, async () => (await ask(survivor, `/v1/kv/${key}`)).status === 200)
  await put(old, '/v1/kv/config/before-failures', 'yes')
  const migration = new Program(proconsul, ['migrate', '-copy', ...ask8500, `http://${old.host}:8500`])
  onTestFailed(() => console.log(migration.output))
  onTestFinished(async () => {
    await migration.stop()
    await Promise.all([restart([old]), target.start()])
    await managementWorks(target)
  })
  await arrives('config/before-failures')
  await Promise.all([old.kill(), target.kill()])
  await put(other, '/v1/kv/config/after-failures', 'yes')
  await arrives('config/after-failures')
})

test('migrate copies everything until Consul is stopped, and Consul can be started again', async () => {
  await put(old, '/v1/kv/config/followed', 'yes')
  await put(old, '/v1/config', { Kind: 'service-resolver', Name: 'db', ConnectTimeout: '8s' })
  await put(old, '/v1/connect/ca/configuration', {
    Provider: 'consul',
    Config: { PrivateKeyType: 'ec', PrivateKeyBits: 384 },
  })
  const { ActiveRootID, TrustDomain } = await old.get<Record<string, string>>('/v1/connect/ca/roots')
  const last = await migrate()
  onTestFinished(async () => {
    await restart(allBut(last))
    await put(old, '/v1/kv/config/back', 'yes')
  })
  const theirs = (await answersOf(last, 'stale')).filter(([, , status]) => status !== 500)
  expect(theirs.length).toBeGreaterThan(50)
  await expectSameAnswers(theirs)
  expect(await target.get('/v1/connect/ca/roots')).toMatchObject({ ActiveRootID, TrustDomain })
  expect(await target.get('/v1/agent/connect/ca/leaf/web')).toMatchObject({
    ServiceURI: expect.stringContaining(`//${TrustDomain}/`),
  })
  expect(await target.get('/v1/config/service-resolver/db')).toMatchObject({ ConnectTimeout: '8s' })
  expect(await target.get('/v1/connect/intentions/check?source=web&destination=db')).toEqual({
    Allowed: true,
  })
})

test(`${2 * servicesPerHost} services move under load, without a lost write or a wrong answer`, async () => {
  onTestFailed(() => console.log(ours.output()))
  await Promise.all(clients.map(registerServices))
  const load = new Load()
  onTestFinished(() => load.stop())
  const last = await migrate()
  await Promise.all([last, ...clients].map((agent) => agent.kill('SIGTERM')))
  await Promise.all(moved.map((agent) => agent.start()))
  const count = load.acknowledged.length
  await eventually('writes are accepted again', () => load.acknowledged.length > count)
  await load.stop()
  // Depends on the machine, so it is told and not tested.
  console.log(`writes were rejected for ${(load.rejectedMs / 1_000).toFixed(1)} s`)
  expect(load.wrong).toEqual([])
  const [[, , , found] = []] = await allAnswersOf(target, ['/v1/kv/?keys'])
  const keys = new Set(found as string[])
  expect(load.acknowledged.filter((key) => !keys.has(key))).toEqual([])
})
