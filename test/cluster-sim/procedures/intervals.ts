/** What caches promise while a server lengthens the interval of its confirmations, to a tenth of a second. */
import { Agent as Connections } from 'node:http'
import { expect } from 'vitest'
import { jsonOf, send, type Reply, type Sending } from '../cluster/http.ts'
import { until } from '../host/sample-cluster.ts'
import { lastRelease } from '../host/world.ts'
import { isOverdue, usualIntervalMs, type Confirmations } from '../truth/confirmations.ts'
import type { Agent, Site } from './site.ts'

export type TracedProcedure = (site: Site, confirmations: Confirmations) => Promise<void>

const management = '11111111-2222-3333-4444-555555555555'
const acl = { enabled: true, default_policy: 'deny', tokens: { agent: management, default: management } }
const [pollMs, networkMs] = [100, 50]
/** An entry counts as confirmed until its confirmation is overdue by this much. */
const overdueMs = 2_000
const target = '/v1/kv/key?cached&stale'

const addressOf = ({ machine }: Agent): string => machine.address
const ageOf = ({ headers }: Reply): number => Number(headers['x-consul-lastcontact'])
const isCurrent = ({ headers }: Reply): boolean => headers['x-consul-knownleader'] === 'true'

/** One server that may confirm one host in a second, and a reader on each of its hosts. */
class Hosts {
  readonly server: Agent
  /** While this is set, readers accept unconfirmed answers. */
  isDisturbed = false
  readonly #site: Site
  readonly #confirmations: Confirmations
  readonly #connections = new Connections({ keepAlive: true })
  readonly #running = new Set<Agent>()

  constructor(site: Site, confirmations: Confirmations) {
    this.#site = site
    this.#confirmations = confirmations
    const tokens = { ...acl.tokens, initial_management: management }
    this.server = site.single('s', 1).start({ acl: { ...acl, tokens } })
  }

