/** Drains and silences while a server fails. */
import { expect } from 'vitest'
import { lastRelease, lastReleaseLevel, type Release } from '../host/world.ts'
import type { Agent, Procedure, Site } from './site.ts'

const body = { Node: 'a', Reason: 'deployment', TTL: '1h' }
const calls = [
  ['PUT', 'catalog/override', JSON.stringify({ ...body, Maintenance: 'deployment' })],
  ['PUT', 'health/silence', JSON.stringify(body)],
  ['DELETE', 'catalog/override?node=a'],
  ['DELETE', 'health/silence?node=a'],
] as const

async function start(site: Site, releases: readonly Release[]): Promise<{ servers: Agent[]; client: Agent }> {
  const servers = releases.map((release, at) =>
    Object.assign(site.server(at + 1, [1, 2, 3]), { release }).start({
      bootstrap_expect: 3,
      format_level: lastReleaseLevel,
    }),
  )
  const client = site.client('a', 11, [1, 2, 3]).start()
  await client.hasNodes('a s1 s2 s3')
  await site.world.sleep(15_000)
  await client.write('first')
  return { servers, client }
}

async function call(client: Agent, [method, path, text]: (typeof calls)[number]): Promise<string> {
  const reply = await client.ask(method, path, text)
  expect(reply.status, `${method} ${path}: ${String(reply.body)}`).toBe(200)
  return String(reply.body)
}

const counts = (agent: Agent): Promise<number[]> =>
  Promise.all(
    ['catalog/overrides', 'health/silences'].map(async (path) => (await agent.json<[]>(path)).length),
  )

/** The first server leads, and dies before, during or after the commit. */
const killDuringCalls =
  (release: Release): Procedure =>
  async (site) => {
    const { servers, client } = await start(site, [release, 'current', 'current'])
    const victim = servers[0] as Agent
    const { Config } = await victim.json<{ Config: { NodeID: string } }>('agent/self')
    site.world.network.latencyMs = 4
    for (const delayMs of [5, 15, 25, 35]) {
      for (const [pair, count] of [
        [calls.slice(0, 2), 1],
        [calls.slice(2), 0],
      ] as const) {
        await client.ask('POST', `operator/raft/transfer-leader?id=${Config.NodeID}`)
        await site.world.sleep(1_000)
        expect(await client.json('status/leader')).toBe(`${victim.machine.address}:8300`)
        const killed = site.world.sleep(delayMs).then(() => victim.stop())
        const answers = await Promise.all(pair.map((each) => call(client, each)))
        expect(answers).toEqual(['true', 'true'])
        expect(await counts(client)).toEqual([count, count])
        await (await killed).start().reads('first')
        await site.world.sleep(5_000)
      }
    }
  }

export const overrideFailovers: Readonly<Record<string, Procedure>> = {
  'a leader that is killed during a drain or a silence fails no call': killDuringCalls('current'),
  'nor does a leader of the last release': killDuringCalls(lastRelease),

  async 'an ended drain stays ended when a paused server wakes, and the last release can replay that log'(
    site,
  ) {
    const { servers, client } = await start(site, ['current', 'current', 'current'])
    // One of them is the client's server.
    for (const [first, second, count] of [
      [0, 2, 0],
      [2, 0, 1],
    ] as const) {
      for (const server of servers) {
        for (const each of calls.slice(2)) await call(client, each)
        const resume = server.pause()
        for (const at of [first, second])
          await Promise.all(calls.slice(at, at + 2).map((each) => call(client, each)))
        resume()
        await site.world.sleep(5_000)
        expect(await counts(client)).toEqual([count, count])
      }
    }
    for (const server of servers) (await server.stop()).release = lastRelease
    for (const server of servers) server.start()
    await client.reads('first')
    expect(await counts(client)).toEqual([1, 1])
  },
}
