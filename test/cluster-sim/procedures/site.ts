/** Agents with any settings on simulated hosts, for procedures that a plan cannot express. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { buildBundles, type Edits } from '../host/bundle.ts'
import type { SimulatedDisk } from '../host/disk/disk.ts'
import type { File } from '../host/disk/file.ts'
import { Folder } from '../host/disk/folder.ts'
import { send, until, type Reply } from '../host/sample-cluster.ts'
import { simulate } from '../host/simulate.ts'
import {
  lastRelease,
  type AgentProcess,
  type Bundles,
  type Exit,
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
  /** The log of its last process. */
  #lines: string[] = []
  /** For all requests. */
  token = (): string => ''
  /** Undefined while it runs. */
  exit: Exit | undefined
  release: Release = process.env['ON_LAST_RELEASE'] === '1' ? lastRelease : 'current'

  constructor(site: Site, name: string, at: number, settings: object) {
    this.machine = site.world.addMachine(ip(at))
    this.#site = site
    this.#settings = { node_name: name, ...settings }
  }

  get name(): string {
    return this.#settings.node_name
  }

  /** For its next start. */
  configure(changes: object): this {
    Object.assign(this.#settings, changes)
    return this
  }

  start(changes: object = {}): this {
    const { address, disk } = this.machine
    const settings = this.configure(changes).#settings
    disk.write(
      '/etc/agent.json',
      JSON.stringify({ data_dir: '/data', bind_addr: address, client_addr: address, ...settings }),
    )
    const lines: string[] = (this.#lines = [])
    const process = this.machine.startAgent(['-config-file=/etc/agent.json'], this.release, (line) => {
      lines.push(line)
      this.#site.log.push(`${address} ${line}`)
    })
    this.#process = process
    this.exit = undefined
    void process.exited.then((exit) => this.#process === process && (this.exit = exit))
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

  file(path: string): string {
    return ((this.machine.disk as SimulatedDisk).get(path, 'open') as File).content.toString()
  }

  ask(
    method: string,
    path: string,
    body?: string | Buffer,
    { timeoutMs = 30_000, token = this.token() } = {},
  ): Promise<Reply> {
    const host = this.machine.address
    return send(
      {
        host,
        port: 8500,
        localAddress: host,
        method,
        path: `/v1/${path}`,
        headers: {
          ...(token && { 'x-consul-token': token }),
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

  /** Since its last start. */
  logs(text: string): Promise<void> {
    return until(this.#site.world, `${this.name} logs: ${text}`, () =>
      this.#lines.some((line) => line.includes(text)),
    )
  }

  /** With an error that contains this text. */
  async exits(text: string): Promise<void> {
    await until(this.#site.world, `${this.name} exits: ${text}`, () => this.exit !== undefined)
    expect(this.exit).toEqual({ code: 1, crash: undefined })
    expect(this.#lines.slice(-3).join('\n')).toContain(text)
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
  test.each(Object.entries(procedures))('%s', { timeout: 600_000 * seeds.length }, async (_, procedure) => {
    for (const seed of seeds) {
      const log: string[] = []
      const { outcome } = await simulate({ seed, bundles }, (world) => procedure(new Site(world, log)))
      if ('error' in outcome)
        throw new Error(`seed ${seed}\n${log.slice(-30).join('\n')}`, { cause: outcome.error })
    }
  })
}
