/**
 * Peers the cluster with an independent one, and with a namespace of its own. Each of the three exports services that keep
 * changing. Imports must come to equal the exports, and `mail`, which always has instances, must never be empty.
 */
import { Agent } from 'node:http'
import { Dice } from '../../model/run/dice.ts'
import { externalNode } from '../cluster/config.ts'
import { describeReply, jsonOf, send, type Reply, type Sending } from '../cluster/http.ts'
import { lastRelease, type Machine } from '../host/world.ts'
import type { Run } from '../run.ts'

const partnerAddress = '10.4.0.1'
const changeEveryMs = 4_000
/** One of these is withdrawn at every third change, and never exported again. */
const jobs = Array.from({ length: 20 }, (_, at) => `job-${at}`)
/** A dialer that the operator has not touched reconnects within this time, even after a silent loss. */
const reconnectMs = 60_000

interface Side {
  readonly name: 'home' | 'mirror' | 'partner'
  ask(line: string, sending?: Sending): Promise<Reply>
}

interface Row {
  readonly Node: { readonly Node: string }
  readonly Service: { readonly ID: string; readonly Port: number }
  readonly Checks: readonly { readonly Status: string }[]
  readonly Protected?: boolean
}

interface Peering {
  readonly State: string
  readonly PeerServerAddresses?: readonly string[]
  readonly Exports: readonly string[]
  readonly StreamStatus: { readonly LastError?: string }
}

export class Peers {
  readonly #run: Run
  readonly #dice: Dice
  /** The acceptor, then the dialer. Each calls the other by its name. */
  readonly #pairs: (readonly [Side, Side])[] = []
  #partner: Machine | undefined
  #changes = 0
  #isChanging = true
  #isCut = false

  constructor(run: Run) {
    this.#run = run
    this.#dice = new Dice(run.seed)
  }

