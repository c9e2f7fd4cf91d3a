/** A secured cluster of the last release is upgraded, while an application writes through an enrolled host. */
import { afterAll, expect, onTestFailed, test } from 'vitest'
import { newestLevel } from '../../../src/domain/format-level.ts'
import { proconsul, type AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { lastRelease, lastReleaseLevel, oldRelease } from '../../support/old-release.ts'
import { SteadyWriters } from '../steady-writers.ts'
import { invite, lists, operate, SecuredSite } from './secured-site.ts'

const net = await claimNet()
const site = new SecuredSite(net)
afterAll(() => site.stop())

const old = oldRelease(lastRelease)
const applicationToken = '22222222-3333-4444-5555-666666666666'
/** Between the moments that endanger a write, the writers leave the processors to other tests. */
const restMs = 200

// A busy machine must not cause elections, which would hide those that the test causes.
const flags = [
  '-bootstrap-expect=3',
  '-raft-multiplier=5',
  ...[1, 2, 3].map((at) => `-retry-join=${net}.${at}`),
]
const servers = [1, 2, 3].map((at) => site.server(at, flags))
const [s1] = servers as [AgentProcess]

async function start(agent: AgentProcess, program: string): Promise<AgentProcess> {
  agent.program = program
  await agent.start()
  return agent
}

const untilAllVote = () =>
  eventually('three healthy servers vote', async () => {
    type Health = { Healthy: boolean; Servers: { Voter: boolean }[] }
    const { Healthy, Servers } = await operate<Health>(s1, 'GET /v1/operator/autopilot/health')
    return Healthy && Servers.filter(({ Voter }) => Voter).length === 3
  })

const untilLevel = (level: number) =>
  eventually(`the format level is ${level}`, async () => {
    const self = await operate<{ Stats: { raft: Record<string, string> } }>(s1, 'GET /v1/agent/self')
    return self.Stats.raft['format_level'] === String(level)
  })

/** Stops the server while writes are on their way. */
async function upgrade(server: AgentProcess, writers: SteadyWriters): Promise<void> {
  writers.restMs = 0
  const count = writers.acknowledged
  await eventually('the writers are busy', () => writers.acknowledged > count + 20)
  await server.kill('SIGTERM')
  writers.restMs = restMs
  await start(server, proconsul)
  await untilAllVote()
}

test('no write fails or is lost, hosts stay enrolled, and either release enrols the other', async () => {
  onTestFailed(() => console.log(site.agents.map(({ output }) => output).join('\n')))
  await Promise.all(servers.map((server) => start(server, old)))
  const invitation = await invite(s1, { Uses: 5 })
  const Rules = 'key_prefix "" { policy = "write" } service "web" { policy = "write" }'
  await operate(s1, 'PUT /v1/acl/policy', { Name: 'web', Rules })
  await operate(s1, 'PUT /v1/acl/token', { SecretID: applicationToken, Policies: [{ Name: 'web' }] })
  const withToken = [`-hcl=acl { tokens { default = "${applicationToken}" } }`]
  const web = await start(site.host(10, 'web', invitation, withToken), old)
  const early = await start(site.host(11, 'early', invitation), proconsul)
  await lists(early, 'early s1 s2 s3 web')
  await web.put('/v1/agent/service/register', { Name: 'web', Port: 80 })
  await untilAllVote()

  const writers = new SteadyWriters(web)
  try {
    const leader = await s1.get<string>('/v1/status/leader')
    const isLeader = ({ host }: AgentProcess): number => Number(leader === `${host}:8300`)
    // With the leader first, the leader changes while both releases run.
    for (const server of servers.toSorted((a, b) => isLeader(b) - isLeader(a))) {
      await untilLevel(lastReleaseLevel)
      await upgrade(server, writers)
    }
    await untilLevel(newestLevel)
  } finally {
    await writers.stop()
  }
  expect(writers.refusals).toEqual([])

  await start(site.host(12, 'late', invitation), old)
  await web.kill('SIGUSR2')
  await start(web, proconsul)
  await lists(early, 'early late s1 s2 s3 web')
  expect(await eventually('the host finds a server', () => writers.lost(web))).toEqual([])
  expect(await early.get('/v1/health/service/web?passing')).toMatchObject([{ Node: { Node: 'web' } }])
  expect((await early.api.request('PUT', '/v1/kv/key')).status).toBe(403)
})
