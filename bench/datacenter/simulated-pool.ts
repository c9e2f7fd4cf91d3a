/**
 * The gossip of thousands of members, as the few real agents experience it. The members share one view. Several of them listen on
 * all addresses, which needs a network namespace of its own.
 */
import { createSocket, type Socket as UdpSocket } from 'node:dgram'
import { connect, createServer, type Socket } from 'node:net'
import { releaseTag, shortJoinRules } from '../../src/agent/membership/tags.ts'
import { Listeners } from '../../src/base/listeners.ts'
import { stopAll, type Stop } from '../../src/base/stop.ts'
import { newPeer, ownVersions, readCandidate } from '../../src/gossip/core/admission.ts'
import { encodeAlive } from '../../src/gossip/core/announcements.ts'
import { packetBytesMax } from '../../src/gossip/core/packet-sender.ts'
import type { Peer } from '../../src/gossip/core/roster.ts'
import { pushPullIntervalMs, suspicionBounds } from '../../src/gossip/core/scaling.ts'
import { shortRequestTo } from '../../src/gossip/core/short-joins.ts'
import { StateEncoder } from '../../src/gossip/core/state-encoder.ts'
import type { Envelope } from '../../src/gossip/driver/envelope.ts'
import { lanTiming, type PoolMember, type UserEvent } from '../../src/gossip/index.ts'
import { FrameReader, type Frame, type StreamRules } from '../../src/gossip/wire/frame.ts'
import { decodePacket, encodePacket } from '../../src/gossip/wire/packet.ts'
import {
  asUserMessage,
  decodeSerf,
  encodeSerf,
  encodeSharedState,
  encodeTags,
  type EventMessage,
  type Tags,
} from '../../src/gossip/wire/serf-messages.ts'
import { encodeSwim, type Alive, type SwimMessage } from '../../src/gossip/wire/swim-messages.ts'
import type { Identity } from '../identity.ts'

const [realPort, ownPort] = [8301, 9301]
const none = Buffer.alloc(0)
/** A member receives as many packets as it sends. */
const packetEveryMs = lanTiming.gossipIntervalMs / lanTiming.gossipNodes

interface Real {
  readonly peer: Peer
  /** The gossip that has yet to reach it. Each message arrives once, which is the best case. */
  readonly inbox: Buffer[]
  answeredAtMs: number
}

export class SimulatedPool {
  readonly members: readonly Peer[]
  /** Notified when a real agent has failed, has returned, or has changed its tags. */
  readonly changes = new Listeners()
  readonly userEvents = new Listeners<[event: EventMessage]>()
  readonly syncRequests = new Listeners<[number: number, query: Pick<UserEvent, 'name' | 'payload'>]>()
  readonly close: Stop
  readonly #envelope: Envelope
  readonly #byName: ReadonlyMap<string, Peer>
  readonly #reals = new Map<string, Real>()
  readonly #encoder = new StateEncoder()
  readonly #udp = createSocket({ type: 'udp4', reuseAddr: true, recvBufferSize: 4 << 20 })
  readonly #memberSockets: UdpSocket[] = []
  #eventTime = 0

