/**
 * Three servers of Consul are replaced by ours at the same addresses, and later the other way round, while programs keep
 * using two client agents of Consul. `docs/moving-from-consul.md` describes the same steps for operators.
 */
import { createServer } from 'node:http'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess, run } from '../support/agent-process.ts'
import { eventually, timeoutMs } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { ConsulProcess } from './consul-process.ts'
import { endOf } from './program.ts'
import { SteadyProgram } from './steady-program.ts'

const net = await claimNet()
const management = '11111111-2222-3333-4444-555555555555'
const folder = mkdtempSync(join(tmpdir(), 'proconsul-replace-'))
const hosts = [`${net}.1`, `${net}.2`, `${net}.3`]
const clientHosts = [`${net}.4`, `${net}.5`]
/** Servers that join the clients are found at once. Otherwise, clients look for lost members every 30 seconds. */
const joins = [...hosts, ...clientHosts].map((host) => `-retry-join=${host}`)
const acl = (tokens: string): string =>
  `-hcl=acl { enabled = true default_policy = "deny" down_policy = "extend-cache" tokens { ${tokens} } }`

const setting = join(folder, 'consul-agents.hcl')
const acceptAgents = (isOn: boolean): void => writeFileSync(setting, `accept_consul_agents = ${isOn}\n`)

/** `turn` distinguishes the data directories. */
const serverFlags = (at: number, turn: string): string[] => [
  '-server',
  '-bootstrap-expect=3',
  `-data-dir=${join(folder, `${turn}-${at}`)}`,
  ...joins,
  '-hcl=retry_interval = "1s"',
  '-hcl=performance { raft_multiplier = 2 }',
  acl(`master = "${management}" agent = "${management}"`),
]
const theirs = (turn: string, flags: readonly string[] = []): AgentProcess[] =>
  hosts.map((host, at) => new ConsulProcess(host, `consul-${at + 1}`, [...serverFlags(at, turn), ...flags]))
const before = theirs('before')
const ours = hosts.map(
  (host, at) =>
    new AgentProcess(host, `consul-${at + 1}`, [...serverFlags(at, 'ours'), `-config-file=${setting}`]),
)
const gate = join(folder, 'gate.hcl')
const after = theirs('after', [`-config-file=${gate}`])

const clients = clientHosts.map(
  (host, at) =>
    new ConsulProcess(host, `host-${at + 1}`, [
      `-data-dir=${join(folder, `client-${at}`)}`,
      ...joins,
      '-hcl=retry_interval = "1s"',
      acl(`agent = "${management}"`),
    ]),
)
const everyone = [...before, ...ours, ...after, ...clients]
const programs: SteadyProgram[] = []
const checked = createServer((_, response) => response.end('fine')).listen(8080, `${net}.9`)

afterAll(async () => {
  await Promise.all(programs.map((program) => program.stop()))
  await Promise.all(everyone.map((agent) => agent.kill()))
  checked.close()
  rmSync(folder, { recursive: true, force: true })
})

const asManager = (host: string): ApiClient =>
  new ApiClient({ address: `http://${host}:8500`, token: management })

async function leaderAmong(servers: readonly AgentProcess[]): Promise<AgentProcess> {
  return eventually('the servers have a leader', async () => {
    const { body } = await asManager((servers[0] as AgentProcess).host).request('GET', '/v1/status/leader')
    const leader = servers.find(({ host }) => body.toString() === `"${host}:8300"`)
    // It answers reads, so it has taken up its work. Closed servers of Consul answer none.
    const reply = leader && (await asManager(leader.host).request('GET', '/v1/catalog/nodes'))
    return (reply?.status === 200 || reply?.status === 429) && leader
  })
}

async function raftOf({ host }: AgentProcess): Promise<Readonly<Record<string, string>>> {
  const { body } = await asManager(host).request('GET', '/v1/agent/self')
  return (JSON.parse(body.toString()) as { Stats: { raft: Record<string, string> } }).Stats.raft
}

/** Resolves with the leader, which then has every write. */
async function stopAllButLeader(servers: readonly AgentProcess[]): Promise<AgentProcess> {
  for (;;) {
    const leader = await leaderAmong(servers)
    const { state, last_log_term: term } = await raftOf(leader)
    const others = servers.filter((server) => server !== leader)
    await Promise.all(others.map((server) => server.kill('SIGTERM')))
    if (state === 'Leader' && (await raftOf(leader))['last_log_term'] === term) return leader
    // Another one was elected meanwhile.
    await Promise.all(others.map((server) => server.start()))
  }
}

/** Without a majority, nothing more can be written. So this is exactly the last state. */
async function stopAndSave(servers: readonly AgentProcess[], flags: readonly string[] = []): Promise<string> {
  const leader = await stopAllButLeader(servers)
  const file = join(folder, 'last.snap')
  const args = [
    'snapshot',
    'save',
    '-stale',
    `-http-addr=${leader.host}:8500`,
    `-token=${management}`,
    ...flags,
    file,
  ]
  const { code, stderr } = await run(args)
  expect({ code, stderr }).toMatchObject({ code: 0 })
  await leader.kill('SIGTERM')
  return file
}

