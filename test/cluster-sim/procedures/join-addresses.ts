/** When a client agent follows its join addresses or gossip to another cluster, and when it stays. */
import { expect } from 'vitest'
import { lastRelease, type Release } from '../host/world.ts'
import { ip, type Agent, type Procedure, type Site } from './site.ts'

/** Three servers and a client, which all name only the first server. */
async function growFromFirst(site: Site): Promise<{ first: Agent; others: [Agent, Agent]; app: Agent }> {
  const first = site.single('s1', 1).start()
  const others: [Agent, Agent] = [site.server(2, [1]).start(), site.server(3, [1]).start()]
  const app = site.client('app', 9, [1]).start()
  await app.hasVoters('s1 s2 s3')
  await app.write('kept')
  await site.world.sleep(3_000)
  return { first, others, app }
}

/** The client uses blue, at address 1. Green has address 2 and its own pool. */
async function blueAndGreen(
  site: Site,
  { greenName = 'green', release }: { greenName?: string; release?: Release } = {},
): Promise<Record<'blue' | 'green' | 'app', Agent>> {
  const [blue, green] = [site.single('blue', 1), site.single(greenName, 2)]
  for (const server of [blue, green]) Object.assign(server, release && { release }).start()
  await Promise.all([blue.write('blue'), green.write('green')])
  pointNameAt(site, 1)
  const app = site.client('app', 9, []).start({ retry_join: ['servers.example'] })
  await app.reads('blue')
  await site.world.sleep(3_000)
  return { blue, green, app }
}

const pointNameAt = (site: Site, at: number): void =>
  void site.world.network.addressByName.set('servers.example', ip(at))

/** A refused join, of which gossip then tells the clients. */
async function meet(site: Site, one: Agent, other: Agent): Promise<void> {
  await one.ask('PUT', `agent/join/${other.machine.address}`)
  await site.world.sleep(8_000)
}

async function keepsReading(site: Site, client: Agent, value: string, forMs = 20_000): Promise<void> {
  for (const endMs = site.world.nowMs + forMs; site.world.nowMs < endMs; await site.world.sleep(1_000))
    expect(await client.read()).toBe(value)
}

async function joinedByHand(site: Site): Promise<Agent> {
  const client = site.client('manual', 8, []).start()
  await client.hasMembers('manual')
  await client.ask('PUT', `agent/join/${ip(1)}`)
  await client.reads('kept')
  return client
}

const stopAll = (agents: readonly Agent[]): Promise<unknown> => Promise.all(agents.map((each) => each.stop()))

const followsName =
  (options: Parameters<typeof blueAndGreen>[1]): Procedure =>
  async (site) => {
    const { blue, green, app } = await blueAndGreen(site, options)
    await meet(site, green, blue)
    pointNameAt(site, 2)
    await blue.stop()
    await app.reads('green')
    await app.stop()
    await app.start().reads('green')
  }

/** `caller` contacts green too early. Only gossip can lead the client `fixed` there. */
const replacedAfterContact =
  (greenName: string, caller: 'app' | 'blue', clockOffsetMs = 0): Procedure =>
  async (site) => {
    const blue = site.single('blue', 1).start()
    pointNameAt(site, 1)
    const app = site.client('app', 9, []).start({ retry_join: ['servers.example'] })
    const fixed = site.client('fixed', 8, [1]).start()
    await blue.hasNodes('app blue fixed')
    await site.world.sleep(3_000)
    const green = site.single(greenName, 2)
    green.machine.clockOffsetMs = clockOffsetMs
    await green.start().write('green')
    await green.announcesCluster()
    await meet(site, { app, blue }[caller], green)
    pointNameAt(site, 2)
    await blue.stop('SIGTERM')
    for (const client of [app, fixed]) await client.reads('green')
    blue.start()
    await keepsReading(site, app, 'green')
  }

