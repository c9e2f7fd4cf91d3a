/** Newcomers to a large pool, whose server names members that cannot help. They need the bundle of `large-pools.ts`. */
import { expect } from 'vitest'
import { lastRelease } from '../host/world.ts'
import { until } from '../host/sample-cluster.ts'
import type { Agent, Procedure, Site } from './site.ts'

const names = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`)
const settled = [...names('c', 6), 's1']

async function largePool(site: Site): Promise<{ server: Agent; clients: Agent[] }> {
  const server = site.single('s1', 1).start()
  const clients = names('c', 6).map((name, at) => site.client(name, 10 + at, [1]).start())
  for (const agent of [server, ...clients]) await agent.hasMembers(settled.join(' '))
  // Gossip about these starts would tell a newcomer of them too.
  await site.world.sleep(10_000)
  return { server, clients }
}

async function untilJoined({ world, log }: Site, { machine }: Agent): Promise<void> {
  const isJoin = (line: string): boolean =>
    line.startsWith(`${machine.address} `) && line.includes('joined the')
  for (const endMs = world.nowMs + 30_000; !log.some(isJoin); await world.sleep(1))
    expect(world.nowMs, `${machine.address} joins`).toBeLessThan(endMs)
}

async function expectWholeFirstList(site: Site, agent: Agent, expected = settled): Promise<void> {
  await untilJoined(site, agent)
  const { status, body } = await agent.ask('GET', 'agent/members')
  expect(status, `the first list is answered: ${String(body)}`).toBe(200)
  const listed = (JSON.parse(String(body)) as { Name: string }[]).map(({ Name }) => Name)
  expect(listed, 'the first list is whole').toEqual(expect.arrayContaining(expected))
}

const cutOff = ({ world }: Site, agent: Agent, others: readonly Agent[]): (() => void)[] =>
  others.map(({ machine }) => world.network.cut(agent.machine, machine))

export const shortJoins = {
  'a newcomer that reaches no other client agent gets the pool from its server': async (site) => {
    const { clients } = await largePool(site)
    const newcomer = site.client('new', 30, [1])
    cutOff(site, newcomer, clients)
    await expectWholeFirstList(site, newcomer.start())
  },

  'in a storm, each first list is whole, although servers name newcomers and dead members': async (site) => {
    const { clients } = await largePool(site)
    for (const { machine } of clients.slice(3)) machine.powerOff()
    // The starts are some milliseconds apart, and their fetches must overlap.
    site.world.network.latencyMs = 40
    const newcomers = names('n', 12).map((name, at) => site.client(name, 30 + at, [1]).start())
    await Promise.all(newcomers.map((each) => expectWholeFirstList(site, each, ['c0', 'c1', 'c2', 's1'])))
    expect(site.log.some((line) => line.includes('it is still fetching the list itself'))).toBe(true)
  },

  'a newcomer that then reaches nobody says so, and has the pool once the network is back': async (site) => {
    const { server, clients } = await largePool(site)
    const newcomer = site.client('new', 30, [1])
    const cuts = cutOff(site, newcomer, clients)
    await untilJoined(site, newcomer.start())
    cuts.push(...cutOff(site, newcomer, [server]))
    for (const [method, path] of [
      ['GET', 'agent/members'],
      ['PUT', 'agent/force-leave/c0'],
      ['GET', 'agent/connect/explain?source=web&destination=db'],
    ] as const)
      expect(String((await newcomer.ask(method, path)).body), path).toContain('not received all its members')
    const gauges = async (): Promise<string> => String((await newcomer.ask('GET', 'agent/metrics')).body)
    expect(await gauges()).not.toContain('members.clients')
    for (const undo of cuts) undo()
    await newcomer.hasMembers([...settled, 'new'].toSorted().join(' '))
    await until(site.world, 'the clients are counted', async () =>
      (await gauges()).includes('members.clients'),
    )
  },

  'an agent of the last release that joins through a newcomer gets the whole pool': async (site) => {
    const { clients } = await largePool(site)
    const newcomer = site.client('new', 30, [1])
    cutOff(site, newcomer, clients)
    await untilJoined(site, newcomer.start())
    const older = Object.assign(site.client('older', 31, [30]), { release: lastRelease })
    await expectWholeFirstList(site, older.start())
  },

  // Unlike a client agent, it would not fetch the rest.
  'a server that joins through a newcomer gets the whole pool': async (site) => {
    const { clients } = await largePool(site)
    const newcomer = site.client('new', 30, [1])
    cutOff(site, newcomer, clients)
    await untilJoined(site, newcomer.start())
    await expectWholeFirstList(site, site.server(2, [30]).start())
  },
} satisfies Record<string, Procedure>
