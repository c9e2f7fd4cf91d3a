/** A pool in memory: real cores with a simulated network and clock. A seed always gives the same run. */
import type { Address } from '../../../src/base/address.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { seededRandom, type Random } from '../../../src/base/random.ts'
import type { Effects } from '../../../src/gossip/core/context.ts'
import { readCandidate } from '../../../src/gossip/core/admission.ts'
import { PoolCore } from '../../../src/gossip/core/pool-core.ts'
import { nodeStateOf } from '../../../src/gossip/core/state-encoder.ts'
import type { ReceivedEvent, MemberEvent, PoolSettings, PoolStatus } from '../../../src/gossip/ports.ts'
import { FrameReader, type PushPull } from '../../../src/gossip/wire/frame.ts'
import { peerStates, type Alive, type NodeState } from '../../../src/gossip/wire/swim-messages.ts'

export interface Host {
  readonly name: string
  readonly address: Address
  readonly core: PoolCore
  readonly events: MemberEvent[]
  readonly userEvents: ReceivedEvent[]
  /** Running, paused as with SIGSTOP (packets wait), or dead. */
  state: 'up' | 'paused' | 'dead'
  readonly inbox: { readonly from: Address; readonly bytes: Buffer }[]
  /** Nothing is due before this time unless a packet arrives. */
  wakeAtMs: number
}

export interface Conditions {
  /** Share of packets that are lost, from 0 to 1. */
  loss: number
}

const stepMs = 10

/** Sent by all members together. */
export interface Traffic {
  packets: number
  packetBytes: number
  exchanges: number
  exchangeBytes: number
}

export class Network {
  readonly hosts: Host[] = []
  readonly conditions: Conditions = { loss: 0 }
  readonly traffic: Traffic = { packets: 0, packetBytes: 0, exchanges: 0, exchangeBytes: 0 }
  nowMs = 0
  readonly #byAddress = new Map<string, Host>()
  /** Members that receive the same message share one decoded copy. */
  readonly #latest = new Map<string, { alive: Alive; candidate: ReturnType<typeof readCandidate> }>()
  readonly #cuts = new Set<string>()
  readonly #random: Random
  readonly #seed: number

  constructor(seed: number) {
    this.#seed = seed
    this.#random = seededRandom(seed)
  }

  add(
    name: string,
    settings: Partial<Pick<PoolSettings, 'tags' | 'refuse' | 'refuseUnion' | 'timing' | 'nameLost'>> = {},
  ): Host {
    const host = this.#prepare(name, settings)
    host.core.serf.start()
    return host
  }

  /** Adds `count` members that have known each other for a long time. */
  settle(count: number): Host[] {
    const hosts = Array.from({ length: count }, (_, at) => this.#prepare(`n${at + 1}`, {}))
    const nodes = hosts.flatMap(({ core }) => core.serf.swim.peers().map(nodeStateOf)).map(asAlive)
    const userState = hosts[0]?.core.serf.sharedState() ?? Buffer.alloc(0)
    for (const { name, core } of hosts) {
      const others = nodes.filter((node) => node.name !== name)
      core.merge({ join: false, nodes: others, userState }, true)
      core.serf.start()
      // Drop the gossip about their start, which would be long over.
      while (core.serf.swim.queueLength > 0) core.serf.swim.gossipNow()
      core.takeEffects()
    }
    return hosts
  }

  #prepare(
    name: string,
    settings: Partial<Pick<PoolSettings, 'tags' | 'refuse' | 'refuseUnion' | 'timing' | 'nameLost'>>,
  ): Host {
    const at = this.hosts.length + 1
    const address = { host: `10.0.${at >> 8}.${at & 0xff}`, port: 8301 }
    const core = new PoolCore({
      settings: { name, tags: {}, refuse: () => undefined, ...settings },
      address,
      random: seededRandom(this.#seed * 1_000 + at),
      log: silentLogger,
      read: (alive) => this.#read(alive),
    })
    const host: Host = {
      name,
      address,
      core,
      events: [],
      userEvents: [],
      state: 'up',
      inbox: [],
      wakeAtMs: 0,
    }
    this.hosts.push(host)
    this.#byAddress.set(address.host, host)
    core.advance(this.nowMs)
    return host
  }

  /** From now on, packets from one to the other are lost. */
  cut(from: Host, to: Host): void {
    this.#cuts.add(`${from.address.host} ${to.address.host}`)
  }

  /** Adds `count` members that all joined through the first one. */
  grow(count: number): Host[] {
    const hosts = Array.from({ length: count }, (_, at) => this.add(`n${at + 1}`))
    for (const host of hosts.slice(1)) this.join(host, hosts[0] as Host)
    return hosts
  }

  /** Returns the reason if the join was refused. */
  join(host: Host, to: Host): string | undefined {
    const refusal = this.#exchange(host, to, true)
    if (refusal === undefined) host.core.serf.announceJoin()
    return refusal
  }

  /** What a member does by itself with one that it considers failed: the exchange of a join, and nothing after it. */
  reconnect(host: Host, to: Host): void {
    this.#exchange(host, to, true)
  }

  /** Advances the time by up to `limitMs`, until `reached` returns true. Returns the elapsed time. */
  run(limitMs: number, reached: () => boolean = () => false): number {
    const startMs = this.nowMs
    while (this.nowMs - startMs < limitMs && !reached()) this.#step()
    // The test may now call the members directly, so bring their clocks up to date.
    for (const host of this.hosts) {
      if (host.state === 'up') host.core.advance(this.nowMs)
      host.wakeAtMs = 0
    }
    return this.nowMs - startMs
  }

  /** The different statuses that the running members report for this one. */
  opinions(name: string): (PoolStatus | 'unknown')[] {
    const running = this.hosts.filter((host) => host.state === 'up')
    return [...new Set(running.map((host) => statusOf(host, name)))]
  }

  #read(alive: Alive): ReturnType<typeof readCandidate> {
    const known = this.#latest.get(alive.node)
    if (known && isSame(known.alive, alive)) return known.candidate
    const candidate = readCandidate(alive)
    this.#latest.set(alive.node, { alive: { ...alive, addr: Buffer.from(alive.addr) }, candidate })
    return candidate
  }

