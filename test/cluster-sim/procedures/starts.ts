/** What a host's start sends to the servers, alone and in a storm, and what must not wait for it. */
import { expect } from 'vitest'
import { lastRelease, type TraceEntry } from '../host/world.ts'
import { ip, type Agent, type Site } from './site.ts'

/** The requests of syncs, by the address of their sender. */
export class SyncTraffic {
  readonly #byHost = new Map<string, string[]>()

  note({ data, connection }: TraceEntry): void {
    if (!connection || typeof data === 'string') return
    const text = Buffer.from(data.buffer, data.byteOffset, data.length).toString('latin1')
    const kinds = text.match(
      /(?<=\/v1\/(?:internal\/sync|catalog)\/)(?:ticket|inventory|register|node-services)/g,
    )
    if (kinds) this.#byHost.set(connection.from.host, [...this.of(connection.from.host), ...kinds])
  }

  of(host: string): readonly string[] {
    return this.#byHost.get(host) ?? []
  }
}

export type StartProcedure = (site: Site, traffic: SyncTraffic) => Promise<void>

const withService = (name: string, more: object = {}) => ({
  services: [{ name, check: { ttl: '24h', status: 'passing' } }],
  ...more,
})

/** The milliseconds until the test passes. */
async function timeUntil(
  { world }: Site,
  holds: () => Promise<boolean> | boolean,
  what = 'the wait ends',
): Promise<number> {
  const beganMs = world.nowMs
  while (!(await holds())) {
    expect(world.nowMs - beganMs, what).toBeLessThan(60_000)
    await world.sleep(5)
  }
  return world.nowMs - beganMs
}

const untilJoined = (site: Site, { machine }: Agent): Promise<number> =>
  timeUntil(site, () =>
    site.log.some((line) => line.startsWith(`${machine.address} `) && line.includes('joined the')),
  )

const untilHealthy = (site: Site, server: Agent, service: string, count: number): Promise<number> =>
  timeUntil(
    site,
    async () => (await server.json<unknown[]>(`health/service/${service}?passing`)).length === count,
  )

async function settledServers(site: Site): Promise<Agent> {
  const [server] = await site.threeServers()
  await site.world.sleep(15_000)
  return server
}

const startStorm = (site: Site, from: number): Agent[] =>
  Array.from({ length: 14 }, (_, at) =>
    site.client(`c${from + at}`, from + at, [1, 2, 3]).start(withService('web')),
  )

const oneSync = ['ticket', 'register', 'register']

export const starts = {
  'a lone start syncs once in each namespace, without waiting': async (site, traffic) => {
    const server = await settledServers(site)
    await server.ask('PUT', 'namespace', '{ "Name": "dev" }')
    const plain = site.client('plain', 10, [1, 2, 3]).start(withService('web'))
    await untilJoined(site, plain)
    expect(await untilHealthy(site, server, 'web', 1), 'a lone start does not wait').toBeLessThan(200)
    site.client('inside', 11, [1, 2, 3]).start(withService('web', { default_namespace: 'dev' }))
    await site.world.sleep(30_000)
    expect(traffic.of(ip(10)), 'one sync').toEqual(oneSync)
    expect(traffic.of(ip(11)).toSorted(), 'one sync').toEqual([...oneSync, 'ticket', 'register'].toSorted())
    expect(await server.json('health/service/web?passing&ns=dev')).toHaveLength(1)
  },

  'an agent or a server of the last release also needs only one sync': async (site, traffic) => {
    const [newer, older] = [
      site.single('s1', 1),
      Object.assign(site.single('s2', 2), { release: lastRelease }),
    ]
    for (const server of [newer, older]) await server.start().write('value')
    Object.assign(site.client('older', 10, [1]), { release: lastRelease }).start(withService('web'))
    site.client('newer', 11, [2]).start(withService('web'))
    await site.world.sleep(30_000)
    for (const server of [newer, older]) await untilHealthy(site, server, 'web', 1)
    for (const host of [ip(10), ip(11)]) expect(traffic.of(host)).toEqual(oneSync)
  },

  'in a storm, each host syncs once, and sessions and results do not wait': async (site, traffic) => {
    const server = await settledServers(site)
    const settled = site.client('settled', 9, [1, 2, 3]).start(withService('db'))
    await untilHealthy(site, server, 'db', 1)
    for (const host of startStorm(site, 10)) await untilJoined(site, host)
    await untilHealthy(site, server, 'web', 14)
    // The running round ends, so that a new one begins for the last host.
    await site.world.sleep(260)
    await untilJoined(site, site.client('c24', 24, [1, 2, 3]).start(withService('web')))
    await site.world.sleep(20)
    expect(await server.json('catalog/node/c24'), 'the last host waits').toBeNull()
    const session = server.ask('PUT', 'session/create', '{ "Node": "c24" }')
    void settled.ask('PUT', 'agent/check/fail/service:db')
    expect(await untilHealthy(site, server, 'db', 0), 'a result does not wait').toBeLessThan(100)
    expect((await session).status, 'the session is created').toBe(200)
    expect(await untilHealthy(site, server, 'web', 15), 'the round ends').toBeLessThan(500)
    await site.world.sleep(30_000)
    for (let at = 10; at <= 24; at++) expect(traffic.of(ip(at)), 'one sync').toEqual(oneSync)
  },

  "an agent with an external node's name leaves it alone, and says so": async (site) => {
    const server = site.single('s1', 1).start()
    await server.write('value')
    const external = { Node: 'db', Address: '192.0.2.1', Service: { Service: 'postgres' } }
    await server.ask('PUT', 'catalog/register', JSON.stringify(external))
    const before = await server.json('catalog/node/db')
    const namesake = site.client('db', 10, [1]).start(withService('web'))
    await namesake.raises('node-name-taken')
    await site.world.sleep(40_000)
    expect(await server.conditions()).not.toContain('health-outdated')
    expect(await server.json('catalog/node/db')).toEqual(before)
    await server.ask('PUT', 'catalog/deregister', '{ "Node": "db" }')
    await untilHealthy(site, server, 'web', 1)
  },

  'hosts that crash together return promptly, without the instances that they have lost': async (site) => {
    const server = await settledServers(site)
    const hosts = startStorm(site, 10)
    await untilHealthy(site, server, 'web', 14)
    for (const host of hosts) await host.stop()
    await untilHealthy(site, server, 'web', 0)
    for (const [at, host] of hosts.entries()) host.start(at < 4 ? { services: [] } : {})
    const areBack = async (): Promise<boolean> => {
      const { length } = await server.json<unknown[]>('health/service/web?passing')
      return length >= 10 && (await server.json<unknown[]>('health/state/critical')).length === 0
    }
    const what = 'the returns are confirmed'
    expect(await timeUntil(site, areBack, what), what).toBeLessThan(10_000)
    expect(await server.json('catalog/service/web')).toHaveLength(10)
  },
} satisfies Record<string, StartProcedure>
