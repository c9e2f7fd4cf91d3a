import type { Message, ServerId } from '../../src/raft/core/types.ts'
import type { PeerTransport } from '../../src/raft/ports.ts'
import { splitByUrgency } from '../../src/raft/transport/lanes.ts'
import type { Host } from './host.ts'
import { Transfers } from './transfers.ts'
import type { World } from './world.ts'

type Handlers = Parameters<PeerTransport['start']>[0]

/** One of the two streams from a server to another. */
interface Stream {
  /** When the last batch arrives. The next one arrives after it. */
  busyUntilMs: number
}

interface Link {
  readonly from: Host
  readonly to: Host
  cutUntilMs: number
  /** Messages sent over a cut link that arrive when it is repaired. Undefined if they are lost instead. */
  held: (readonly Message[])[] | undefined
  /** Set if the link will be cut for `cutMs` after this many more batches. */
  batchesLeft: number | undefined
  cutMs: number
  readonly urgent: Stream
  readonly bulk: Stream
  /** Messages were lost, and both ends will be notified. */
  isBreaking: boolean
  /** Extra delay while the link is slow. */
  extraMs: number
  /** Until then, entries do not get through. Their stream is stuck from the first one on, with all that follows. */
  smallOnlyUntilMs: number
  stuck: (readonly Message[])[]
  /** The newest `Host.losses` with which a message arrived. */
  losses: number
}

interface Cut {
  readonly durationMs: number
  readonly afterBatches?: number
}

/** Streams between hosts. The contract promises order without gaps, but some conditions violate both. */
export class Network {
  readonly #world: World
  readonly #links = new Map<string, Link>()
  readonly #handlers = new Map<Host, Handlers>()
  readonly #transfers: Transfers

  constructor(world: World) {
    this.#world = world
    this.#transfers = new Transfers(world)
  }

