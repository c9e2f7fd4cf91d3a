/**
 * A client agent of Consul, as far as its servers can tell: it makes the calls that 1.8.7 makes, recorded from a real one with a
 * service and a check, at the same times. It takes no part in gossip.
 */
import { connect, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { clusterScale } from '../src/agent/local/sync/core/schedule.ts'
import { ValueReader } from '../src/consul-rpc/value-reader.ts'
import { encodeHead, flags, FrameReader, kinds, type Frame } from '../src/consul-rpc/yamux/frames.ts'
import { encodeValues, plain } from '../src/formats/msgpack/value.ts'
import { identityOf, servicesOf } from './identity.ts'

type Json = Readonly<Record<string, unknown>>

const options = {
  AllowStale: false,
  Datacenter: 'dc1',
  Filter: '',
  MaxAge: 0,
  MaxQueryTime: 0,
  MaxStaleDuration: 0,
  MinQueryIndex: 0,
  MustRevalidate: false,
  NodeMetaFilters: null,
  RequireConsistent: false,
  StaleIfError: 0,
  Token: '',
  UseCache: false,
}
const ofNode = { ...options, AllowStale: true, MaxStaleDuration: 2_000_000_000 }
const ofService = {
  ...options,
  Connect: false,
  Ingress: false,
  ServiceAddress: '',
  ServiceTag: '',
  ServiceTags: null,
  Source: { Datacenter: 'dc1', Ip: '127.0.0.1', Node: '', Segment: '' },
  TagFilter: false,
}
const definition = {
  AliasNode: '',
  AliasService: '',
  Body: '',
  DeregisterCriticalServiceAfter: 0,
  DockerContainerID: '',
  GRPC: '',
  GRPCUseTLS: false,
  HTTP: '',
  Header: null,
  Interval: 0,
  Method: '',
  OutputMaxSize: 0,
  ScriptArgs: null,
  Shell: '',
  TCP: '',
  TLSSkipVerify: false,
  TTL: 0,
  Timeout: 0,
}
const noProxy = {
  Config: null,
  DestinationServiceID: '',
  DestinationServiceName: '',
  Upstreams: null,
  Expose: { Checks: false, Paths: null },
  LocalServiceAddress: '',
  LocalServicePort: 0,
  MeshGateway: { Mode: '' },
}
const coordinate = {
  Adjustment: 0.010_181_824_959_662_316,
  Error: 1.5,
  Height: 0.000_01,
  Vec: [-0.021, -0.006, 0.005, -0.009, 0.02, -0.017, -0.022, 0.000_7],
}

/** How long agents try to reach a server before they report an error to a program, which then asks again. */
const retryMs = 7_000

export interface ConsulAgentSettings {
  readonly number: number
  readonly servers: readonly string[]
  /** The size of the pool, with which the intervals grow. */
  readonly members: number
  readonly services: number
  /** How many of them it waits for, like templates and proxies do. */
  readonly followed: number
}

export class ConsulAgent {
  readonly #settings: ConsulAgentSettings
  readonly #name: string
  #connection: Connection | undefined
  #attempts = 0
  #isOver = false
  /** Number of registrations, and of calls in total. */
  writes = 0
  calls = 0

  constructor(settings: ConsulAgentSettings) {
    this.#settings = settings
    this.#name = identityOf(settings.number).name
  }

  stop(): void {
    this.#isOver = true
    this.#connection?.close()
  }

  /** Compares everything with the catalog and registers what is missing. Rejects if the server cannot answer. */
  async synchronize(): Promise<void> {
    const services = await this.#call('Catalog.NodeServiceList', { ...ofNode, Node: this.#name })
    await this.#call('Health.NodeChecks', { ...ofNode, Node: this.#name })
    const { Services: found } = services['NodeServices'] as { readonly Services: readonly Json[] | null }
    const known = new Set(found?.map(({ ID }) => ID))
    if (known.size === 0) await this.#register({})
    for (const id of servicesOf(this.#settings.number, this.#settings.services)) {
      if (!known.has(id)) await this.#register(this.#service(id))
    }
  }

  /** Does everything that an agent does at rest, until it is stopped. */
  live(): void {
    const { number, followed, members } = this.#settings
    void this.#repeat(60_000 * clusterScale(members), () => this.synchronize())
    void this.#repeat(Math.max(15_000, members / 0.064), () =>
      this.#call('Coordinate.Update', { ...this.#place, Coord: coordinate, Segment: '' }),
    )
    void this.#repeat(120_000, () => this.#call('Status.Ping', {}))
    for (let one = 0; one < followed; one++) void this.#follow(`service-${(number * 7 + one) % 100}`)
  }

  /** Like Consul, adds up to the same time again, so that agents do not call together. */
  async #repeat(everyMs: number, run: () => Promise<unknown>): Promise<void> {
    for (let waitMs = everyMs * 1.5 * Math.random(); !this.#isOver; waitMs = everyMs * (1 + Math.random())) {
      await sleep(waitMs, undefined, { ref: false })
      if (!this.#isOver) await run().catch(() => {})
    }
  }

  async #follow(service: string): Promise<void> {
    for (let index = 0; !this.#isOver;) {
      const wanted = {
        ...ofService,
        ServiceName: service,
        MinQueryIndex: index,
        MaxQueryTime: 600_000_000_000,
      }
      const { Index = 0 } = await this.#call('Health.ServiceNodes', wanted).catch((): Json => ({}))
      index = Index as number
      if (index === 0) await sleep(retryMs * (1 + Math.random()), undefined, { ref: false })
    }
  }

  get #place(): object {
    return { Datacenter: 'dc1', Node: this.#name, Token: '' }
  }

  #service(id: string): object {
    const Service = {
      Address: '',
      Connect: { Native: false, SidecarService: null },
      EnableTagOverride: false,
      ID: id,
      Kind: '',
      LocallyRegisteredAsSidecar: false,
      Meta: { team: 'a' },
      Port: 8080,
      Proxy: noProxy,
      Service: id,
      TaggedAddresses: {},
      Tags: ['v1'],
      Weights: { Passing: 1, Warning: 1 },
    }
    const Output = 'HTTP GET http://127.0.0.1:8080/health: 200 OK Output: fine'
    const Check = {
      CheckID: `service:${id}`,
      Definition: definition,
      Name: 'http',
      Node: this.#name,
      Notes: '',
      Output,
      ServiceID: id,
      ServiceName: id,
      ServiceTags: ['v1'],
      Status: 'passing',
      Type: 'http',
    }
    return { Service, Check, SkipNodeUpdate: true }
  }

  async #register(records: object): Promise<void> {
    const { id, address } = identityOf(this.#settings.number)
    this.writes++
    await this.#call('Catalog.Register', {
      ...this.#place,
      ID: id,
      Address: address,
      TaggedAddresses: { lan: address, wan: address, lan_ipv4: address, wan_ipv4: address },
      NodeMeta: { 'consul-network-segment': '' },
      Service: null,
      Check: null,
      Checks: null,
      SkipNodeUpdate: false,
      ...records,
    })
  }

  async #call(method: string, args: object): Promise<Json> {
    if (this.#isOver) throw new Error('this agent is stopped')
    if (!this.#connection?.isOpen) {
      const { servers, number } = this.#settings
      this.#connection = new Connection(servers[(number + this.#attempts++) % servers.length] as string)
    }
    this.calls++
    return this.#connection.call(method, args)
  }
}

