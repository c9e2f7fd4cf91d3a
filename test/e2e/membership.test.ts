/** Servers come, go, die, lose their data and move; the cluster goes on and keeps everything. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { run, type AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { recoverySteps, type Step } from '../support/recovery-steps.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()

interface Health {
  Healthy: boolean
  FailureTolerance: number
  Servers: { ID: string; Name: string; Address: string; Voter: boolean; Leader: boolean }[]
}

const cluster = new TestCluster(net)
/** The servers that should be there, in no order. */
let present: readonly AgentProcess[] = cluster.servers

beforeAll(async () => {
  await cluster.start()
  const [any] = present as [AgentProcess]
  await eventually('settings are there', () => any.get('/v1/operator/autopilot/configuration'))
  // A machine under load must not look like a cluster of ill servers.
  const flags = ['-last-contact-threshold=30s', '-server-stabilization-time=1s']
  await eventually('settings are changed', async () => {
    return (await operator(any, 'autopilot', 'set-config', ...flags)).code === 0
  })
  await any.put('/v1/kv/kept', 'yes')
})
afterAll(() => cluster.stop())

const operator = (agent: AgentProcess, ...args: string[]) =>
  run(['operator', ...args.slice(0, 2), `-http-addr=${agent.host}:8500`, ...args.slice(2)])

/** Exactly those who are present vote, at the addresses where they are, and all are well. */
async function settled(): Promise<Health> {
  const [any] = present as [AgentProcess]
  const expected = present.map(({ name, host }) => `${name} ${host}:8300 true`).toSorted()
  const health = await eventually(`the group is ${expected.join(', ')}`, async () => {
    const { body } = await any.api.request('GET', '/v1/operator/autopilot/health')
    const found = JSON.parse(body.toString()) as Health
    const shown = found.Servers.map(({ Name, Address, Voter }) => `${Name} ${Address} ${Voter}`).toSorted()
    if (found.Healthy && shown.join() === expected.join()) return found
    throw new Error(body.toString())
  })
  for (const agent of present) {
    const { body } = await agent.api.request('GET', '/v1/kv/kept', { query: 'raw' })
    expect(body.toString()).toBe('yes')
  }
  return health
}

const without = (gone: AgentProcess): AgentProcess[] => present.filter((agent) => agent !== gone)
const peersFileOf = ({ dataDir }: AgentProcess): string => join(dataDir, 'raft/peers.json')
const hosts = (): string[] => present.map(({ host }) => host)

/** By all others, one of which leads. */
async function seenAs(status: number, gone: AgentProcess): Promise<void> {
  for (const witness of without(gone)) {
    await eventually(`${gone.name} has status ${status} for ${witness.name}`, async () => {
      const members = await witness.get<{ Name: string; Status: number }[]>('/v1/agent/members')
      return members.some(({ Name, Status }) => Name === gone.name && Status === status)
    })
  }
}

test('a fourth and a fifth server just join, and vote soon after', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const [first = ''] = hosts()
  const joining = [4, 5].map((number) => cluster.server(number, `consul-${number}`, { hosts: [first] }))
  await Promise.all(joining.map((server) => server.start()))
  present = [...present, ...joining]
  expect((await settled()).FailureTolerance).toBe(2)
})

test('leadership moves to the server that is named', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const { Servers } = await settled()
  const next = Servers.find(({ Leader }) => !Leader)
  const [any] = present as [AgentProcess]
  // On a busy machine another server may win the election; then it is asked again.
  await eventually('the server that was named leads', async () => {
    const { stdout } = await operator(any, 'raft', 'transfer-leader', `-id=${next?.ID}`)
    return stdout === 'Success\n' && (await cluster.leader(present)).name === next?.Name
  })
})

test('a leader that leaves transfers leadership, and the group continues without it', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const leader = await cluster.leader(present)
  expect(await run(['leave', `-http-addr=${leader.host}:8500`])).toMatchObject({ code: 0 })
  expect(await leader.ended).toBe(0)
  present = without(leader)
  await settled()
})

test('a failed server of four is removed, because three tolerate as many failures', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const [dead] = present as [AgentProcess]
  await dead.kill()
  await seenAs(3, dead)
  present = without(dead)
  await settled()
})