/** The client uses `live`, and only gossip can lead it back to the server that `live` has replaced. */
async function oldServerReturns(
  site: Site,
  name: string,
  release?: Release,
): Promise<Record<'live' | 'app', Agent>> {
  const old = site.single('s1', 1).start()
  const app = Object.assign(site.client('app', 9, [1]), release && { release }).start()
  await app.write('old')
  await site.world.sleep(3_000)
  await stopAll([old, app])
  const live = site.single(name, 2).start()
  await live.write('new')
  await app.start({ retry_join: [ip(2)] }).reads('new')
  old.start()
  await Promise.all([old.raises('two-clusters'), live.raises('two-clusters')])
  await keepsReading(site, app, 'new', 5_000)
  return { live, app }
}

const avoidsOldServer =
  (release?: Release): Procedure =>
  async (site) => {
    const { live, app } = await oldServerReturns(site, 's2', release)
    await live.stop('SIGTERM')
    await site.world.sleep(70_000)
    expect(await app.read()).toBe('No known Consul servers')
    live.start()
    await app.reads('new')
  }

const goesBackToNamesake =
  (release?: Release): Procedure =>
  async (site) => {
    const { live, app } = await oldServerReturns(site, 's1', release)
    await live.stop('SIGTERM')
    await app.reads('old')
  }

/** Green still reports blue when the clients arrive. Each cluster stops before the other takes over. */
const switchesAndGoesBack: Procedure = async (site) => {
  const blue = site.single('blue', 1).start()
  pointNameAt(site, 1)
  const app = site.client('app', 9, []).start({ retry_join: ['servers.example'], retry_interval: '1s' })
  await app.write('kept')
  const manual = await joinedByHand(site)
  await site.world.sleep(3_000)
  const green = site.single('green', 2).start()
  await green.write('green')
  // A join before green has published its cluster ID would merge the pools.
  await site.world.sleep(1_000)
  await meet(site, app, green)
  pointNameAt(site, 2)
  await blue.stop('SIGTERM')
  for (const client of [app, manual]) await client.reads('green')
  await site.world.sleep(20_000)
  await green.stop('SIGTERM')
  pointNameAt(site, 1)
  blue.start()
  for (const client of [app, manual]) await client.reads('kept')
}

const downAndUp =
  (keepsVolumes: boolean): Procedure =>
  async (site) => {
    const agents = [...(await site.threeServers()), site.client('app', 4, [1, 2, 3]).start()] as const
    const [first, , , app] = agents
    await app.write('kept')
    await Promise.all(agents.map((agent) => agent.stop('SIGTERM')))
    for (const [at, agent] of agents.entries())
      (keepsVolumes ? agent : agent.wipe()).moveTo(11 + at).start({ retry_join: [11, 12, 13].map(ip) })
    await first.hasNodes('app s1 s2 s3')
    await app.reads(keepsVolumes ? 'kept' : '')
  }

