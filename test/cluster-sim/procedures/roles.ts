/** A peered datacenter, west, goes through the manual's changes of role. Its peer reports every list of services that it sees. */
import { expect } from 'vitest'
import { until } from '../host/sample-cluster.ts'
import { lastRelease, lastReleaseLevel, type Release } from '../host/world.ts'
import { Agent, ip, type Procedure, type Site } from './site.ts'

const entryPath = 'config/exported-services/default'
const entryOf = (...names: string[]): object => ({
  Kind: 'exported-services',
  Name: 'default',
  Services: names.map((Name) => ({ Name, Consumers: [{ Peer: 'partner' }] })),
})

interface Start {
  readonly release: Release
  /** As its own primary, west exports `shop` by the entry. In both roles, it exports `news` by its peering's list. */
  readonly primary: 'east' | 'west'
  readonly servers?: number
  readonly level?: number
}

/** East exports `billing` to its own peer `partner`. West has a service and a peer of those names too. */
class Federation {
  readonly east: Agent
  readonly west: Agent[]
  /** Each different list that the peer has had since the link came up. */
  readonly seen: string[] = []
  readonly #site: Site
  readonly #peer: Agent
  #isEastLost = false

  constructor(site: Site, { release, primary, servers = 1, level }: Start) {
    const start = (datacenter: string, at: number, settings: object): Agent => {
      const all = { server: true, bootstrap_expect: 1, datacenter, ...settings }
      return Object.assign(new Agent(site, `s${at}`, at, all), { release }).start()
    }
    const ofWest = { primary_datacenter: primary, bootstrap_expect: servers, format_level: level }
    const joins = { retry_join: [ip(1)], retry_join_wan: [ip(10)] }
    this.#site = site
    this.east = start('east', 10, {})
    this.#peer = start('partner', 20, {})
    this.west = [1, 2, 3].slice(0, servers).map((at) => start('west', at, { ...ofWest, ...joins }))
  }

  get server(): Agent {
    return this.west[0] as Agent
  }

  async setUp({ primary }: Start): Promise<void> {
    await this.must(this.east, 'PUT config', entryOf('billing'))
    for (const Service of ['billing', 'news', 'shop'])
      await this.must(this.server, 'PUT catalog/register', {
        Node: 'n',
        Address: ip(99),
        Service: { Service },
      })
    if (primary === 'west') await this.must(this.server, 'PUT config', entryOf('shop'))
    await this.connect()
    await this.must(this.server, 'PUT peering/partner', { Exports: ['news'] })
    await this.settle()
    void this.#observe()
  }