test('a server that the others cannot do without does not leave, until a new one took the place of the dead', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const [dead, needed] = present as [AgentProcess, AgentProcess]
  await dead.kill()
  const refused = await run(['leave', `-http-addr=${needed.host}:8500`])
  expect(refused).toMatchObject({ code: 1 })
  expect(refused.stderr).toMatch(/without this server, only \d of 3 would remain, but 2 are needed/)
  await seenAs(4, dead)

  const fresh = cluster.server(6, 'consul-6', { hosts: [needed.host] })
  await fresh.start()
  present = [...without(dead), fresh]
  await settled()
})

test('a server that lost its data and its address has its place again', { tags: 'full' }, async () => {
  onTestFailed(() => console.log(cluster.output()))
  const [wiped] = present as [AgentProcess]
  await wiped.kill()
  present = without(wiped)
  const again = cluster.server(7, wiped.name, { hosts: hosts() })
  await again.start()
  present = [...present, again]
  await settled()
})

test('all servers come back elsewhere, at once and one by one', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const moved = (agent: AgentProcess, number: number, among: readonly string[]): AgentProcess =>
    cluster.server(number, agent.name, { hosts: among, dataDir: agent.dataDir })
  await Promise.all(present.map((agent) => agent.kill()))
  const places = [11, 12, 13]
  present = present.map((agent, at) =>
    moved(
      agent,
      places[at] as number,
      places.map((one) => cluster.host(one)),
    ),
  )
  await Promise.all(present.map((agent) => agent.start()))
  await settled()
  for (const [at, agent] of present.entries()) {
    await agent.kill()
    const others = without(agent)
    const again = moved(
      agent,
      21 + at,
      others.map(({ host }) => host),
    )
    await again.start()
    present = [...others, again]
    await settled()
  }
})

test('one server continues alone after a permanent loss of the others, new ones join it, and a misplaced peers.json does no harm', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const [survivor, ...lost] = present as [AgentProcess, ...AgentProcess[]]
  const [check, apply] = recoverySteps('Losing the majority', /raft recover/, {
    '/var/lib/proconsul': survivor.dataDir,
  }) as [Step, Step]
  expect((await check()).stderr).toContain('another process is using it')
  await Promise.all(present.map((agent) => agent.kill()))
  for (const agent of lost) rmSync(agent.dataDir, { recursive: true })

  expect((await check()).stdout).toContain('Nothing was changed')
  expect(await apply()).toMatchObject({ code: 0 })
  const peers = readFileSync(peersFileOf(survivor))
  const [empty] = lost as [AgentProcess]
  mkdirSync(dirname(peersFileOf(empty)), { recursive: true })
  writeFileSync(join(empty.dataDir, 'node-id'), readFileSync(join(survivor.dataDir, 'node-id')))
  writeFileSync(peersFileOf(empty), peers)
  await expect(empty.start()).rejects.toThrow('this server has no Raft data')
  await survivor.start()
  present = [survivor]
  await settled()
  const fresh = [31, 32].map((number) =>
    cluster.server(number, `consul-${number}`, { hosts: [survivor.host] }),
  )
  await Promise.all(fresh.map((server) => server.start()))
  present = [survivor, ...fresh]
  await settled()

  await survivor.kill()
  writeFileSync(peersFileOf(survivor), peers)
  await survivor.start()
  expect(survivor.output).toContain('removed peers.json without applying it')
  await settled()
})

test('a leader that an operator removes reports it, and the others continue', async () => {
  onTestFailed(() => console.log(cluster.output()))
  const leader = await cluster.leader(present)
  const [other] = without(leader) as [AgentProcess]
  const remove = ({ host }: AgentProcess) => operator(other, 'raft', 'remove-peer', `-address=${host}:8300`)
  await eventually('the server is removed', async () => {
    const { code, stderr } = await remove(leader)
    return code === 0 || stderr.includes('was not found in the Raft configuration')
  })
  present = without(leader)
  await settled()
  await eventually('it says what happened', () => leader.output.includes('removed from the Raft group'))
})
