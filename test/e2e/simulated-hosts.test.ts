/** A simulated host of the benchmarks and a real agent with the same configuration each get a server, which records their messages. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { flagsOf, startApplication } from '../../bench/datacenter/host.ts'
import { sharedToken, type ClientSetup } from '../../bench/datacenter/orders.ts'
import { SimulatedHosts } from '../../bench/datacenter/simulated-hosts.ts'
import { identityOf } from '../../bench/identity.ts'
import { Shutdown } from '../../src/base/shutdown.ts'
import { AgentProcess, fromSources } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'

type Counts = Readonly<Record<string, number>>

const key = Buffer.alloc(32, 1).toString('base64')
const preload = (file: string): string => `--import=${join(import.meta.dirname, '../bench', file)}`
const periodicSync = 'GET /ns/dev/v1/catalog/node-services/NODE'
/** Races decide whether a start syncs twice, and how often the cache regroups its streams. */
const countsApartMax = 3
/** A busy machine causes these. */
const whenSlow = ['ping', 'GET /v1/status/leader']
/** A real agent's coordinate moves with the load of the machine, so only the first report is certain. */
const coordinateReport = 'PUT /v1/coordinate/update'
/** If a server's packet overtakes its answer to a join, the real agent joins again. So these servers only answer. */
const quiet = '-hcl=gossip_lan { gossip_interval = "24h" probe_interval = "24h" }'
const shutdown = new Shutdown()
let real: AgentProcess, simulated: AgentProcess

async function startFromSources(agent: AgentProcess, nodeOptions: string): Promise<void> {
  Object.assign(agent, { program: fromSources, environment: { PROCONSUL_NODE_OPTIONS: nodeOptions } })
  shutdown.push(() => agent.kill().then(() => {}))
  await agent.start()
}

async function startServer(host: string): Promise<AgentProcess> {
  const tokens = `tokens { initial_management = "${sharedToken}" default = "${sharedToken}" }`
  const acl = `-hcl=acl { enabled = true default_policy = "deny" ${tokens} }`
  const server = new AgentProcess(host, 'server', ['-dev', '-log-level=warn', `-encrypt=${key}`, acl, quiet])
  await startFromSources(server, preload('message-probe.ts'))
  await eventually('the namespace exists', () => server.put('/v1/namespace', { Name: 'dev' }))
  return server
}

const setupFor = ({ host }: AgentProcess): ClientSetup => ({
  size: 1,
  isConsul: false,
  namespaces: ['dev'],
  // As if there were three.
  servers: [host, host, host],
  security: { key, tokens: 'shared', nodePrefix: '' },
  // On a busy machine, an impatient agent would probe its server.
  flags: ['-hcl=performance { raft_multiplier = 10 }', '-hcl=acl { token_ttl = "1s" }'],
})

async function startRealHost(address: string): Promise<void> {
  const identity = { ...identityOf(0), address }
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-e2e-'))
  shutdown.push(() => rmSync(folder, { recursive: true, force: true }))
  const flags = [`-data-dir=${folder}`, ...flagsOf(0, identity, setupFor(real))]
  await startFromSources(new AgentProcess(address, identity.name, flags), preload('short-timers.ts'))
  shutdown.push(startApplication(0, identity))
}

async function startSimulatedHost(address: string): Promise<void> {
  const hosts = await SimulatedHosts.open({
    setup: setupFor(simulated),
    identities: [{ ...identityOf(0), address }],
    reals: [simulated.host],
    nodeOptions: [preload('short-timers.ts')],
  })
  shutdown.push(() => hosts.close())
  hosts.start(0)
}

beforeAll(async () => {
  const net = await claimNet()
  ;[real, simulated] = await Promise.all([startServer(`${net}.1`), startServer(`${net}.2`)])
  await Promise.all([startRealHost(`${net}.3`), startSimulatedHost(`${net}.4`)])
})

afterAll(() => shutdown.run())

function countsAt({ output }: AgentProcess, since = 0): Counts {
  const kinds = output
    .slice(since)
    .replaceAll(identityOf(0).name, 'NODE')
    .match(/(?<=^message: ).*(?=\n)/gm)
  return Object.fromEntries(Array.from(Map.groupBy(kinds ?? [], String), ([kind, all]) => [kind, all.length]))
}

type Rule = (kind: string, fromReal: number, fromSimulated: number) => boolean

const isFromOneOnly: Rule = (kind, ...counts) => counts.includes(0) && !whenSlow.includes(kind)
const isFarApart: Rule = (kind, fromReal, fromSimulated) =>
  kind !== coordinateReport && Math.abs(fromReal - fromSimulated) > Math.max(countsApartMax, fromReal / 4)

/** Timers have jitter, so a kind may be a moment late. One that a host omits never catches up. */
async function expectNoKindThat(differs: Rule, since: readonly number[] = [0, 0]): Promise<void> {
  await eventually('the real agent has synced', () => (countsAt(real, since[0])[periodicSync] ?? 0) >= 5)
  await eventually('both hosts have sent the same', () => {
    const [ofReal, ofSimulated] = [countsAt(real, since[0]), countsAt(simulated, since[1])]
    const differences = Object.keys({ ...ofReal, ...ofSimulated })
      .map((kind) => [kind, ofReal[kind] ?? 0, ofSimulated[kind] ?? 0] as const)
      .filter((counted) => differs(...counted))
      .map(([kind, fromReal, fromSimulated]) => `${kind}: ${fromReal} real, ${fromSimulated} simulated`)
    if (differences.length > 0) throw new Error(differences.join('; '))
    return true
  })
}

test('a simulated host starts with the messages of a real agent', async () => {
  await expectNoKindThat((...counted) => isFromOneOnly(...counted) || isFarApart(...counted))
  expect([countsAt(real)['join'], countsAt(simulated)['join']]).toEqual([3, 3])
})

test('an idle simulated host sends the messages of a real agent', async () => {
  await eventually('the start is over', () =>
    [real, simulated].every((server) => (countsAt(server)[periodicSync] ?? 0) >= 5),
  )
  await expectNoKindThat(isFarApart, [real.output.length, simulated.output.length])
})