  constructor(identities: readonly Identity[], envelope: Envelope) {
    this.#envelope = envelope
    this.members = identities.map(({ name, address: host }) =>
      newPeer({ name, address: { host, port: ownPort }, tags: {}, meta: none, versions: ownVersions }, 0),
    )
    this.#byName = new Map(this.members.map((member) => [member.name, member]))
    const host = identities.length === 1 ? identities[0]?.address : '0.0.0.0'
    this.#udp.bind(ownPort, host).on('message', (packet, from) => this.#packet(packet, from.address))
    const tcp = createServer((socket) => this.#serve(socket)).listen(ownPort, host)
    const timers = [
      setInterval(() => this.#reals.forEach((real) => this.#deliver(real)), packetEveryMs),
      setInterval(() => this.#reals.forEach((real) => this.#visit(real)), lanTiming.probeIntervalMs),
    ]
    this.close = stopAll([
      () => timers.forEach((timer) => clearInterval(timer)),
      () => [tcp, this.#udp, ...this.#memberSockets].forEach((socket) => socket.close()),
    ])
  }

  realMembers(): readonly PoolMember[] {
    return Array.from(this.#reals.values(), ({ peer: { name, address, tags, state, versions } }) => ({
      name,
      ...address,
      tags,
      status: state === 'alive' ? 'alive' : 'failed',
      versions,
    }))
  }

  /** A member has started, or has changed its tags. */
  announce(number: number, tags: Tags): void {
    const member = this.members[number] as Peer
    if (member.incarnation === 0) this.#listenAs(number)
    Object.assign(member, { tags, meta: encodeTags(tags), state: 'alive' })
    member.incarnation += 1
    this.#spread(encodeAlive(member))
  }

  /** The failure is announced at once, so results leave out the time to detect it. */
  fail(number: number): void {
    this.#spread(this.#declareDead(this.members[number] as Peer))
  }

  /** Like `fail`, for a real agent. */
  failReal(host: string): void {
    this.#spread(this.#declareDead((this.#reals.get(host) as Real).peer), true)
    this.changes.notify()
  }

  /**
   * The join of a member that knows only itself. Resolves with whether it was answered. After a short answer, a real agent fetches the
   * pool from another host, which costs the servers nothing.
   */
  join(number: number, host: string): Promise<boolean> {
    const self = this.members[number] as Peer
    return this.#exchange(host, () => this.#state([self], true, self))
  }

  /** Like `join`, for a member that is running. Each real join changes the state that the next one gets. */
  joinAgain(number: number, host: string): Promise<boolean> {
    const member = this.members[number] as Peer
    member.incarnation += 1
    return this.join(number, host)
  }

  /** The join of a member that knows the whole pool. */
  rejoin(number: number, host: string): Promise<boolean> {
    const self = this.members[number] as Peer
    return this.#exchange(host, () => {
      const peers = this.#started()
      const present = peers.filter(({ state }) => state === 'alive').length
      const view = { self, present, peers: () => peers }
      const short = shortRequestTo({ host, port: realPort }, view, shortJoinRules(false))
      return this.#state(short ?? peers, true, self)
    })
  }

  /** An exchange whose answer is read. The others are not, because that would take a core. */
  pushPull(host: string): Promise<boolean> {
    return this.#exchange(host, () => this.#wholeState(false), true)
  }

  /** A direct query does not name its recipient, so each member needs a socket. */
  #listenAs(number: number): void {
    const socket = createSocket({ type: 'udp4', reuseAddr: true })
      .bind(ownPort, this.members[number]?.address.host)
      .on('message', (packet, from) => this.#packet(packet, from.address, number))
    this.#memberSockets.push(socket)
  }