  ask(agent: Agent, line: string, sending: Sending = {}): Promise<Reply> {
    return send(this.#connections, addressOf(agent), line, sending)
  }

  async add(agent: Agent): Promise<Agent> {
    await agent.start({ acl }).reads('first')
    await this.ask(agent, `GET ${target}`)
    this.#running.add(agent)
    // New entries join the main stream meanwhile.
    await this.#site.world.sleep(5_000)
    void this.#keepReading(agent)
    return agent
  }

  async remove(agent: Agent): Promise<void> {
    this.#running.delete(agent)
    await agent.stop()
  }

  async #keepReading(agent: Agent): Promise<void> {
    for (; this.#running.has(agent); await this.#site.world.sleep(3 * pollMs + 7)) {
      const reply = await this.ask(agent, `GET ${target}`)
      if (this.isDisturbed || !this.#running.has(agent)) continue
      expect([reply.headers['x-cache'], isCurrent(reply)], 'an idle stream counts as confirmed').toEqual([
        'HIT',
        true,
      ])
      const { atMs, agreedMs } = this.#confirmations.latest.get(addressOf(agent)) ?? {}
      if (atMs === undefined || agreedMs === undefined) continue
      expect(ageOf(reply), 'the age is true').toBeGreaterThan(this.#site.world.nowMs - atMs - networkMs)
    }
  }

  /** After a few seconds for the server to count its hosts, each has this interval, and keeps its streams. */
  async expectIntervals(...expected: readonly (readonly [Agent, number])[]): Promise<void> {
    const { world } = this.#site
    await world.sleep(4_000)
    const [sinceMs, openings] = [world.nowMs, new Map(this.#confirmations.openings)]
    await world.sleep(6_000)
    expect(this.#confirmations.gaps.filter(isOverdue), 'the agreed interval is kept').toEqual([])
    expect(this.#confirmations.openings, 'idle streams stay open').toEqual(openings)
    for (const [agent, intervalMs] of expected) {
      expect(this.#confirmations.intervalsMs(addressOf(agent), sinceMs), 'the interval').toEqual([intervalMs])
      expect(await agent.conditions()).toEqual([])
    }
  }

  /** Resolves right after a confirmation, when the next one is furthest away. */
  async afterConfirmation(agent: Agent): Promise<void> {
    const latest = (): unknown => this.#confirmations.latest.get(addressOf(agent))
    for (const before = latest(); latest() === before;) await this.#site.world.sleep(10)
  }
}

async function expectPromptChange(hosts: Hosts, agent: Agent, { world }: Site): Promise<void> {
  for (const value of ['second', 'first']) {
    await hosts.afterConfirmation(agent)
    await hosts.server.write(value)
    await world.sleep(pollMs)
    const reply = await hosts.ask(agent, `GET ${target}&raw`)
    expect(String(reply.body), 'a change arrives at once').toBe(value)
  }
}

async function expectPromptRevocation(hosts: Hosts, agent: Agent, { world }: Site): Promise<void> {
  const body = { Policies: [{ Name: 'global-management' }] }
  const created = await hosts.ask(hosts.server, 'PUT /v1/acl/token', { body })
  const { AccessorID, SecretID: token } = jsonOf<{ AccessorID: string; SecretID: string }>(created)
  const read = (): Promise<Reply> => hosts.ask(agent, `GET ${target}`, { token })
  await read()
  await world.sleep(8_000)
  await hosts.afterConfirmation(agent)
  expect((await read()).headers['x-cache']).toBe('HIT')
  await hosts.ask(hosts.server, `DELETE /v1/acl/token/${AccessorID}`)
  await world.sleep(usualIntervalMs + networkMs)
  expect((await read()).status, 'a deleted token is refused within a second').toBe(403)
}

/** consul-template repeats a query at the leader if the answer is over 2 s old. */
async function expectYoungTimeouts(hosts: Hosts, agent: Agent, { world }: Site): Promise<void> {
  const index = (await hosts.ask(agent, `GET ${target}`)).headers['x-consul-index'] as string
  const queries = Array.from({ length: 20 }, async (_, at) => {
    await world.sleep(at * 140)
    return ageOf(
      await hosts.ask(agent, `GET /v1/kv/key?stale&index=${index}&wait=45s`, { timeoutMs: 50_000 }),
    )
  })
  expect(Math.max(...(await Promise.all(queries))), 'a query times out with a young answer').toBeLessThan(
    2_000,
  )
}

async function expectNoticedFreeze(
  hosts: Hosts,
  { world }: Site,
  ...intervals: readonly (readonly [Agent, number])[]
): Promise<void> {
  hosts.isDisturbed = true
  const [resume, frozenMs] = [hosts.server.pause(), world.nowMs]
  const watch = async ([agent, intervalMs]: readonly [Agent, number]): Promise<void> => {
    for (; world.nowMs < frozenMs + 7_000; await world.sleep(pollMs)) {
      const silentMs = world.nowMs - frozenMs - networkMs
      const reply = await hosts.ask(agent, `GET ${target}`)
      expect(ageOf(reply), 'the age is true').toBeGreaterThan(silentMs)
      if (isCurrent(reply))
        expect(ageOf(reply), 'a silent server is noticed').toBeLessThanOrEqual(intervalMs + overdueMs)
    }
  }
  await Promise.all(intervals.map(watch))
  resume()
}

export const changingInterval: TracedProcedure = async (site, confirmations) => {
  const hosts = new Hosts(site, confirmations)
  await hosts.server.write('first')
  const a = await hosts.add(site.client('a', 11, [1]))
  await hosts.expectIntervals([a, 1_000])
  const openings = confirmations.openings.get(addressOf(a))
  const b = await hosts.add(site.client('b', 12, [1]))
  await hosts.expectIntervals([a, 2_200], [b, 2_200])
  await hosts.remove(b)
  await hosts.expectIntervals([a, 1_000])
  const old = await hosts.add(Object.assign(site.client('old', 13, [1]), { release: lastRelease }))
  await hosts.expectIntervals([a, 2_200], [old, 2_200])
  await hosts.ask(old, `GET ${target}`, { headers: { 'cache-control': 'max-age=1' } })
  await hosts.expectIntervals([a, 2_800], [old, 1_000])
  expect(confirmations.openings.get(addressOf(a)), 'another interval needs no new stream').toBe(openings)

  await expectPromptChange(hosts, a, site)
  await expectPromptRevocation(hosts, a, site)
  await expectYoungTimeouts(hosts, a, site)

  const c = await hosts.add(site.client('c', 14, [1]))
  await hosts.ask(c, 'GET /v1/kv/key?max_stale=2400ms')
  await hosts.expectIntervals([a, 2_800], [c, 1_900])
  await hosts.ask(c, `GET ${target}`, { headers: { 'cache-control': 'max-age=1' } })
  await hosts.expectIntervals([a, 2_800], [c, 1_000], [old, 1_000])

  await expectNoticedFreeze(hosts, site, [a, 2_800], [c, 1_000], [old, 1_000])
  await until(site.world, 'a is confirmed again', async () => isCurrent(await hosts.ask(a, `GET ${target}`)))
}

/** The time within which every agent reviews its choice of a server, with some to spare. */
const shareMs = 180_000

export const returningServer: TracedProcedure = async (site, confirmations) => {
  const servers = await site.threeServers()
  const clients = [11, 12, 13, 14].map((at) => site.client(`c${at}`, at, [1, 2, 3]).start())
  const places = () => clients.map((client) => confirmations.latest.get(addressOf(client)))
  const homes = () => places().map((place) => place?.server)
  const connections = () => places().map((place) => `${place?.server} from ${place?.port}`)
  // An agent makes its first choice before it knows all servers.
  await site.world.sleep(shareMs)

  const [before, settled, openings] = [connections(), homes(), new Map(confirmations.openings)]
  expect(new Set(settled).size, 'the agents use several servers').toBeGreaterThan(1)
  await site.world.sleep(shareMs)
  expect(connections(), 'agents keep their connections').toEqual(before)
  expect(confirmations.openings, 'idle streams stay open').toEqual(openings)

  const victim = servers.find((server) => addressOf(server) === settled[0]) as Agent
  await victim.stop()
  await site.world.sleep(15_000)
  expect(homes().filter((home) => home === undefined || home === addressOf(victim))).toEqual([])
  victim.start()
  const restartedMs = site.world.nowMs
  while (homes().join() !== settled.join() && site.world.nowMs < restartedMs + shareMs)
    await site.world.sleep(1_000)
  expect(homes(), 'the server has its share again').toEqual(settled)
}

export const lostCoordinate: TracedProcedure = async (site) => {
  const server = site.single('s1', 1).start()
  site.client('c', 11, [1]).start()
  const hasCoordinate = async () => (await server.ask('GET', 'coordinate/node/c')).status === 200
  await site.world.sleep(70_000)
  // An old coordinate is reported every three minutes anyway, which may happen to fall into one round.
  for (let round = 0; round < 3; round++) {
    expect(await hasCoordinate(), 'the catalog has the coordinate').toBe(true)
    await server.ask('PUT', 'catalog/deregister', JSON.stringify({ Node: 'c' }))
    expect(await hasCoordinate(), 'the coordinate went with its node').toBe(false)
    await site.world.sleep(70_000)
  }
}
