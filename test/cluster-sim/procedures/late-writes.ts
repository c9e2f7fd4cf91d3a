/** A write is held up, by a paused server while its program goes on. It must undo nothing. */
import { expect } from 'vitest'
import type { Agent, Procedure, Site } from './site.ts'

type Call = readonly [method: string, path: string, body?: string]

async function start(site: Site): Promise<{ servers: Agent[]; client: Agent }> {
  const servers = await site.threeServers()
  const client = site.client('a', 11, [1, 2, 3]).start()
  await client.hasNodes('a s1 s2 s3')
  await site.world.sleep(15_000)
  return { servers, client }
}

const statusOf = (agent: Agent, [method, path, body]: Call, timeoutMs = 70_000): Promise<number> =>
  agent.ask(method, path, body, { timeoutMs }).then(
    ({ status }) => status,
    () => 0,
  )

async function insist(site: Site, agent: Agent, call: Call): Promise<void> {
  for (let turn = 0; (await statusOf(agent, call)) !== 200; turn++) {
    expect(turn).toBeLessThan(60)
    await site.world.sleep(1_000)
  }
}

/**
 * One of the servers is the client's. Agents do not repeat this write, so nothing withdraws it. If it has
 * failed, it may still run.
 */
const deletePeering =
  ({ timeoutMs, pauseMs = 20_000 }: { timeoutMs: number; pauseMs?: number }): Procedure =>
  async (site) => {
    const { servers, client } = await start(site)
    const create = ['POST', 'peering/token', '{"PeerName": "partner"}'] as const
    for (const server of servers) {
      await insist(site, client, create)
      const succeeded = Promise.withResolvers<void>()
      const resumed = Promise.race([site.world.sleep(pauseMs), succeeded.promise]).then(server.pause())
      const status = await statusOf(client, ['DELETE', 'peering/partner'], timeoutMs)
      // The read makes the agent leave a silent server.
      await client.read()
      await insist(site, client, create)
      succeeded.resolve()
      await resumed
      await site.world.sleep(20_000)
      if (status !== 500) expect(await client.json('peerings')).toHaveLength(1)
    }
  }

/** The next value is written until it succeeds. All servers pause, so that the first write cannot be finished. */
const outlastOutage =
  (timeoutMs: number): Procedure =>
  async (site) => {
    const { servers, client: agent } = await start(site)
    for (const late of servers) {
      const others = servers.filter((each) => each !== late)
      await agent.write('first')
      const [resumeLate, ...resumeOthers] = [late, ...others].map((each) => each.pause())
      expect(await statusOf(agent, ['PUT', 'kv/key', 'blue'], timeoutMs)).not.toBe(200)
      await site.world.sleep(30_000)
      for (const resume of resumeOthers) resume()
      await insist(site, agent, ['PUT', 'kv/key', 'green'])
      resumeLate?.()
      await site.world.sleep(20_000)
      expect(await agent.read()).toBe('green')
    }
  }

export const lateWrites: Readonly<Record<string, Procedure>> = {
  'an acknowledged deletion does not delete the next peering': deletePeering({ timeoutMs: 70_000 }),
  'nor does an abandoned one': deletePeering({ timeoutMs: 300, pauseMs: 4_000 }),
  'a write with an unknown outcome does not undo the next one': outlastOutage(70_000),
  'an abandoned write does not, even if it cannot be finished': outlastOutage(500),
}
