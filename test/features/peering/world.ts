/** A leader without sockets, and the far end of its streams. */
import { randomUUID } from 'node:crypto'
import { duplexPair } from 'node:stream'
import { silentLogger, type Fields, type Logger } from '../../../src/base/logger.ts'
import { silentMetrics, type LabelledValue } from '../../../src/domain/metrics.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { stopAll } from '../../../src/base/stop.ts'
import { loadConfig } from '../../../src/config/load.ts'
import type { ServerPorts } from '../../../src/features/feature.ts'
import { schema } from '../../../src/features/features.ts'
import type { Hub } from '../../../src/features/peering/link/hub.ts'
import type { Link } from '../../../src/features/peering/link/link.ts'
import type { Links } from '../../../src/features/peering/link/links.ts'
import { Session } from '../../../src/features/peering/link/session.ts'
import { sweepTask } from '../../../src/features/peering/link/sweep.ts'
import { openHub, openLinks, type NamespaceLinks } from '../../../src/features/peering/link/wiring.ts'
import { Channel, messageBytesMax, type Call } from '../../../src/features/peering/protocol/channel.ts'
import { decode, encode } from '../../../src/features/peering/protocol/messages.ts'
import type { CallStatus } from '../../../src/features/peering/protocol/peer-error.ts'
import { importTable } from '../../../src/features/peering/state/imports.ts'
import type { Peering, PeeringPatch } from '../../../src/features/peering/state/peerings.ts'
import type { Frame } from '../../../src/gen/peering/Frame.ts'
import type { GossipPool } from '../../../src/gossip/index.ts'
import { LocalRegistry } from '../../support/local-registry.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'
import { repeatOn } from '../../support/task-loop.ts'

const host = { name: 'n1', addresses: [{ on: 'eth0', ip: '10.0.0.4' }] }

type LogLine = readonly [level: string, sentence: string, fields: Fields]

const loggerFor = (lines: LogLine[], common: Fields = {}): Logger => ({
  ...silentLogger,
  info: (sentence, fields) => lines.push(['info', sentence, { ...common, ...fields }]),
  warn: (sentence, fields) => lines.push(['warn', sentence, { ...common, ...fields }]),
  child: (fields) => loggerFor(lines, { ...common, ...fields }),
})

/** Turns the acceptor of `Leader.accept` into a dialer. */
export const asDialer = {
  privateKey: '',
  activeHash: '',
  streamSecret: 'the-secret',
  peerId: 'far-id',
} as const

/** A leader with this flag does not dial, so the test provides its streams. */
export const withoutDialing = '-hcl=peering { enabled = false }'

/** The gossip pool of a server that knows no other. */
export const lonePool = {
  self: () => ({ status: 'left', tags: {} }),
  member: () => undefined,
} as unknown as GossipPool

export class Leader {
  readonly clock = new ManualClock()
  readonly registry = new LocalRegistry()
  readonly ports: ServerPorts
  readonly namespace: NamespaceLinks
  readonly links: Links
  readonly hub: Hub
  readonly logged: LogLine[] = []
  readonly gauges = new Map<string, () => readonly LabelledValue[]>()
  quotaBytes = Infinity
  /** What all records take of it. */
  usedBytes = 0
  #stop = (): void => {}

  constructor(...flags: string[]) {
    const { registry, clock } = this
    const { config } = loadConfig(['-server', '-data-dir=/data', ...flags], host, schema)
    registry.nowMs = () => 1_000_000 + clock.nowMs()
    registry.newId = randomUUID
    // As the leader of a primary datacenter does with its first peering.
    registry.apply({ type: 'set-metadata', key: 'entries-origin 1', value: 'own' })
    const usageOf = () => ({ state: registry.state, usedBytes: this.usedBytes, limitBytes: this.quotaBytes })
    const metrics = { ...silentMetrics, labelledGauge: this.gauges.set.bind(this.gauges) }
    this.ports = {
      config,
      registry,
      namespaces: { ...registry.namespaces, usageOf },
      tools: { clock, log: loggerFor(this.logged), metrics, random: seededRandom(1) },
      conditions: { add() {} },
    } as unknown as ServerPorts
    this.hub = openHub(this.ports)
    this.namespace = openLinks(this.ports, this.hub)
    this.links = this.namespace.links
  }

  /** Also after an election. */
  lead(): this {
    const repeat = repeatOn(this.registry.state, this.clock)
    this.#stop()
    this.#stop = stopAll([repeat(sweepTask(this.registry)), this.links.lead(repeat)])
    return this
  }

