/** Real agents in a pool of 700 members, most of which exist only as records. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { Shutdown } from '../../src/base/shutdown.ts'
import { encodePushPull } from '../../src/gossip/wire/frame.ts'
import { crowd } from '../gossip/support/crowd.ts'
import { AgentProcess, proconsul } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { lastRelease, oldRelease } from '../support/old-release.ts'

const shutdown = new Shutdown()
afterAll(() => shutdown.run())

async function start(host: string, program: string, flags: readonly string[]): Promise<AgentProcess> {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-e2e-'))
  const agent = new AgentProcess(host, `n${host.split('.').at(-1)}`, [`-data-dir=${folder}`, ...flags])
  shutdown.push(
    () => rmSync(folder, { recursive: true, force: true }),
    () => agent.kill().then(() => {}),
  )
  await Object.assign(agent, { program }).start()
  return agent
}

const programs = { current: () => proconsul, last: () => oldRelease(lastRelease) }

test.each([
  ['current', 'current'],
  ['last', 'current'],
  ['current', 'last'],
] as const)(
  'a client of the %s release joins a server of the %s one, and fetches the whole pool afterwards',
  async (ofClient, ofServer) => {
    const net = await claimNet()
    const server = await start(`${net}.1`, programs[ofServer](), ['-server', '-bootstrap-expect=1'])
    const client = await start(`${net}.2`, programs[ofClient](), [])
    const state = encodePushPull({ join: false, nodes: crowd(700), userState: Buffer.alloc(0) })
    await once(connect(8301, server.host).end(state).resume(), 'close')
    await client.put(`/v1/agent/join/${server.host}`, undefined)
    expect((await client.get<unknown[]>('/v1/agent/members')).length).toBeGreaterThan(680)
    await eventually('the client is in the catalog', () => client.get('/v1/catalog/node/n2'))
    expect(client.output).toContain('fetched the list of members')
  },
)