  #packet(packet: Buffer, from: string, number?: number): void {
    const plain = this.#envelope.openPacket(packet)
    if (typeof plain === 'string' || (number !== undefined && this.members[number]?.state !== 'alive')) return
    for (const message of decodePacket(plain).messages) this.#receive(message, from, number)
  }

  #receive({ kind, body }: SwimMessage, from: string, number: number | undefined): void {
    if (kind === 'ping') this.#send(from, [encodeSwim('ack', { seqNo: body.seqNo, payload: none })])
    else if (kind === 'indirectPing') {
      const answer = this.#byName.get(body.node)?.state === 'alive' ? 'ack' : 'nack'
      this.#send(from, [encodeSwim(answer, { seqNo: body.seqNo, payload: none })])
    } else if (kind === 'ack') Object.assign(this.#reals.get(from) ?? {}, { answeredAtMs: performance.now() })
    else if (kind === 'alive') this.#learn(body)
    else if (kind === 'user') this.#userMessage(body, from, number)
    else if (kind === 'suspect' || kind === 'dead') this.#refute(body.node, body.incarnation)
  }

  #refute(name: string, incarnation: number): void {
    const member = this.#byName.get(name)
    if (member?.state !== 'alive' || incarnation < member.incarnation) return
    member.incarnation = incarnation + 1
    this.#spread(encodeAlive(member), true)
  }

  #userMessage(bytes: Buffer, from: string, number: number | undefined): void {
    const message = decodeSerf(bytes)
    if (message?.kind === 'userEvent' && message.body.lTime > this.#eventTime) {
      this.#eventTime = message.body.lTime
      this.#spread(asUserMessage(bytes), true)
      this.userEvents.notify(message.body)
    } else if (message?.kind === 'query' && message.body.name === 'proconsul:sync' && number !== undefined) {
      const response = { ...message.body, from: (this.members[number] as Peer).name, flags: 0 }
      this.#send(from, [asUserMessage(encodeSerf('response', response))])
      this.syncRequests.notify(number, message.body)
    }
  }

  #learn(alive: Alive): void {
    const candidate = alive.port === realPort ? readCandidate(alive) : undefined
    const known = candidate && this.#reals.get(candidate.address.host)
    if (!candidate || alive.incarnation <= (known?.peer.incarnation ?? 0)) return
    const peer: Peer = { ...newPeer(candidate, 0), incarnation: alive.incarnation, state: 'alive' }
    this.#reals.set(peer.address.host, { peer, inbox: known?.inbox ?? [], answeredAtMs: performance.now() })
    this.#spread(encodeAlive(peer), true)
    this.changes.notify()
  }

  /** Each second the pool probes a member. It also exchanges state with it, more often if it has failed. */
  #visit({ peer, answeredAtMs }: Real): void {
    const { length } = this.members
    const { host } = peer.address
    const everyMs =
      peer.state === 'dead'
        ? lanTiming.reconnectIntervalMs
        : pushPullIntervalMs(lanTiming.pushPullIntervalMs, length)
    if (Math.random() < lanTiming.probeIntervalMs / everyMs) void this.pushPull(host)
    if (peer.state === 'dead') return
    const { minMs } = suspicionBounds(lanTiming, { members: length, present: length })
    if (performance.now() > answeredAtMs + minMs) return this.failReal(host)
    this.#send(host, [
      encodeSwim('ping', { seqNo: 1, node: peer.name, sourceAddr: none, sourcePort: 0, sourceNode: '' }),
    ])
  }

  #declareDead(peer: Peer): Buffer {
    peer.state = 'dead'
    return encodeSwim('dead', { incarnation: peer.incarnation, node: peer.name, from: 'a-witness' })
  }

  #spread(message: Buffer, isUrgent = false): void {
    for (const { inbox } of this.#reals.values()) inbox.splice(isUrgent ? 0 : inbox.length, 0, message)
  }

  #deliver({ peer, inbox }: Real): void {
    let bytesLeft = packetBytesMax - this.#envelope.overheadBytes - 2
    const count = inbox.findIndex(({ length }) => (bytesLeft -= length + 2) < 0)
    if (inbox.length > 0) this.#send(peer.address.host, inbox.splice(0, count < 0 ? inbox.length : count))
  }

  #send(host: string, messages: readonly Buffer[]): void {
    this.#udp.send(this.#envelope.wrapPacket(encodePacket(messages, false)), realPort, host)
  }

  #started(): readonly Peer[] {
    const reals = [...this.#reals.values()].map(({ peer }) => peer)
    return [...this.members.filter(({ incarnation }) => incarnation > 0), ...reals]
  }

  #wholeState(join: boolean): Buffer {
    return this.#state(this.#started(), join)
  }

  #state(peers: readonly Peer[], join: boolean, sender?: Peer): Buffer {
    // Consul's agents do not ask for a short answer.
    const acceptsPart = sender?.tags[releaseTag] !== undefined
    const statusLTimes = new Map(peers.map(({ name }) => [name, 1]))
    const clocks = { lTime: 2, eventLTime: this.#eventTime + 1, queryLTime: 1 }
    return this.#encoder.encode(
      join,
      peers,
      encodeSharedState({ ...clocks, acceptsPart, statusLTimes, leftMembers: [], events: [] }),
    )
  }

  #serve(socket: Socket): void {
    socket.on('error', () => {})
    if (this.members.find(({ address }) => address.host === socket.localAddress)?.state !== 'alive')
      return void socket.resume()
    this.#read(socket, this.#envelope.requestRules, ({ kind, body }) => {
      if (kind === 'ping')
        socket.write(this.#envelope.wrapAnswer(encodeSwim('ack', { seqNo: body.seqNo, payload: none })))
      if (kind === 'pushPull') socket.write(this.#envelope.wrapAnswer(this.#wholeState(body.join)))
      socket.end()
    })
  }

  #read(socket: Socket, rules: StreamRules, found?: (frame: Frame) => void): void {
    const reader = new FrameReader(rules)
    socket.on('data', (chunk: Buffer) => {
      const frame = reader.push(chunk)
      if (frame) found?.(frame)
      if (frame?.kind !== 'pushPull') return
      for (const node of frame.body.nodes)
        if (node.port === realPort && node.state === 0) this.#learn({ ...node, node: node.name })
    })
  }

  #exchange(host: string, frame: () => Buffer, isRead = false): Promise<boolean> {
    const signal = AbortSignal.timeout(lanTiming.streamTimeoutMs)
    const socket = connect({ host, port: realPort, signal }, () =>
      socket.write(this.#envelope.wrapRequest(frame())),
    )
    if (isRead) this.#read(socket, this.#envelope.answerRules)
    socket.resume().on('error', () => {})
    // An error message is shorter than any state.
    return new Promise((resolve) =>
      socket.on('close', (hadError) => resolve(!hadError && socket.bytesRead > 256)),
    )
  }
}
