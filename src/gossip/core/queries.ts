/** Queries to many members: sending them, answering them, and relaying answers. */
import type { Address } from '../../base/address.ts'
import { failure } from '../../base/failure.ts'
import type { PoolMember, Query, QueryListener, ReceivedQuery } from '../ports.ts'
import { formatIp, parseIp } from '../../base/ip.ts'
import {
  encodeRelay,
  queryFlag,
  type QueryMessage,
  type Relay,
  type ResponseMessage,
} from '../wire/query-messages.ts'
import { asUserMessage, encodeSerf, serfType } from '../wire/serf-messages.ts'
import type { BroadcastQueue } from './broadcast-queue.ts'
import type { Context } from './context.ts'
import { PendingQueries } from './pending-queries.ts'
import { filtersMax, filtersOf, isFor } from './query-filter.ts'
import { Recent } from './recent.ts'
import { queryTimeoutMs } from './scaling.ts'
import type { Swim } from './swim.ts'
import { encodeUserFrame } from '../wire/frame.ts'

/** serf's default limits for queries and responses, headers included. */
const queryBytesMax = 1_024
const responseBytesMax = 1_024
/** More relays would let a small query cause a flood of answers. */
const relayFactorMax = 5
/** The first memberlist protocol version in which members relay answers. */
const relayVersion = 5
const idMax = 0x7fff_ffff

/** Returns the answer, or undefined. In that case it may pass one to `respond` in a later input. */
export type Responder = (question: ReceivedQuery, respond: (answer: Buffer) => void) => Buffer | undefined

interface QueriesParts {
  readonly context: Context
  readonly queue: BroadcastQueue
  readonly swim: Swim
  readonly members: () => readonly PoolMember[]
  readonly self: () => PoolMember
}

export class Queries {
  readonly #parts: QueriesParts
  /** The IDs of recent queries. */
  readonly #recent = new Recent<number>((a, b) => a === b)
  readonly #pending: PendingQueries
  readonly #handlers = new Map<string, Responder>()

  constructor(parts: QueriesParts) {
    this.#parts = parts
    this.#pending = new PendingQueries(parts.context.timers)
  }

  get clock(): Recent<number>['clock'] {
    return this.#recent.clock
  }

  /** Ignores queries from before this time. */
  ignoreBefore(lTime: number): void {
    this.#recent.ignoreBefore(lTime)
  }

