/** Clusters whose data is below the floor: one of 0.5.0, and one of the last release that is held at level 10. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import { floorLevel } from '../../src/domain/format-level.ts'
import { proconsul, type AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { oldRelease, type Release } from '../support/old-release.ts'
import { TestCluster } from '../support/test-cluster.ts'

const net = await claimNet()

/** Each server has a file of its own with these settings. */
async function start(release: Release, settings = '') {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-old-data-'))
  const cluster = new TestCluster(net)
  onTestFailed(() => console.log(cluster.output()))
  onTestFinished(async () => {
    await cluster.stop()
    rmSync(folder, { recursive: true })
  })
  const configure = ({ name }: Pick<AgentProcess, 'name'>, text: string): string => {
    writeFileSync(join(folder, `${name}.hcl`), text)
    return `-config-file=${join(folder, `${name}.hcl`)}`
  }
  const hosts = [1, 2, 3].map((number) => cluster.host(number))
  const servers = [1, 2, 3].map((number) => {
    const name = `server-${number}`
    return cluster.server(number, name, { hosts, flags: [configure({ name }, settings)] })
  }) as [AgentProcess, AgentProcess, AgentProcess]
  const client = cluster.client(9, 'client')
  const agents = [...servers, client]
  for (const agent of agents) agent.program = oldRelease(release)
  await Promise.all(agents.map((agent) => agent.start()))
  await cluster.ready(agents)
  await client.put('/v1/kv/colour', 'green')
  await client.put('/v1/agent/service/register', { Name: 'web', Port: 80 })
  return { cluster, servers, client, configure }
}

async function levelOf(server: AgentProcess): Promise<number> {
  const { Stats } = await server.get<{ Stats: { raft: Record<string, string> } }>('/v1/agent/self')
  return Number(Stats.raft['format_level'])
}

/** Resolves with what the server wrote before it exited by itself. */
async function failedStart(server: AgentProcess, program: string): Promise<string> {
  server.program = program
  server.output = ''
  await server.start().catch(() => {})
  expect(await server.ended).toBe(1)
  return server.output
}

async function expectWorks(agent: AgentProcess, value: string): Promise<void> {
  await eventually(`${agent.name} takes a write`, () => agent.put('/v1/kv/later', value))
  expect((await agent.api.request('GET', '/v1/kv/colour?raw')).body.toString()).toBe('green')
  expect(await agent.get('/v1/catalog/service/web')).toMatchObject([{ Node: 'client' }])
}

test('a cluster of 0.5.0 starts all at once without a lost server, and survives its return', async () => {
  const { cluster, servers, client } = await start('0.5.0')
  const [first, second, lost] = servers
  await first.kill('SIGTERM')
  expect(await failedStart(first, proconsul)).toMatch(
    /the server server-[23] runs 0\.5\.0 with format level 5, .* stop all servers, and start them all with this release/,
  )

  // The client agent still lists these two as alive, with the tags of 0.5.0.
  await Promise.all([second.kill(), lost.kill()])
  second.program = proconsul
  await Promise.all([first.start(), second.start()])
  await expectWorks(first, 'without it')
  expect(await levelOf(first)).toBeGreaterThanOrEqual(floorLevel)
  await eventually('the old client agent is named', () =>
    /older than 0\.12\.0 .* upgrade client\b/.test(first.output),
  )

  expect(await failedStart(lost, oldRelease('0.5.0'))).toContain('update this server')
  await expectWorks(second, 'after its return')

  await client.kill('SIGUSR2')
  for (const agent of [lost, client]) agent.program = proconsul
  await Promise.all([lost.start(), client.start()])
  await cluster.ready([...servers, client])
  await expectWorks(client, 'with all')
})

test('a server is not upgraded while its cluster is held at level 10, and 0.12.0 still opens its data', async () => {
  const { cluster, servers, client, configure } = await start('0.12.0', 'format_level = 10')
  const [first, second] = servers
  await first.kill('SIGTERM')
  expect(await failedStart(first, proconsul)).toContain('format_level cannot be 10')
  configure(first, '')
  const refusal =
    /the server server-[23] runs 0\.12\.0 with format level 10, .* Run 0\.12\.0 without format_level/
  expect(await failedStart(first, proconsul)).toMatch(refusal)
  const empty = cluster.server(4, 'empty', { hosts: [second.host] })
  expect(await failedStart(empty, proconsul)).toMatch(refusal)

  first.program = oldRelease('0.12.0')
  await first.start()
  await expectWorks(first, 'back')
  expect(await Promise.all(servers.map(levelOf))).toEqual([10, 10, 10])

  await client.put('/v1/agent/force-leave/empty?prune')
  for (const server of servers) {
    configure(server, '')
    await server.put('/v1/agent/reload')
  }
  await eventually('the level has risen', async () => (await levelOf(first)) === floorLevel)
  await first.kill('SIGTERM')
  first.program = proconsul
  await first.start()
  await expectWorks(first, 'upgraded')
})