  connect(hosts: readonly Host[]): void {
    for (const from of hosts) {
      for (const to of hosts) {
        if (from === to) continue
        this.#links.set(from.place + to.place, {
          from,
          to,
          cutUntilMs: 0,
          held: undefined,
          batchesLeft: undefined,
          cutMs: 0,
          urgent: { busyUntilMs: 0 },
          bulk: { busyUntilMs: 0 },
          isBreaking: false,
          extraMs: 0,
          smallOnlyUntilMs: 0,
          stuck: [],
          losses: 0,
        })
      }
    }
  }

  transportOf(host: Host): PeerTransport {
    return {
      start: (handlers) => this.#handlers.set(host, handlers),
      send: (to, _address, messages) => {
        const link = this.#linkTo(host, to)
        if (link) this.#send(link, messages)
      },
      sendSnapshot: (to, _address, snapshot) => {
        const link = this.#linkTo(host, to)
        const isDown =
          !link?.to.server || Math.max(link.cutUntilMs, link.smallOnlyUntilMs) > this.#world.heap.nowMs
        if (isDown) return Promise.reject(new Error(`${to} cannot be reached`))
        const install = this.#handlers.get(link.to)?.onSnapshot as Handlers['onSnapshot']
        return this.#transfers.begin(link, snapshot, install)
      },
      close: async () => {},
    }
  }

  /** Returns undefined if another server has replaced that one. */
  #linkTo(from: Host, id: ServerId): Link | undefined {
    const link = this.#links.get(from.place + id.charAt(0))
    return link?.to.id === id ? link : undefined
  }

  /** Delays everything between the two hosts. */
  slowDown(host: Host, peer: Host, extraMs: number): void {
    for (const name of [host.place + peer.place, peer.place + host.place]) {
      const link = this.#links.get(name)
      if (link) link.extraMs = extraMs
    }
  }

  /** Loses the large packets of a host, as a wrong MTU does. */
  loseLargePackets(host: Host, durationMs: number): void {
    const { heap } = this.#world
    for (const link of this.#links.values()) {
      if (link.from !== host) continue
      link.smallOnlyUntilMs = heap.nowMs + durationMs
      heap.after(durationMs, () => this.#unstick(link))
    }
  }

  #unstick(link: Link): void {
    if (link.smallOnlyUntilMs > this.#world.heap.nowMs) return
    for (const messages of link.stuck.splice(0)) this.#carry(link, link.bulk, messages)
  }

  /** Messages sent meanwhile are lost or delayed. Some batches may still pass before the cut. */
  cut(from: Host, to: Host, { durationMs, afterBatches = 0 }: Cut): void {
    const link = this.#links.get(from.place + to.place) as Link
    if (afterBatches === 0) this.#cut(link, durationMs)
    else Object.assign(link, { batchesLeft: afterBatches, cutMs: durationMs })
  }

  #cut(link: Link, durationMs: number): void {
    const { heap, random } = this.#world
    link.batchesLeft = undefined
    link.cutUntilMs = heap.nowMs + durationMs
    if (random.below(2) === 1) link.held ??= []
    this.#transfers.break(link.from, link.to)
    heap.after(durationMs, () => this.#mend(link))
  }

  /** Breaks all streams of this host, as when its process ends. */
  breakAll(host: Host): void {
    this.#transfers.break(host)
    for (const link of this.#links.values()) {
      if (link.from === host || link.to === host) this.#break(link)
    }
  }

  /** Drops what a cut holds back for or from a server that has lost its data since. */
  forget(host: Host): void {
    for (const link of this.#links.values()) {
      if (link.from === host || link.to === host) link.held &&= []
    }
  }

  /** Ends all cuts. */
  heal(): void {
    for (const link of this.#links.values()) {
      link.batchesLeft = undefined
      link.cutUntilMs = 0
      link.extraMs = link.smallOnlyUntilMs = 0
      this.#unstick(link)
      this.#mend(link)
    }
  }

  #send(link: Link, messages: readonly Message[]): void {
    const { heap, random, witness, scenario } = this.#world
    if (link.batchesLeft !== undefined && link.batchesLeft-- === 0) this.#cut(link, link.cutMs)
    for (const message of messages) witness.sent(link.from, message)
    if (!link.to.server || random.next() < scenario.lossRate) return this.#break(link)
    if (link.cutUntilMs > heap.nowMs) return link.held ? void link.held.push(messages) : this.#break(link)
    this.#deliver(link, messages)
    if (random.next() < scenario.duplicateRate) this.#arrive(link, messages, 200 * random.next())
  }

  #deliver(link: Link, messages: readonly Message[]): void {
    const { urgent, others } = splitByUrgency(messages)
    if (urgent.length > 0) this.#carry(link, link.urgent, urgent)
    if (others.length === 0) return
    const isLost = link.smallOnlyUntilMs > this.#world.heap.nowMs && bytesOf(others) > 0
    if (isLost || link.stuck.length > 0) link.stuck.push(others)
    else this.#carry(link, link.bulk, others)
  }

  #carry(link: Link, stream: Stream, messages: readonly Message[]): void {
    const { heap, random, scenario } = this.#world
    const delayMs = link.extraMs + scenario.delayMs * (0.5 + random.next())
    if (random.next() < scenario.reorderRate)
      return this.#arrive(link, messages, delayMs * 10 * random.next())
    const bytesPerMs = Math.min(scenario.bytesPerMs, scenario.windowBytes / (2 * delayMs))
    const readyMs = Math.max(stream.busyUntilMs, heap.nowMs + delayMs)
    stream.busyUntilMs = readyMs + bytesOf(messages) / bytesPerMs
    this.#arrive(link, messages, stream.busyUntilMs - heap.nowMs)
  }

  /** A repair relies on the transport's promise that messages of a process do not follow those of its successor. */
  #arrive(link: Link, messages: readonly Message[], delayMs: number): void {
    const { id, losses } = link.from
    const arrive = (): void => {
      if (losses < link.losses) return
      link.losses = losses
      this.#handlers.get(link.to)?.onMessages(id, messages)
    }
    link.to.later(delayMs, arrive, 'input')
  }

  #mend(link: Link): void {
    if (link.cutUntilMs > this.#world.heap.nowMs) return
    const held = link.held ?? []
    link.held = undefined
    for (const messages of held) this.#deliver(link, messages)
  }

  /** Notifies both ends after some time, if they are running. */
  #break(link: Link): void {
    // New streams have their own queues.
    link.urgent.busyUntilMs = link.bulk.busyUntilMs = 0
    link.stuck = []
    if (link.isBreaking) return
    link.isBreaking = true
    const { heap, random, scenario } = this.#world
    heap.after(random.below(2) === 1 ? 2 : scenario.multiplier * 1_000 * random.next(), () => {
      link.isBreaking = false
      this.#tellLost(link.from, link.to)
      this.#tellLost(link.to, link.from)
    })
  }

  #tellLost(host: Host, peer: Host): void {
    host.later(0, () => this.#handlers.get(host)?.onLost(peer.id), 'input')
  }
}

function bytesOf(messages: readonly Message[]): number {
  let bytes = 0
  for (const message of messages) {
    if (message.kind === 'append') for (const { data } of message.entries) bytes += data.length
  }
  return bytes
}