  /** Registers the handler for queries of this name. Returns a function that removes it. */
  answer(name: string, handler: Responder): () => void {
    this.#handlers.set(name, handler)
    return () => {
      if (this.#handlers.get(name) === handler) this.#handlers.delete(name)
    }
  }

  /** Sends a query. `done` is called once. Throws `gossip.query-refused` or `pattern.malformed`. */
  ask(query: Query, listener: QueryListener, done: () => void): void {
    const { context, members, self, swim } = this.#parts
    const message = this.#messageOf(query)
    const bytes = encodeSerf('query', message)
    if (bytes.length > queryBytesMax) {
      const reason = `it takes ${bytes.length} bytes, but at most ${queryBytesMax} are allowed`
      throw failure('gossip.query-refused', { reason })
    }
    if (query.directTo) {
      this.#pending.open(message, { members: query.directTo.map(({ name }) => name), listener, done })
      for (const { name, host, port } of query.directTo) {
        if (name === self().name) this.receive(message)
        else if (query.overTcp)
          context.effects.frames.push({
            to: { host, port },
            frame: encodeUserFrame(bytes),
            timeoutMs: message.timeoutNs / 1e6,
          })
        else swim.send({ host, port }, asUserMessage(bytes))
      }
      return
    }
    const asked = members().filter(({ status }) => status === 'alive')
    const expected = asked.filter((member) => isFor(message.filters, member)).map(({ name }) => name)
    this.#pending.open(message, { members: expected, listener, done })
    this.broadcast(message, bytes)
    this.receive(message)
  }

  /** Gossips an encoded query for as long as its sender may wait for answers. */
  broadcast({ timeoutNs }: QueryMessage, bytes: Buffer): void {
    const { timers } = this.#parts.context
    const untilMs = timers.nowMs + timeoutNs / 1e6
    this.#parts.queue.add({ bytes: asUserMessage(bytes), isExpired: () => timers.nowMs > untilMs })
  }

  /** Returns true if the query is new and must be passed on, whether or not it is meant for us. */
  receive(message: QueryMessage): boolean {
    // Direct queries leave the Lamport clocks alone, because most members never see them and would fall behind.
    const isBroadcast = (message.flags & queryFlag.noRebroadcast) === 0
    if (isBroadcast && !this.#recent.isNew(message.lTime, message.id)) return false
    if (isFor(message.filters, this.#parts.self())) this.#reply(message)
    return isBroadcast
  }

  receiveResponse(response: ResponseMessage): void {
    this.#pending.receive(response)
  }

  /** Relays an answer, but only to members, so that the pool cannot be used to bypass a firewall. */
  relay({ to, message }: Relay): void {
    const { members, swim } = this.#parts
    if (members().some(({ host, port }) => host === to.host && port === to.port))
      swim.send(to, asUserMessage(message))
  }

  #messageOf(query: Query): QueryMessage {
    const { context, members, self } = this.#parts
    const { name, payload, wantAck, relayFactor = 0, timeoutMs } = query
    const alive = (): number => members().filter(({ status }) => status === 'alive').length
    const filters = filtersOf(query)
    if (filters.length > filtersMax) {
      const reason = `it has ${filters.length} filters, but at most ${filtersMax} are allowed`
      throw failure('gossip.query-refused', { reason })
    }
    return {
      lTime: this.clock.time,
      id: context.random.below(idMax),
      addr: parseIp(self().host) ?? Buffer.alloc(0),
      port: self().port,
      sourceNode: self().name,
      filters,
      flags: (wantAck ? queryFlag.ack : 0) | (query.directTo ? queryFlag.noRebroadcast : 0),
      relayFactor,
      timeoutNs: Math.round(1e6 * (timeoutMs ?? queryTimeoutMs(context.timing.gossipIntervalMs, alive()))),
      name,
      payload,
    }
  }

  #reply(query: QueryMessage): void {
    const { lTime, id, name, payload, sourceNode, flags } = query
    const from = this.#parts.self().name
    const response = { lTime, id, from, flags: 0, payload: Buffer.alloc(0) }
    if (flags & queryFlag.ack) this.#send(query, { ...response, flags: queryFlag.ack })
    const headBytes = encodeSerf('response', { ...response, payload: Buffer.alloc(32) }).length - 32
    const answerBytesMax = responseBytesMax - headBytes
    const respond = (answer: Buffer): void => {
      if (answer.length <= answerBytesMax) return this.#send(query, { ...response, payload: answer })
      const sizes = { query: name, bytes: answer.length, bytesMax: answerBytesMax }
      this.#parts.context.warnings.warn('cannot send the answer to a query because it is too long', sizes)
    }
    const answer = this.#handlers.get(name)?.({ payload, from: sourceNode, answerBytesMax }, respond)
    if (answer) respond(answer)
  }

  #send(query: QueryMessage, response: ResponseMessage): void {
    const { swim, self } = this.#parts
    const host = formatIp(query.addr)
    if (host === undefined || query.port === 0) return
    const to = { host, port: query.port }
    if (host === self().host && to.port === self().port) return this.#pending.receive(response)
    const message = encodeSerf('response', response)
    swim.send(to, asUserMessage(message))
    this.#sendThroughOthers(message, { ...to, node: query.sourceNode }, query.relayFactor)
  }

  #sendThroughOthers(message: Buffer, to: Address & { readonly node: string }, relayFactor: number): void {
    if (relayFactor === 0) return
    const { swim } = this.#parts
    const relayed = asUserMessage(encodeRelay(serfType.relay, to, message))
    if (relayed.length > responseBytesMax) return
    const relays = swim.pick(
      Math.min(relayFactor, relayFactorMax),
      (peer) => peer.versions[1] >= relayVersion,
    )
    for (const { address } of relays) swim.send(address, relayed)
  }
}
