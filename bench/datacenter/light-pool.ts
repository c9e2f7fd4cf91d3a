/**
 * Takes the place of the product's gossip pool in the process that simulates the clients: see `light-parts.ts`. All hosts share one list of
 * members. `simulated-pool.ts`, in the benchmark's process, sends their packets and joins.
 */
import { usesTag } from '../../src/agent/membership/tags.ts'
import type { Coordinate } from '../../src/domain/coordinate.ts'
import { Listeners } from '../../src/base/listeners.ts'
import type { Random } from '../../src/base/random.ts'
import { Coordinates } from '../../src/gossip/core/coordinates.ts'
import { origin } from '../../src/gossip/core/vivaldi.ts'
import {
  lanTiming,
  type GossipPool,
  type JoinRules,
  type MemberEvent,
  type PoolMember,
  type PoolParts,
  type PoolSettings,
  type QueryHandler,
  type ReceivedEvent,
} from '../../src/gossip/index.ts'
import { encodeCoordinate } from '../../src/gossip/wire/coordinate-message.ts'
import { report, spread, type Order } from './orders.ts'
import { thisHost } from './starting-host.ts'

export { shortJoinTag, wanTiming } from '../../src/gossip/index.ts'

const hostsPerRack = 40
/** Round trips on a quiet LAN, in seconds. */
const [inRackSeconds, betweenRacksSeconds, jitterSeconds] = [200e-6, 300e-6, 60e-6]
const originPayload = encodeCoordinate(origin)

/** What all hosts of this process know. */
class SharedGossip {
  /** The latest pool of each host, by its number. */
  readonly pools: (LightPool | undefined)[] = []
  readonly poolsByName = new Map<string, LightPool>()
  reals: readonly PoolMember[] = []
  /** Hosts stay in it as alive when they stop. Only its length matters to the others. */
  members: PoolMember[] = []
  readonly #joins = new Map<number, (isAnswered: boolean) => void>()
  #lastJoinId = 0

  add(number: number, pool: LightPool): void {
    if (!this.pools[number]) this.members.push(pool.self())
    this.pools[number] = pool
    this.poolsByName.set(pool.self().name, pool)
  }

  join(number: number, host: string, knowsPool: boolean): Promise<boolean> {
    const id = ++this.#lastJoinId
    report({ kind: 'join', id, number, host, knowsPool })
    return new Promise((resolve) => void this.#joins.set(id, resolve))
  }

  /** Resolves when this host has next heard of a real agent. */
  nextNews(number: number): Promise<void> {
    return this.pools[number]?.nextNews.promise ?? new Promise(() => {})
  }

  take(order: Exclude<Order, { kind: 'start' | 'stop' }>): void {
    const running = (): LightPool[] => this.pools.flatMap((pool) => (pool?.isJoined ? pool : []))
    switch (order.kind) {
      case 'joined':
        this.#joins.get(order.id)?.(order.isAnswered)
        return void this.#joins.delete(order.id)
      case 'query':
        return this.pools[order.number]?.takeQuery(order.name, Buffer.from(order.payload, 'base64'))
      case 'event': {
        const event = { ...order.event, payload: Buffer.from(order.payload, 'base64') }
        return spread(running(), (pool) => pool.userEvents.notify(event))
      }
      case 'real-members':
        this.members = [...order.members, ...this.members.slice(this.reals.length)]
        this.reals = order.members
        return spread(running(), (pool) => pool.learnReals())
    }
  }
}

export const gossip = new SharedGossip()

/** It has the methods of `GossipPool` that a client agent uses without its HTTP API. */
class LightPool {
  /** The fetch after a short answer does not concern the servers, so it takes no time here. */
  readonly whole: GossipPool['whole'] = { isKnown: () => true, onKnown: () => () => {}, wait: async () => {} }
  readonly userEvents = new Listeners<[ReceivedEvent]>()
  isJoined = false
  nextNews = Promise.withResolvers<void>()
  readonly #number = thisHost().number
  readonly #random: Random
  readonly #events = new Listeners<[MemberEvent]>()
  readonly #queries = new Map<string, QueryHandler>()
  readonly #coordinates: Coordinates
  readonly #probeTimer = setInterval(() => this.#probe(), lanTiming.probeIntervalMs)
  #self: PoolMember
  #knownReals: readonly PoolMember[] = []
  #isStopped = false

