/** After a short answer, gets the rest of the pool: from other members, and at last from a server. */
import { exponentialBackoff } from '../../base/backoff.ts'
import type { Logger } from '../../base/logger.ts'
import { formatAddress, type Address } from '../../base/address.ts'
import type { Stop } from '../../base/stop.ts'
import type { ShortJoinRules } from '../ports.ts'
import { formatIp } from '../../base/ip.ts'
import { peerStates, type NodeState } from '../wire/swim-messages.ts'
import type { Context } from './context.ts'
import { peersMax, sameAddress, type Peer } from './roster.ts'
import type { Swim } from './swim.ts'

/** A round asks so many members, and then a server. */
const membersPerRound = 3
/** A member that is gone would take the whole timeout of a stream. Its answer still counts if it is late. */
const nextMemberMs = 1_000
const roundPauseMs = exponentialBackoff({ min: 2_000, max: 30_000, jitter: 0.5 })
/** Gossip takes time, so no member's list equals the server's. One that has just restarted, or was cut off, lacks far more. */
const wholeShare = 0.9
const causesMax = 64

const isPresent = ({ state }: NodeState): boolean =>
  peerStates[state] === 'alive' || peerStates[state] === 'suspect'

interface FetchParts {
  readonly context: Context
  readonly swim: Pick<Swim, 'present' | 'peers' | 'pick'>
  readonly isServer: ShortJoinRules['isServer']
  readonly log: Logger
}

export interface Answer {
  readonly from: Address
  readonly join: boolean
  readonly nodes: readonly NodeState[]
  /** 0 unless the answer says that it is only a part of a pool with so many live members. */
  readonly partOf: number
}

export class PoolFetch {
  readonly #parts: FetchParts
  /** The members of the current round. */
  readonly #asked = new Set<Peer>()
  readonly #loggedCauses = new Set<string>()
  #rounds = 0
  #cancelTimer: Stop | undefined

  constructor(parts: FetchParts) {
    this.#parts = parts
  }

  get #isRunning(): boolean {
    return this.#parts.context.expectedMembers > 0
  }

  /**
   * The address of a named member may have gone to an agent of another cluster. Unlike a join, a fetch would merge the two pools
   * without any check.
   */
  refusalReason(nodes: readonly NodeState[]): string | undefined {
    if (!this.#isRunning) return undefined
    const servers = this.#liveServers()
    const isOurs = ({ addr, port }: NodeState): boolean =>
      servers.some(({ address }) => address.port === port && address.host === formatIp(addr))
    return servers.length === 0 || nodes.some(isOurs) ? undefined : 'it knows none of our servers'
  }

  /** Call for each answer that was merged. `presentBefore` counts the live members that we had without it. */
  answered({ from, join, nodes, partOf }: Answer, presentBefore: number): void {
    const { context, swim } = this.#parts
    if (!this.#isRunning) return presentBefore < wholeShare * partOf ? this.#start(partOf) : undefined
    if (partOf > 0) return join ? undefined : this.failed(from, 'it is still fetching the list itself')
    // The server's count includes members that we do not take over: suspects, and those that we refuse.
    const known = Math.max(swim.present, nodes.filter(isPresent).length)
    if (known >= wholeShare * context.expectedMembers) return this.#finish()
    this.failed(from, 'it knows too few members')
    // Either the pool has shrunk, or this server has just restarted. The next answer tells.
    if (this.#liveServers().some(({ address }) => sameAddress(address, from))) context.expectedMembers = known
  }

  /** Logs each new cause. */
  failed(from: Address, reason: string): void {
    if (!this.#isRunning || this.#loggedCauses.has(reason)) return
    if (this.#loggedCauses.size >= causesMax) this.#loggedCauses.clear()
    this.#loggedCauses.add(reason)
    this.#parts.log.warn('could not fetch the list of members yet; retrying', {
      from: formatAddress(from),
      reason,
    })
  }

  #start(members: number): void {
    this.#parts.context.expectedMembers = Math.min(members, peersMax)
    this.#askNext()
  }

  #finish(): void {
    const { context, swim, log } = this.#parts
    context.expectedMembers = 0
    this.#cancelTimer?.()
    this.#asked.clear()
    this.#loggedCauses.clear()
    this.#rounds = 0
    log.info('fetched the list of members', { alive: swim.present })
  }

  readonly #askNext = (): void => {
    const { context, swim, isServer } = this.#parts
    const { timers, random, effects } = context
    const isNew = (peer: Peer): boolean => !isServer(peer.tags) && !this.#asked.has(peer)
    const [member] = this.#asked.size < membersPerRound ? swim.pick(1, isNew) : []
    if (member) this.#asked.add(member)
    else this.#asked.clear()
    const source = member ?? this.#pickServer()
    if (source) effects.exchanges.push({ to: source.address, join: false })
    const waitMs = member ? nextMemberMs : roundPauseMs(++this.#rounds, random)
    this.#cancelTimer = timers.after(waitMs, this.#askNext)
  }

  #pickServer(): Peer | undefined {
    const servers = this.#liveServers()
    return servers.length === 0 ? undefined : servers[this.#parts.context.random.below(servers.length)]
  }

  #liveServers(): readonly Peer[] {
    const { swim, isServer } = this.#parts
    return swim.peers().filter(({ state, tags }) => state === 'alive' && isServer(tags))
  }
}