export const joinAddresses: Readonly<Record<string, Procedure>> = {
  'a client follows its join address to a cluster that has met its own': followsName({}),
  'a returning namesake is reported, and gets the clients when its replacement stops': goesBackToNamesake(),
  'all clients move for good to a replacement that one has contacted': replacedAfterContact('green', 'app'),
  'all clients move to a replacement that had reported their cluster, and back': switchesAndGoesBack,
  'all clients move for good to a younger namesake of their server': replacedAfterContact('blue', 'blue'),

  async 'a client with a new retry_join reports it, and moves for good when its servers stop'(site) {
    const { blue, green, app } = await blueAndGreen(site)
    for (let restarts = 0; restarts < 2; restarts++) {
      await app.stop()
      // Its former pool must answer first.
      const mend = site.world.network.cut(app.machine, green.machine)
      await app.start({ retry_join: [ip(2)] }).reads('blue')
      mend()
      await app.raises('two-clusters')
      await meet(site, blue, green)
    }
    await blue.stop('SIGTERM')
    await app.reads('green')
    expect(await app.conditions()).not.toContain('two-clusters')
    blue.start()
    await keepsReading(site, app, 'green')
  },

  async 'a wiped first server that boots first after a power cut keeps no client'(site) {
    const { first, others, app } = await growFromFirst(site)
    await first.stop()
    await first.wipe().start({ node_name: 'renamed' }).write('empty')
    // Gossip decides which of them tries the old address.
    await Promise.any(others.map((server) => server.raises('two-clusters')))
    await keepsReading(site, app, 'kept', 10_000)
    await stopAll([first, ...others, app])
    for (const agent of [first, app]) agent.start()
    await site.world.sleep(30_000)
    for (const server of others) server.start()
    await app.reads('kept')
    await keepsReading(site, app, 'kept', 10_000)
  },

  async 'a client that has moved provisionally returns only when its own cluster has a leader'(site) {
    const blue = await site.threeServers()
    const green = site.single('green', 4).start()
    pointNameAt(site, 1)
    const app = site.client('app', 9, []).start({ retry_join: ['servers.example'] })
    await Promise.all([app.write('blue'), green.write('green')])
    await meet(site, green, blue[0])
    pointNameAt(site, 4)
    await stopAll(blue)
    await app.reads('green')
    blue[0].start()
    await keepsReading(site, app, 'green')
    blue[1].start()
    await app.reads('blue')
  },

  async 'a client that has moved provisionally finds its own cluster, although that has forgotten it'(site) {
    const { blue, green, app } = await blueAndGreen(site)
    await (await app.stop()).start({ retry_join: [1, 2].map(ip) }).reads('blue')
    await meet(site, green, blue)
    for (const agent of [app, blue, green]) {
      await agent.stop('SIGTERM')
      await site.world.sleep(3_000)
    }
    for (const agent of [green, app]) agent.start()
    await site.world.sleep(30_000)
    blue.start()
    await app.reads('blue')
  },

  async 'a client that has left follows a new join address which resolves late'(site) {
    const { blue, green, app } = await blueAndGreen(site)
    await meet(site, green, blue)
    await app.stop('SIGTERM')
    await site.world.sleep(40_000)
    app.start({ retry_join: ['green.example'] })
    await site.world.sleep(3_000)
    site.world.network.addressByName.set('green.example', ip(2))
    await app.reads('green')
  },

  async 'in a merged pool whose servers cannot reach each other, a client outlasts a restart of its own'(
    site,
  ) {
    const [test, live] = [site.single('test', 1).start(), site.single('live', 2).start()]
    site.world.network.cut(test.machine, live.machine)
    site.world.network.cut(live.machine, test.machine)
    const gone = site.client('gone', 3, [1]).start()
    await Promise.all([gone.write('test'), live.write('live')])
    await test.hasNodes('gone test')
    gone.machine.powerOff()
    await test.hasNodes('test')
    const app = site.client('app', 3, [2]).start()
    await app.reads('live')
    site.client('tester', 4, [1]).start()
    await app.hasMembers('app live test tester')
    await site.world.sleep(20_000)
    await live.stop('SIGTERM')
    await site.world.sleep(20_000)
    live.start()
    await app.reads('live')
  },

  async 'a client that was joined by hand follows servers that are wiped in turn'(site) {
    const { first, others } = await growFromFirst(site)
    const manual = await joinedByHand(site)
    await first.stop()
    await site.world.sleep(20_000)
    await first.wipe().start().raises('two-clusters')
    await site.world.sleep(40_000)
    await stopAll(others)
    for (const server of others) server.wipe().start()
    await first.write('new')
    await manual.reads('new')
  },

  async 'a survivor without a quorum does not get its replacement banned'(site) {
    const [survivor, ...lost] = await site.threeServers()
    await survivor.write('kept')
    await stopAll(lost)
    await site.world.sleep(20_000)
    const replacement = site.single('new', 5).start()
    await replacement.write('new')
    await meet(site, replacement, survivor)
    await survivor.raises('two-clusters')
    expect(await survivor.json('agent/self')).not.toHaveProperty('Member.Tags.beside')
  },

  async 'one join tells the clients without a useful join address about a rebuild'(site) {
    const server = site.single('s1', 1).start()
    const byHand = site.client('a', 6, []).start()
    const others = [site.client('b', 7, [6]), site.client('c', 8, [1]), site.client('d', 9, [1, 2])]
    await server.write('old')
    await byHand.hasMembers('a')
    await byHand.ask('PUT', `agent/join/${ip(1)}`)
    for (const client of others) await client.start().reads('old')
    await server.stop()
    await site.single('s2', 2).start().write('new')
    for (const client of [byHand, ...others]) await client.reads('new')
  },
}

