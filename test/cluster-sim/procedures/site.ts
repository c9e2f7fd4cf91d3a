/** Agents with any settings on simulated hosts, for procedures that a plan cannot express. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, test } from 'vitest'
import { buildBundles, type Edits } from '../host/bundle.ts'
import type { SimulatedDisk } from '../host/disk/disk.ts'
import { Folder } from '../host/disk/folder.ts'
import { send, until, type Reply } from '../host/sample-cluster.ts'
import { simulate } from '../host/simulate.ts'
import {
  lastRelease,
  type AgentProcess,
  type Bundles,
  type Machine,
  type Release,
  type Signal,
  type Undo,
  type World,
} from '../host/world.ts'

export const ip = (number: number): string => `10.1.${number >> 8}.${number & 255}`

export class Agent {
  readonly machine: Machine
  readonly #site: Site
  readonly #settings: { node_name: string }
  #process: AgentProcess | undefined
  /** For all requests. */
  token = ''
  release: Release = process.env['ON_LAST_RELEASE'] === '1' ? lastRelease : 'current'

  constructor(site: Site, name: string, at: number, settings: object) {
    this.machine = site.world.addMachine(ip(at))
    this.#site = site
    this.#settings = { node_name: name, ...settings }
  }

  start(changes: object = {}): this {
    const { address, disk } = this.machine
    const settings = Object.assign(this.#settings, changes)
    disk.write(
      '/etc/agent.json',
      JSON.stringify({ data_dir: '/data', bind_addr: address, client_addr: address, ...settings }),
    )
    this.#process = this.machine.startAgent(['-config-file=/etc/agent.json'], this.release, (line) =>
      this.#site.log.push(`${address} ${line}`),
    )
    return this
  }

  async stop(signal: Signal = 'SIGKILL'): Promise<this> {
    this.#process?.signal(signal)
    await this.#process?.exited
    return this
  }

  pause(): Undo {
    return (this.#process as AgentProcess).pause()
  }

  wipe(): this {
    this.machine.disk.remove('/data')
    return this
  }

  moveTo(at: number): this {
    this.machine.powerOff()
    this.machine.address = ip(at)
    this.machine.powerOn()
    return this
  }

  copyFrom(original: Agent, path = '/data'): this {
    const inode = (original.machine.disk as SimulatedDisk).get(path, 'open')
    if (inode instanceof Folder)
      for (const name of inode.entries.keys()) this.copyFrom(original, `${path}/${name}`)
    else this.machine.disk.write(path, inode.content)
    return this
  }

  ask(method: string, path: string, body?: string | Buffer, timeoutMs = 30_000): Promise<Reply> {
    const host = this.machine.address
    return send(
      {
        host,
        port: 8500,
        localAddress: host,
        method,
        path: `/v1/${path}`,
        headers: {
          ...(this.token && { 'x-consul-token': this.token }),
          ...(method === 'DELETE' && body && { 'content-length': Buffer.byteLength(body) }),
        },
        signal: AbortSignal.timeout(timeoutMs),
      },
      body,
    )
  }

  async json<T>(path: string): Promise<T> {
    return JSON.parse(String((await this.ask('GET', path)).body)) as T
  }

  async read(): Promise<string> {
    return String((await this.ask('GET', 'kv/key?raw')).body)
  }

  write(value: string): Promise<void> {
    return this.#until(
      'the write',
      async () => [String((await this.ask('PUT', 'kv/key', value)).body)],
      'true',
    )
  }

  reads(value: string): Promise<void> {
    return this.#until('the key', async () => [await this.read()], value)
  }

  hasVoters(names: string): Promise<void> {
    type Group = { Servers: { Node: string; Voter: boolean }[] }
    const voters = async () =>
      (await this.json<Group>('operator/raft/configuration')).Servers.flatMap(({ Node, Voter }) =>
        Voter ? Node : [],
      )
    return this.#until('the voters', voters, names)
  }

  hasNodes(names: string): Promise<void> {
    const nodes = async () =>
      (await this.json<{ Node: string }[]>('health/state/passing')).map(({ Node }) => Node)
    return this.#until('the healthy nodes', nodes, names)
  }

  hasMembers(names: string): Promise<void> {
    const members = async () => (await this.json<{ Name: string }[]>('agent/members')).map(({ Name }) => Name)
    return this.#until('the members', members, names)
  }

  /** A new leader takes writes a moment before it has its cluster's ID. Until then, every pool admits it. */
  announcesCluster(): Promise<void> {
    type Self = { Member: { Tags: Record<string, string> } }
    const tags = async () => Object.keys((await this.json<Self>('agent/self')).Member.Tags)
    return this.#until('the tag', async () => (await tags()).filter((tag) => tag === 'cluster'), 'cluster')
  }

  /** The start of its cluster's ID. */
  async cluster(): Promise<string> {
    const { Tags } = (await this.json<{ Member: { Tags: Record<string, string> } }>('agent/self')).Member
    return (Tags['cluster'] ?? Tags['uses'] ?? '').slice(0, 8)
  }

  adopts(cluster: string): Promise<void> {
    const adopt = async () => [String((await this.ask('PUT', `operator/adoption/${cluster}`)).body)]
    return this.#until('the adoption', adopt, 'true')
  }

  /** By the code of each condition. */
  async messages(): Promise<Record<string, string>> {
    return (
      (await this.json<{ Stats: { conditions?: Record<string, string> } }>('agent/self')).Stats.conditions ??
      {}
    )
  }

  async conditions(): Promise<string[]> {
    return Object.keys(await this.messages())
  }

  raises(code: string): Promise<void> {
    return this.#until(
      'the condition',
      async () => (await this.conditions()).filter((each) => each === code),
      code,
    )
  }

  logs(text: string): Promise<void> {
    const isMeant = (line: string) => line.startsWith(`${this.machine.address} `) && line.includes(text)
    return until(this.#site.world, `${this.#settings.node_name} logs: ${text}`, () =>
      this.#site.log.some(isMeant),
    )
  }

  #until(what: string, list: () => Promise<string[]>, expected: string): Promise<void> {
    return until(this.#site.world, `at ${this.#settings.node_name}, ${what}: ${expected}`, async () => {
      const actual = (await list()).toSorted().join(' ')
      if (actual !== expected) throw new Error(`found: ${actual}`)
      return true
    })
  }
}