  constructor({ random }: PoolParts, { name, advertiseHost: host, advertisePort: port, tags }: PoolSettings) {
    this.#random = random
    this.#coordinates = new Coordinates(random)
    this.#self = { name, host, port, tags, status: 'alive', versions: [1, 5, 2, 2, 5, 4] }
    // A real agent that restarts has saved which cluster it uses.
    const uses = gossip.pools[this.#number]?.self().tags[usesTag]
    gossip.add(this.#number, this)
    this.setTags({ ...tags, ...(uses && { [usesTag]: uses }) })
  }

  self(): PoolMember {
    return this.#self
  }

  members(): readonly PoolMember[] {
    return this.isJoined ? gossip.members : [this.#self]
  }

  size(): number {
    return this.members().length
  }

  setTags(tags: PoolMember['tags']): void {
    this.#self = { ...this.#self, tags }
    report({ kind: 'tags', number: this.#number, tags })
  }

  async join(hosts: readonly string[], rules?: JoinRules): Promise<number> {
    const joinOne = async (host: string): Promise<boolean> => {
      if (!(await gossip.join(this.#number, host, this.isJoined)) || this.#isStopped) return false
      const members = gossip.reals.filter(({ status }) => status === 'alive')
      const from = { host, port: this.#self.port }
      rules?.judge?.(
        [{ from, members, isAnswer: true, isJoin: true, isNamed: true, mark: '', nowMs: 0 }],
        true,
      )
      this.isJoined = true
      this.learnReals()
      return true
    }
    const reached = (await Promise.all(hosts.map(joinOne))).filter(Boolean).length
    if (reached === 0) throw new Error(`none of ${hosts.join(', ')} has answered`)
    return reached
  }

  onEvent(listener: (event: MemberEvent) => void): () => void {
    return this.#events.add(listener)
  }

  onUserEvent(listener: (event: ReceivedEvent) => void): () => void {
    return this.userEvents.add(listener)
  }

  onQuery(name: string, answer: QueryHandler): () => void {
    this.#queries.set(name, answer)
    return () => this.#queries.delete(name)
  }

  coordinate(): Coordinate {
    return this.#coordinates.own
  }

  coordinateOf(name: string): Coordinate | undefined {
    return gossip.poolsByName.get(name)?.coordinate()
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.isJoined = false
    this.#queries.clear()
    clearInterval(this.#probeTimer)
  }

  /** The benchmark's process has answered it already. */
  takeQuery(name: string, payload: Buffer): void {
    void this.#queries.get(name)?.({ payload, from: '', answerBytesMax: 0 })
  }

  learnReals(): void {
    if (this.#isStopped || this.#knownReals === gossip.reals) return
    const before = this.#knownReals
    this.#knownReals = gossip.reals
    for (const member of gossip.reals) {
      const kind = changeOf(
        before.find(({ name }) => name === member.name),
        member,
      )
      if (kind) this.#events.notify({ kind, member })
    }
    this.nextNews.resolve()
    this.nextNews = Promise.withResolvers()
  }

  /** Moves the coordinate as the product does after the probe of a random member. */
  #probe(): void {
    if (!this.isJoined) return
    const number = this.#random.below(gossip.pools.length)
    const other = number === this.#number ? undefined : gossip.pools[number]
    const isInRack = Math.floor(number / hostsPerRack) === Math.floor(this.#number / hostsPerRack)
    const seconds = (isInRack ? inRackSeconds : betweenRacksSeconds) + jitterSeconds * this.#random.next()
    this.#coordinates.learn('', other ? other.#coordinates.ownPayload : originPayload, seconds)
    // In a large pool, a member is probed too rarely for a median of its round trips.
    this.#coordinates.forget('')
  }
}

function changeOf(before: PoolMember | undefined, now: PoolMember): MemberEvent['kind'] | undefined {
  if (before?.status !== now.status) return now.status === 'alive' ? 'join' : 'failed'
  return JSON.stringify(before.tags) === JSON.stringify(now.tags) ? undefined : 'update'
}

export const startPool = async (parts: PoolParts, settings: PoolSettings): Promise<LightPool> =>
  new LightPool(parts, settings)