export const rarerJoinAddresses: Readonly<Record<string, Procedure>> = {
  'a client follows its join address to a namesake of its server': followsName({ greenName: 'blue' }),
  'a client follows its join address between servers of the last release': followsName({
    release: lastRelease,
  }),
  'a replaced server that returns under another name takes no client': avoidsOldServer(),
  'a replaced server that returns takes no client of the last release': avoidsOldServer(lastRelease),
  'a client of the last release goes back to a returning namesake': goesBackToNamesake(lastRelease),
  'all clients move to a replacement with a slow clock': replacedAfterContact('green', 'app', -3_600_000),
  'all clients move to a namesake with a slow clock': replacedAfterContact('blue', 'blue', -3_600_000),
  'all agents go down, and come up with their volumes': downAndUp(true),
  'all agents go down, and come up without their volumes': downAndUp(false),

  async 'a client names only the first server, and a reboot wipes all servers'(site) {
    const { first, others, app } = await growFromFirst(site)
    await stopAll([first, ...others])
    for (const server of [first, ...others]) server.wipe().start()
    await first.write('new')
    await app.reads('new')
    await app.hasVoters('s1 s2 s3')
  },

  async 'old and new clients leave a wiped first server when its cluster returns'(site) {
    const { first, others, app } = await growFromFirst(site)
    await stopAll([first, ...others])
    await site.world.sleep(30_000)
    await first.wipe().start().write('empty')
    const clients = [app, site.client('new', 8, [1]).start()]
    for (const client of clients) await client.reads('empty')
    for (const server of others) server.start()
    for (const client of clients) await client.reads('kept')
  },

  async 'a client avoids a wiped first server that its cluster has already removed'(site) {
    const { first, others, app } = await growFromFirst(site)
    await first.ask('PUT', 'agent/leave')
    await others[0].hasVoters('s2 s3')
    await first.stop()
    await first.wipe().start().write('empty')
    await meet(site, others[0], first)
    await app.stop()
    await app.start().reads('kept')
    await keepsReading(site, app, 'kept')
  },

  async 'with ACLs, a client moves without a token when the operator keeps the returning cluster'(site) {
    const acl = { enabled: true, default_policy: 'allow' }
    const old = site.single('old', 1).start({ acl })
    const app = site.client('app', 9, [1, 2]).start({ acl })
    await app.write('saved')
    const rebuilt = site.single('rebuilt', 2)
    await old.write('newer')
    await old.stop()
    await rebuilt.start({ acl }).write('rebuilt')
    await app.reads('rebuilt')
    await old.start({ retry_join: [ip(2)] }).raises('two-clusters')
    await keepsReading(site, app, 'rebuilt', 8_000)
    await rebuilt.stop('SIGTERM')
    await app.reads('newer')
  },

  async 'a client that has left follows its join address while its former cluster runs'(site) {
    const { app } = await blueAndGreen(site)
    await app.stop('SIGTERM')
    pointNameAt(site, 2)
    await site.world.sleep(40_000)
    await app.start().reads('green')
  },

  async 'a client without a working join address waits, until its saved choice is deleted'(site) {
    const { blue, green, app } = await blueAndGreen(site)
    await meet(site, green, blue)
    await blue.stop()
    await site.world.sleep(30_000)
    await meet(site, green, app)
    await app.raises('cluster-unreachable')
    await app.stop()
    app.machine.disk.remove('/data/serf/cluster.json')
    await app.start().reads('green')
  },
}