export class Site {
  readonly world: World
  readonly log: string[]

  constructor(world: World, log: string[]) {
    this.world = world
    this.log = log
  }

  single(name: string, at: number): Agent {
    return new Agent(this, name, at, { server: true, bootstrap_expect: 1 })
  }

  server(at: number, joins: readonly number[]): Agent {
    return new Agent(this, `s${at}`, at, { server: true, retry_join: joins.map(ip) })
  }

  client(name: string, at: number, joins: readonly number[]): Agent {
    return new Agent(this, name, at, { retry_join: joins.map(ip) })
  }

  async threeServers(settings: object = {}): Promise<[Agent, Agent, Agent]> {
    const servers = [1, 2, 3].map((at) =>
      this.server(at, [1, 2, 3]).start({ bootstrap_expect: 3, ...settings }),
    )
    for (const server of servers) await server.hasNodes('s1 s2 s3')
    return servers as [Agent, Agent, Agent]
  }
}

export type Procedure = (site: Site) => Promise<void>

export function testProcedures(
  procedures: Readonly<Record<string, Procedure>>,
  seeds: readonly number[],
  releases: readonly Release[],
  edit: Edits = [],
): void {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-procedures-'))
  let bundles: Bundles
  beforeAll(async () => {
    bundles = await buildBundles(folder, { releases, edit })
  })
  afterAll(() => rmSync(folder, { recursive: true }))
  test.each(Object.entries(procedures))('%s', async (_, procedure) => {
    for (const seed of seeds) {
      const log: string[] = []
      const { outcome } = await simulate({ seed, bundles }, (world) => procedure(new Site(world, log)))
      if ('error' in outcome)
        throw new Error(`seed ${seed}\n${log.slice(-30).join('\n')}`, { cause: outcome.error })
    }
  })
}