  /** For a leader that really dials. Even with a bug, it then reaches only the addresses of its test. */
  withoutOwnAddress(): this {
    const view = this.registry.raft()
    this.registry.raft = () => ({ ...view, servers: [] })
    return this
  }

  stop(): void {
    this.#stop()
  }

  /** An acceptor whose peer has exchanged its token. */
  accept(name = 'east', patch: PeeringPatch = {}): this {
    const secrets = { privateKey: 'key', activeHash: 'hash' }
    this.registry.apply({
      type: 'change-peering',
      verb: 'create',
      name,
      id: randomUUID(),
      patch: { ...secrets, ...patch },
    })
    return this
  }

  peering(name = 'east'): Peering {
    return this.namespace.peerings.get(name) as Peering
  }

  update(patch: PeeringPatch, name = 'east'): void {
    this.registry.apply({ type: 'change-peering', verb: 'update', name, id: this.peering(name).id, patch })
  }

  /** Lets time pass, and everything that is due run. */
  async pass(ms = 100, stepMs = 1_000): Promise<void> {
    for (let left = ms; ; left -= stepMs) {
      for (let turn = 0; turn < 3; turn++) await settle()
      if (left <= 0) return
      this.clock.advance(Math.min(left, stepMs))
    }
  }

  /** `ID` or `ID:STATUS` of each stored row. */
  rows(): string[] {
    const all = this.registry.state.table(importTable).rows().all()
    return all.map(({ service, status }) => service.id + (status === 'passing' ? '' : `:${status}`))
  }

  /** The lines about streams and callers since the last call. */
  story(): LogLine[] {
    return this.logged.splice(0).filter(([, sentence]) => !sentence.startsWith('the state of'))
  }

  conditions(): Record<string, string> {
    return Object.fromEntries(
      this.namespace.diagnosis.conditions().map(({ code, message }) => [code, message]),
    )
  }

  link(name = 'east'): Link {
    return this.links.openLink(this.peering(name)) as Link
  }

  delete(name = 'east'): void {
    this.registry.apply({ type: 'change-peering', verb: 'delete', name, id: this.peering(name).id })
  }

  /** Later writes wait until the returned function is called. */
  holdWrites(): () => void {
    const write = this.registry.write.bind(this.registry)
    const gate = Promise.withResolvers<void>()
    this.registry.write = (command) => gate.promise.then(() => write(command))
    return gate.resolve
  }

  /** The same for read barriers. */
  holdBarriers(): () => void {
    const gate = Promise.withResolvers<void>()
    this.registry.barrier = gate.promise
    return gate.resolve
  }

  /** Our end of a call, and the peer's. */
  newCall(): { readonly call: Call; readonly far: FarEnd } {
    const [near, other] = duplexPair()
    const far = new FarEnd(
      this,
      new Channel({ stream: other, status: () => undefined, close: () => other.end() }),
    )
    const close = (status: CallStatus): void => {
      far.status = status
      near.end()
    }
    return { call: { stream: near, status: () => far.sentStatus, ping: () => far.answerPing(), close }, far }
  }

  connect({ name = 'east', reads = true } = {}): FarEnd {
    const { call, far } = this.newCall()
    const link = this.link(name)
    void link.run(
      new Session({ link, channel: new Channel(call), address: '10.9.0.1' }, this.namespace.sessionPorts),
    )
    if (reads) far.startReading()
    return far
  }
}

export class FarEnd {
  readonly received: Frame[] = []
  /** Set when the leader has ended the stream. */
  status: CallStatus | undefined
  /** What `hangUp` has told the leader. */
  sentStatus: CallStatus | undefined
  /** By default, as a connection that has closed. */
  answerPing = (): Promise<boolean> => Promise.resolve(false)
  readonly channel: Channel
  readonly #leader: Leader

  constructor(leader: Leader, channel: Channel) {
    this.#leader = leader
    this.channel = channel
  }

  startReading(): void {
    const read = async (): Promise<void> => {
      for (;;) this.received.push(decode('Frame', await this.channel.receive(messageBytesMax)))
    }
    read().catch(() => {})
  }

  async send(...frames: readonly (Frame | Buffer)[]): Promise<void> {
    for (const frame of frames) this.channel.send(Buffer.isBuffer(frame) ? frame : encode('Frame', frame))
    await this.#leader.pass()
  }

  /** Sends a heartbeat every ten seconds meanwhile. */
  async stayFor(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 10_000) {
      await this.send({ heartbeat: {} })
      await this.#leader.pass(Math.min(left, 10_000))
    }
  }

  async hangUp(status?: CallStatus): Promise<void> {
    this.sentStatus = status
    this.channel.call.stream.end()
    await this.#leader.pass()
  }
}
