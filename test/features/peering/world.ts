/** A leader without sockets, and the far end of its streams. */
import { randomUUID } from 'node:crypto'
import { duplexPair } from 'node:stream'
import { gates } from '../../../src/base/format-level.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { silentMetrics } from '../../../src/base/metrics.ts'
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
import { Channel, messageBytesMax } from '../../../src/features/peering/protocol/channel.ts'
import { decode, encode } from '../../../src/features/peering/protocol/messages.ts'
import type { CallStatus } from '../../../src/features/peering/protocol/peer-error.ts'
import { importTable } from '../../../src/features/peering/state/imports.ts'
import type { Peering, PeeringPatch } from '../../../src/features/peering/state/peerings.ts'
import type { Frame } from '../../../src/gen/peering/Frame.ts'
import { LocalRegistry } from '../../support/local-registry.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'
import { repeatOn } from '../../support/task-loop.ts'

const host = { name: 'n1', addresses: [{ on: 'eth0', ip: '10.0.0.4' }] }

export class Leader {
  readonly clock = new ManualClock()
  readonly registry = new LocalRegistry()
  readonly ports: ServerPorts
  readonly namespace: NamespaceLinks
  readonly links: Links
  readonly hub: Hub
  quotaBytes = Infinity
  #stop = (): void => {}

  constructor(...flags: string[]) {
    const { registry, clock } = this
    const { config } = loadConfig(['-server', '-data-dir=/data', ...flags], host, schema)
    registry.nowMs = () => 1_000_000 + clock.nowMs()
    registry.newId = randomUUID
    registry.apply({ type: 'raise-format-level', level: gates.peering })
    const usageOf = () => ({ state: registry.state, usedBytes: 0, limitBytes: this.quotaBytes })
    this.ports = {
      config,
      registry,
      namespaces: { ...registry.namespaces, usageOf },
      tools: { clock, log: silentLogger, metrics: silentMetrics, random: seededRandom(1) },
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
  async pass(ms = 100): Promise<void> {
    for (let left = ms; ; left -= 1_000) {
      for (let turn = 0; turn < 3; turn++) await settle()
      if (left <= 0) return
      this.clock.advance(Math.min(left, 1_000))
    }
  }

  /** `ID` or `ID:STATUS` of each stored row. */
  rows(): string[] {
    const all = this.registry.state.table(importTable).rows().all()
    return all.map(({ service, status }) => service.id + (status === 'passing' ? '' : `:${status}`))
  }

  conditions(): Record<string, string> {
    return Object.fromEntries(
      this.namespace.diagnosis.conditions().map(({ code, message }) => [code, message]),
    )
  }

  connect({ name = 'east', reads = true } = {}): FarEnd {
    const [near, far] = duplexPair()
    const end = new FarEnd(
      this,
      new Channel({ stream: far, status: () => undefined, close: () => far.end() }),
    )
    const close = (status: CallStatus): void => {
      end.status = status
      near.end()
    }
    const peering = this.peering(name)
    const link = this.links.openLink(peering) as Link
    const channel = new Channel({ stream: near, status: () => undefined, close })
    void link.run(new Session({ link, channel }, this.namespace.sessionPorts))
    if (reads) end.startReading()
    return end
  }
}

export class FarEnd {
  readonly received: Frame[] = []
  /** Set when the leader has ended the stream. */
  status: CallStatus | undefined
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

  async hangUp(): Promise<void> {
    this.channel.call.stream.end()
    await this.#leader.pass()
  }
}