  #step(): void {
    this.nowMs += stepMs
    for (const host of this.hosts) {
      if (host.state !== 'up' || (host.wakeAtMs > this.nowMs && host.inbox.length === 0)) continue
      host.core.advance(this.nowMs)
      for (const { from, bytes } of host.inbox.splice(0)) host.core.packet(from, bytes)
      host.core.tick()
      host.wakeAtMs = this.nowMs + (host.core.untilNextMs() ?? Infinity)
      this.#carryOut(host, host.core.takeEffects())
    }
  }

  #carryOut(from: Host, { packets, pings, exchanges, events, userEvents }: Effects): void {
    from.events.push(...events)
    from.userEvents.push(...userEvents)
    this.traffic.packets += packets.length
    for (const { to, bytes } of packets) {
      this.traffic.packetBytes += bytes.length
      const host = this.#at(to)
      const cut = this.#cuts.has(`${from.address.host} ${to.host}`)
      if (host && !cut && this.#random.next() >= this.conditions.loss)
        host.inbox.push({ from: from.address, bytes })
    }
    for (const { to, seqNo, node } of pings) {
      const host = this.#at(to)
      if (host?.state === 'up' && host.name === node) from.core.serf.swim.prober.onStreamPinged(seqNo)
    }
    for (const { to, join } of exchanges) {
      const host = this.#at(to)
      if (host) this.#exchange(from, host, join)
    }
  }

  /** TCP loses nothing, and a dead host refuses the connection. */
  #exchange(from: Host, to: Host, join: boolean): string | undefined {
    if (to.state !== 'up' || from.state !== 'up') return 'refused'
    const request = from.core.request(to.address, join)
    const theirs = readState(request)
    if (!to.core.canAnswer(theirs)) return 'it lacks the whole pool'
    const answer = to.core.shortAnswer(theirs) ?? to.core.localState(join)
    from.wakeAtMs = to.wakeAtMs = 0
    this.traffic.exchanges += 1
    this.traffic.exchangeBytes += request.length + answer.length
    to.core.merge(theirs, false)
    return from.core.merge(readState(answer), true, to.address)
  }

  #at({ host, port }: Address): Host | undefined {
    const found = this.#byAddress.get(host)
    return found?.address.port === port && found.state !== 'dead' ? found : undefined
  }
}

/** A member changes its data only with a new incarnation. */
function isSame(a: Alive, b: Alive): boolean {
  return a.incarnation === b.incarnation && a.port === b.port && a.addr.equals(b.addr)
}

function asAlive(node: NodeState): NodeState {
  return { ...node, state: peerStates.indexOf('alive'), incarnation: 1 }
}

export function readState(stream: Buffer): PushPull {
  const frame = new FrameReader().push(stream)
  if (frame?.kind !== 'pushPull') throw new Error(`a member sent ${frame?.kind} instead of its state`)
  return frame.body
}

export function statusOf(host: Host, name: string): PoolStatus | 'unknown' {
  return host.core.serf.members().find((member) => member.name === name)?.status ?? 'unknown'
}