  async connect(): Promise<void> {
    const { PeeringToken } = JSON.parse(
      String(await this.must(this.#peer, 'POST peering/token', { PeerName: 'west' })),
    )
    await this.must(this.server, 'POST peering/establish', { PeerName: 'partner', PeeringToken })
  }

  /** Repeats the request until it succeeds. */
  async must(agent: Agent, line: string, body?: object): Promise<Buffer> {
    const [method = '', path = ''] = line.split(' ')
    let reply: Buffer = Buffer.alloc(0)
    await until(this.#site.world, line, async () => {
      const answer = await agent.ask(method, path, Buffer.isBuffer(body) ? body : JSON.stringify(body))
      if (answer.status !== 200) throw new Error(String(answer.body))
      reply = answer.body
      return true
    })
    return reply
  }

  /** One server after the other. */
  async restart(settings: object, release?: Release): Promise<void> {
    for (const server of this.west) {
      await server.stop('SIGUSR2')
      Object.assign(server, release && { release }).start(settings)
      await this.settle()
    }
  }

  async loseEast(): Promise<void> {
    this.#isEastLost = true
    await this.east.stop()
  }

  /** A link that is down would hide a wrong list. The pause covers replication and the rise of the format level. */
  async settle(): Promise<void> {
    const { world } = this.#site
    await world.sleep(15_000)
    for (const [agent, name] of [
      [this.server, 'partner'],
      [this.#peer, 'west'],
    ] as const)
      await until(
        world,
        'the link',
        async () => (await agent.json<{ State: string }>(`peering/${name}`)).State === 'ACTIVE',
      )
    await world.sleep(2_000)
  }

  async expectEastUnchanged(): Promise<void> {
    if (!this.#isEastLost) expect(await this.east.json(entryPath)).toMatchObject(entryOf('billing'))
  }

  async #observe(): Promise<void> {
    for (;;) {
      const names = Object.keys(await this.#peer.json<object>('catalog/services?peer=west')).join(' ')
      if (names !== this.seen.at(-1)) this.seen.push(names)
      await this.#site.world.sleep(50)
    }
  }
}

type Step = (federation: Federation) => Promise<unknown>

const upgrade: Step = (all) => all.restart({}, 'current')
const downgrade: Step = (all) => all.restart({}, lastRelease)
const endHold: Step = (all) => all.restart({ format_level: undefined })
const demote: Step = (all) => all.restart({ primary_datacenter: 'east' })
const consent: Step = (all) => all.must(all.server, 'PUT config-accept-primary')
const loseEast: Step = (all) => all.loseEast()
const promote: Step = (all) => all.restart({ primary_datacenter: 'west' })
const upgradeAndPromote: Step = (all) => all.restart({ primary_datacenter: 'west' }, 'current')
const withdraw: Step = (all) => all.must(all.server, `DELETE ${entryPath}`)
const exportShop: Step = (all) => all.must(all.server, 'PUT config', entryOf('shop'))

const hasEntry =
  (isStored: boolean): Step =>
  async ({ server }) =>
    expect((await server.ask('GET', entryPath)).status).toBe(isStored ? 200 : 404)

const writeIsRefused: Step = async ({ server }) =>
  expect((await server.ask('PUT', 'config', JSON.stringify(entryOf('billing', 'shop')))).status).toBe(400)

const changeInEast: Step = async (all) => {
  await all.must(all.server, `DELETE ${entryPath}?dc=east`)
  await all.settle()
  await all.must(all.server, 'PUT config?dc=east', entryOf('billing'))
}

const restore: Step = async (all) =>
  all.must(all.server, 'PUT snapshot', await all.must(all.server, 'GET snapshot'))

/** New data directories, and with another name the procedure to rename a datacenter. */
const rebuild =
  (datacenter: string): Step =>
  async (all) => {
    const backup = await all.must(all.server, 'GET snapshot')
    ;(await all.server.stop()).wipe().start({ datacenter })
    await all.must(all.server, `PUT snapshot`, backup)
    await all.connect()
  }

const primary: Start = { release: 'current', primary: 'west' }
const secondary: Start = { release: 'current', primary: 'east' }
const oldPrimary: Start = { release: lastRelease, primary: 'west' }
const oldSecondary: Start = { release: lastRelease, primary: 'east' }
const held = { level: lastReleaseLevel }

/** Where a peer sees several lists, the operator has asked for the change. */
const cases: Readonly<Record<string, readonly [Start, readonly Step[], ...seen: string[]]>> = {
  'a primary is demoted, consents, and is promoted again': [
    primary,
    [demote, writeIsRefused, changeInEast, consent, hasEntry(true), loseEast, promote],
    'news shop',
  ],
  'a demoted primary withdraws its entry': [
    primary,
    [demote, withdraw, hasEntry(false), writeIsRefused],
    'news shop',
    'news',
  ],
  'a demoted primary is restored, rebuilt and renamed': [
    primary,
    [demote, restore, rebuild('west'), rebuild('south')],
    'news shop',
  ],
  'a secondary is promoted, exports, and is demoted again': [
    secondary,
    [hasEntry(false), writeIsRefused, promote, exportShop, demote],
    'news',
    'news shop',
  ],
  'three servers are upgraded, demoted and promoted one by one': [
    { ...oldPrimary, servers: 3 },
    [upgrade, demote, consent, loseEast, promote],
    'news shop',
  ],
  'an old secondary is upgraded and promoted in one restart': [
    oldSecondary,
    [loseEast, upgradeAndPromote, hasEntry(false)],
    'news',
  ],
  'an old secondary is promoted at a held level, and downgraded': [
    { ...oldSecondary, ...held },
    [loseEast, upgrade, promote, downgrade],
    'news',
  ],
  'a datacenter that the last release has promoted is upgraded and demoted': [
    oldSecondary,
    [promote, exportShop, upgrade, demote],
    'news',
    'news shop',
  ],
  'a datacenter that the last release has demoted is upgraded and promoted': [
    oldPrimary,
    [demote, upgrade, hasEntry(true), writeIsRefused, promote],
    'news shop',
  ],
  'a primary at a held level is downgraded, upgraded for good, and demoted': [
    { ...oldPrimary, ...held },
    [upgrade, downgrade, upgrade, endHold, demote],
    'news shop',
  ],
}

export const roleChanges: Readonly<Record<string, Procedure>> = Object.fromEntries(
  Object.entries(cases).map(([name, [start, steps, ...seen]]) => [
    name,
    async (site: Site) => {
      const federation = new Federation(site, start)
      await federation.setUp(start)
      for (const step of steps) {
        await step(federation)
        await federation.settle()
      }
      expect(federation.seen).toEqual(seen)
      await federation.expectEastUnchanged()
    },
  ]),
)