async function startAndRestore(servers: readonly AgentProcess[], file: string): Promise<void> {
  await Promise.all(servers.map((server) => server.start()))
  await eventually('the state is restored', async () => {
    const { host } = await leaderAmong(servers)
    const args = ['snapshot', 'restore', `-http-addr=${host}:8500`, `-token=${management}`, file]
    const { code, stderr } = await run(args)
    expect({ code, stderr }).toMatchObject({ code: 0 })
    return true
  })
}

async function reload(servers: readonly AgentProcess[]): Promise<void> {
  for (const { host } of servers) {
    expect((await asManager(host).request('PUT', '/v1/agent/reload')).status).toBe(200)
  }
}

/** Resolves when all programs work again, and reports what they noticed. */
async function afterSwitch(what: string): Promise<void> {
  const counts = programs.map(({ succeeded }) => succeeded)
  await eventually('all programs write again', () =>
    programs.every(({ succeeded }, at) => succeeded > (counts[at] as number) + 20),
  )
  const gaps = programs.map((program) => Math.round(program.longestGapMs))
  console.log(`${what}: longest time without success: ${gaps.join(' ms, ')} ms`)
  for (const program of programs) program.longestGapMs = 0
  expect(programs.flatMap(({ wrong }) => wrong)).toEqual([])
}

const showOutput = (): void =>
  onTestFailed(() =>
    console.log(
      ...programs.map(({ lastRejection }) => `\n${lastRejection}`),
      ...everyone.map(({ name, host, output }) => `\n--- ${name} ${host}\n${output.slice(-6_000)}`),
    ),
  )

beforeAll(async () => {
  acceptAgents(false)
  await Promise.all([...before, ...clients].map((agent) => agent.start()))
  await leaderAmong(before)
})

test('programs use the agents of Consul with services, checks, locks and tokens', async () => {
  showOutput()
  const rules = `key_prefix "app/" { policy = "write" } service_prefix "" { policy = "write" }
    node_prefix "" { policy = "read" } session_prefix "" { policy = "write" }`
  const manager = asManager((before[0] as AgentProcess).host)
  const policy = JSON.stringify({ Name: 'app', Rules: rules })
  await eventually('there is a policy', async () => {
    const { status, body } = await manager.request('PUT', '/v1/acl/policy', { body: policy })
    return status === 200 || body.includes('already exists')
  })
  const created = await eventually('there is a token', async () => {
    const { status, body } = await manager.request('PUT', '/v1/acl/token', {
      body: '{"Policies":[{"Name":"app"}]}',
    })
    return status === 200 && body.toString()
  })
  const { SecretID: token } = JSON.parse(created) as { SecretID: string }
  const services = clients.map(({ name }) => `shop-${name}`)
  for (const [at, client] of clients.entries()) {
    const check = { HTTP: `http://${net}.9:8080/`, Interval: '1s' }
    const definition = { Name: services[at], Port: 80, Tags: [], Check: check }
    await eventually('the service is registered', async () => {
      const options = { body: JSON.stringify(definition) }
      const api = new ApiClient({ address: `http://${client.host}:8500`, token })
      return (await api.request('PUT', '/v1/agent/service/register', options)).status === 200
    })
    programs.push(new SteadyProgram(client.host, token, { name: client.name, services }))
  }
  for (const service of services) {
    // Its host can have sessions once the leader has noticed it, which may be later.
    await eventually(`${service} and its host are healthy`, async () => {
      const found = await manager.request('GET', `/v1/health/service/${service}`, { query: 'passing' })
      return found.body.includes(service) && found.body.includes('serfHealth')
    })
  }
  await Promise.all(programs.map((program) => program.start()))
  await afterSwitch('at the start')
})

test('our servers take the place of those of Consul', async () => {
  showOutput()
  const file = await stopAndSave(before)
  await startAndRestore(ours, file)
  acceptAgents(true)
  await reload(ours)
  await afterSwitch('from Consul')
})

test('servers of Consul take their place again', async () => {
  showOutput()
  const file = await stopAndSave(ours, ['-format=consul'])
  // Before 1.15 the manual asks for a firewall. Here, empty servers reject the programs because they lack their token.
  const hasGate = Number(/v1\.(\d+)/.exec((await endOf('consul', ['version'])).output)?.[1] ?? 99) >= 15
  const setGate = (mode: string): void =>
    writeFileSync(
      gate,
      hasGate ? `limits { request_limits { mode = "${mode}", read_rate = 0, write_rate = 0 } }` : '',
    )
  setGate('enforcing')
  await startAndRestore(after, file)
  setGate('disabled')
  await reload(after)
  await afterSwitch('back to Consul')
})

test("Consul's servers register themselves with their new IDs", { tags: 'full' }, async () => {
  showOutput()
  for (const [at, { host, name }] of after.entries()) {
    const id = readFileSync(join(folder, `after-${at}`, 'node-id'), 'utf8')
    await eventually(
      `${name} is in the catalog with its ID`,
      async () => {
        // A reload makes the agent compare its node with the catalog, which it otherwise does once a minute.
        await asManager(host).request('PUT', '/v1/agent/reload')
        return (await asManager(host).request('GET', `/v1/catalog/node/${name}`)).body.includes(id)
      },
      2 * timeoutMs,
    )
  }
})