  /** Each exporter with its importer. */
  get #directions(): readonly (readonly [from: Side, to: Side])[] {
    return this.#pairs.flatMap(([acceptor, dialer]) => [
      [acceptor, dialer] as const,
      [dialer, acceptor] as const,
    ])
  }

  get #sides(): readonly Side[] {
    return [...new Set(this.#pairs.flat())]
  }

  async setUp(): Promise<void> {
    const { cluster } = this.#run
    await cluster.insist('PUT /v1/namespace', { body: { Name: 'mirror' } })
    const home: Side = { name: 'home', ask: (line, sending) => cluster.anyHost().ask(line, sending) }
    const mirror: Side = {
      name: 'mirror',
      ask: (line, sending) => home.ask(line.replace(' /', ' /ns/mirror/'), sending),
    }
    const partner = this.#startPartner()
    this.#pairs.push([home, mirror], this.#dice.chance(0.5) ? [home, partner] : [partner, home])
    for (const side of this.#sides) {
      await this.#insist(side, 'PUT /v1/catalog/register', externalNode)
      await this.#insist(
        side,
        'PUT /v1/txn',
        ['mail', ...jobs].map((name) => instance(name, 0)),
      )
    }
    for (const pair of this.#pairs) while (!(await this.#connect(pair))) await this.#run.world.sleep(500)
    for (const [from, to] of this.#directions)
      await this.#insist(from, `PUT /v1/peering/${to.name}`, { Exports: ['mail', 'web', ...jobs] })
    await this.#run.until(reconnectMs, async () => !(await this.difference()))
  }

  start(): void {
    void this.#keepChanging()
    for (const [from, to] of this.#directions) void this.#followMail(from, to)
    for (const pair of this.#pairs) void this.#peerAgainAfterLosses(pair)
  }

  /** The faults of the cluster do not reach the partner's machine, so some of them come with a cut of the link. */
  async cutSometimes(): Promise<void> {
    const { world, cluster } = this.#run
    const partner = this.#partner
    if (!partner || this.#isCut || !this.#dice.chance(0.4)) return
    this.#isCut = true
    const undos = cluster.hosts.flatMap(({ machine }) => [
      world.network.cut(machine, partner),
      world.network.cut(partner, machine),
    ])
    await world.sleep(this.#dice.pick([2_000, 15_000, 45_000]))
    for (const undo of undos) undo()
    this.#isCut = false
  }

  /** Resolves when the links have had the time to return. */
  async settle(): Promise<void> {
    this.#isChanging = false
    await this.#run.until(2 * reconnectMs, async () => !(await this.difference()))
  }

  /** The first one between what a side exports and what its peer imports. */
  async difference(): Promise<string | undefined> {
    for (const [from, to] of this.#directions) {
      const peering = await read<Peering>(from, `peering/${to.name}`)
      const link = `the link from ${from.name} to ${to.name}`
      if (peering?.State !== 'ACTIVE')
        return `${link} is ${peering?.State}: ${peering?.StreamStatus.LastError}`
      const catalog = Object.keys((await read<object>(from, 'catalog/services')) ?? {})
      const imported = Object.keys((await read<object>(to, `catalog/services?peer=${from.name}`)) ?? {})
      const exported = catalog.filter((name) => peering.Exports.includes(name))
      if (exported.toSorted().join() !== imported.toSorted().join())
        return `${link} exports ${exported.join(', ')}, but imports ${imported.join(', ')}`
      for (const name of ['mail', 'web']) {
        const sent = summary(await read<Row[]>(from, `health/service/${name}`))
        const received = summary(await read<Row[]>(to, `health/service/${name}?peer=${from.name}`))
        if (sent !== received) return `${link} exports ${sent}, but imports ${received}`
      }
    }
    return undefined
  }

  #startPartner(): Side {
    const { world, settings } = this.#run
    // Somebody else operates the partner, so it takes no part in an upgrade.
    const release = settings.oldRelease === 'none' ? this.#run.release : lastRelease
    const machine = (this.#partner = world.addMachine(partnerAddress))
    const addresses = { bind_addr: partnerAddress, client_addr: partnerAddress, ports: { serf_wan: -1 } }
    const config = {
      node_name: 'partner',
      data_dir: '/data',
      server: true,
      bootstrap_expect: 1,
      ...addresses,
    }
    machine.disk.write('/etc/agent.json', JSON.stringify(config))
    void machine
      .startAgent(['-config-file=/etc/agent.json'], release, () => {})
      .exited.then(({ crash }) => crash && this.#run.fail('no-crash', `the partner crashes: ${crash}`))
    const connections = new Agent({ keepAlive: true })
    return { name: 'partner', ask: (line, sending = {}) => send(connections, partnerAddress, line, sending) }
  }

  async #insist(side: Side, line: string, body: object): Promise<void> {
    while ((await side.ask(line, { body })).status !== 200) await this.#run.world.sleep(500)
  }

  async #connect([acceptor, dialer]: readonly [Side, Side]): Promise<boolean> {
    const issued = await acceptor.ask('POST /v1/peering/token', { body: { PeerName: dialer.name } })
    if (issued.status !== 200) return false
    const body = { PeerName: acceptor.name, ...jsonOf<object>(issued) }
    return (await dialer.ask('POST /v1/peering/establish', { body })).status === 200
  }

  /** Only after the losses for which the manual prescribes a new token. Any other link must return by itself. */
  async #peerAgainAfterLosses(pair: readonly [Side, Side]): Promise<void> {
    const run = this.#run
    for (; ; await run.world.sleep(10_000)) {
      const peering = await read<Peering>(pair[1], `peering/${pair[0].name}`)
      if (!peering || peering.State === 'ACTIVE') continue
      const hasLostState = run.hasHappened('rebuild') || run.hasHappened('recover-with-peers')
      const knowsServer = run.cluster.servers.some(({ address }) =>
        peering.PeerServerAddresses?.includes(`${address}:8303`),
      )
      if (hasLostState || (pair[1].name === 'partner' && !knowsServer)) await this.#connect(pair)
    }
  }

  async #keepChanging(): Promise<void> {
    while (this.#isChanging) {
      const count = ++this.#changes
      for (const side of this.#sides) void replaceMail(side, count)
      if (count % 3 === 0) {
        const body = { Exports: ['mail', 'web', ...jobs.slice(count / 3)] }
        for (const [from, to] of this.#directions) void from.ask(`PUT /v1/peering/${to.name}`, { body })
      }
      await this.#run.world.sleep(changeEveryMs)
    }
  }

  async #followMail(from: Side, to: Side): Promise<void> {
    const run = this.#run
    for (let index = 0; ;) {
      const line = `GET /v1/health/service/mail?peer=${from.name}&index=${index}&wait=10s`
      const reply = await to.ask(line)
      index = Number(reply.headers['x-consul-index'] ?? 0)
      if (reply.status !== 200) await run.world.sleep(1_000)
      else if (jsonOf<Row[]>(reply).length === 0)
        return run.fail('imports-stay', `${to.name} has no mail of ${from.name}: ${describeReply(reply)}`)
    }
  }
}

async function read<T>(side: Side, path: string): Promise<T | undefined> {
  const reply = await side.ask(`GET /v1/${path}`)
  return reply.status === 200 ? jsonOf<T>(reply) : undefined
}

function instance(name: string, number: number): object {
  const Service = { ID: `${name}-${number}`, Service: name, Port: 1_000 + number }
  return { Service: { Verb: 'set', Node: externalNode.Node, Service } }
}

/** In one transaction, so that no late or lost write can leave the service empty. */
async function replaceMail(side: Side, number: number): Promise<void> {
  const old = (await read<Row[]>(side, 'health/service/mail')) ?? []
  const removals = old.map(({ Service: { ID } }) => ({
    Service: { Verb: 'delete', Node: externalNode.Node, Service: { ID, Service: 'mail' } },
  }))
  const reply = await side.ask('PUT /v1/txn', { body: [...removals, instance('mail', number)] })
  if (reply.status === 409) throw new Error(`mail cannot be replaced: ${describeReply(reply)}`)
}

function summary(rows: readonly Row[] | undefined): string {
  const isHealthy = ({ Checks, Protected }: Row): boolean =>
    Protected === true || Checks.every(({ Status }) => Status !== 'critical')
  const all = rows?.map((row) => `${row.Node.Node}/${row.Service.ID}${isHealthy(row) ? '' : ' (critical)'}`)
  return all ? `[${all.toSorted().join(', ')}]` : 'no answer'
}
