/** The set-ups that several cases share. */
import { expect } from 'vitest'
import type { Release } from '../../host/world.ts'
import { ip, type Agent, type Site } from '../site.ts'

export const noServers = 'No known Consul servers'

export const stopAll = (agents: readonly Agent[]): Promise<unknown> =>
  Promise.all(agents.map((each) => each.stop()))

export const pointNameAt = (site: Site, at: number): void =>
  void site.world.network.addressByName.set('servers.example', ip(at))

export async function keepsReading(site: Site, client: Agent, value: string, forMs = 20_000): Promise<void> {
  for (const endMs = site.world.nowMs + forMs; site.world.nowMs < endMs; await site.world.sleep(1_000))
    expect(await client.read()).toBe(value)
}

/** It has had two attempts to join, and uses no server. */
export async function waits(site: Site, client: Agent): Promise<void> {
  await site.world.sleep(70_000)
  expect(await client.read()).toBe(noServers)
  await client.raises('cluster-unreachable')
}

/** Three servers and a client, which all name only the first server. */
export async function growFromFirst(
  site: Site,
): Promise<{ first: Agent; others: [Agent, Agent]; app: Agent }> {
  const first = site.single('s1', 1).start()
  const others: [Agent, Agent] = [site.server(2, [1]).start(), site.server(3, [1]).start()]
  const app = site.client('app', 9, [1]).start()
  await app.hasVoters('s1 s2 s3')
  await app.write('kept')
  await site.world.sleep(3_000)
  return { first, others, app }
}

/** The client uses blue, at address 1, which it finds by a name. Green has address 2, and has run beside blue. */
export async function blueAndGreen(
  site: Site,
  { greenName = 'green', release }: { greenName?: string; release?: Release } = {},
): Promise<Record<'blue' | 'green' | 'app', Agent>> {
  const [blue, green] = [site.single('blue', 1), site.single(greenName, 2)]
  for (const server of [blue, green]) Object.assign(server, release && { release }).start()
  await Promise.all([blue.write('blue'), green.write('green')])
  pointNameAt(site, 1)
  const app = site.client('app', 9, []).start({ retry_join: ['servers.example'] })
  await site.world.sleep(5_000)
  await app.reads('blue')
  return { blue, green, app }
}

export async function joinedByHand(site: Site, value: string): Promise<Agent> {
  const client = site.client('manual', 8, []).start()
  await client.hasMembers('manual')
  await client.ask('PUT', `agent/join/${ip(1)}`)
  await client.reads(value)
  return client
}