interface Waiting {
  readonly reader: ValueReader
  resolve(result: Json): void
  reject(error: Error): void
}

/** The calling side of yamux, with one call at a time on each stream. */
class Connection {
  readonly #socket: Socket
  readonly #frames = new FrameReader()
  readonly #waiting = new Map<number, Waiting>()
  readonly #free: number[] = []
  #lastStream = -1

  constructor(host: string) {
    // Servers accept agents on hosts that gossip knows, and it knows their own.
    this.#socket = connect({ port: 8300, host, localAddress: host, noDelay: true })
    this.#socket.write(Buffer.of(4))
    this.#socket.on('error', () => {})
    this.#socket.on('data', (chunk: Buffer) => this.#frames.push(chunk).forEach((frame) => this.#take(frame)))
    this.#socket.on('close', () => {
      for (const { reject } of this.#waiting.values()) reject(new Error('the connection was closed'))
      this.#waiting.clear()
    })
  }

  get isOpen(): boolean {
    return !this.#socket.destroyed
  }

  close(): void {
    this.#socket.destroy()
  }

  call(method: string, args: object): Promise<Json> {
    const stream = this.#free.pop() ?? this.#open()
    const body = encodeValues({ ServiceMethod: method, Seq: 1 }, args)
    this.#send({ kind: kinds.data, flags: 0, stream, value: body.length }, body)
    return new Promise((resolve, reject) => {
      this.#waiting.set(stream, { reader: new ValueReader(2), resolve, reject })
    })
  }

  #open(): number {
    this.#lastStream += 2
    this.#send({ kind: kinds.window, flags: flags.open, stream: this.#lastStream, value: 0 })
    return this.#lastStream
  }

  #send(head: Omit<Frame, 'body'>, body: Buffer = Buffer.alloc(0)): void {
    this.#socket.write(Buffer.concat([encodeHead(head), body]))
  }

  #take({ kind, flags: set, stream, value, body }: Frame): void {
    if (kind === kinds.ping && set === flags.open) this.#send({ kind, flags: flags.accept, stream: 0, value })
    const waiting = this.#waiting.get(stream)
    if (kind !== kinds.data || !waiting) return
    this.#send({ kind: kinds.window, flags: 0, stream, value: body.length })
    waiting.reader.add(body)
    const reply = waiting.reader.next()
    if (!reply) return
    this.#waiting.delete(stream)
    this.#free.push(stream)
    const { Error: error } = plain(reply[0]) as { readonly Error: string }
    if (error === '') waiting.resolve(plain(reply[1]) as Json)
    else waiting.reject(new Error(error))
  }
}
