/** Forwards queries for external names to other name servers. */
import { createSocket } from 'node:dgram'
import { isIPv6 } from 'node:net'
import { connectAddress } from '../../net/dial/connect.ts'
import type { Address } from '../../base/address.ts'
import type { Clock } from '../../base/clock.ts'
import { descriptors } from '../../system/files/descriptors.ts'
import { shuffle, type Random } from '../../base/random.ts'
import { rcode, uint16 } from '../answer/message.ts'
import { endOfWholeName, inLowerCase, questionAt } from '../answer/name.ts'
import type { DnsConfig } from '../../config/dns.ts'

/** Each query has its own socket, so that its port is as hard to guess as its ID. */
const questionsMax = 1_024
const responseFlag = 0x80

export class Recursor {
  readonly #parts: { readonly clock: Clock; readonly random: Random }
  readonly #settings: DnsConfig
  /**
   * Queries in progress, by everything except ID and letter case. Identical queries share one reply. This also stops a query that
   * returns to us in a loop.
   */
  readonly #pending = new Map<string, Promise<Buffer | undefined>>()

  constructor(parts: { readonly clock: Clock; readonly random: Random }, settings: DnsConfig) {
    this.#parts = parts
    this.#settings = settings
  }

  /** Resolves with the reply, or with undefined if no server can answer. */
  async ask(question: Buffer, isTcp: boolean): Promise<Buffer | undefined> {
    const nameEnd = endOfWholeName(question, questionAt)
    const name = inLowerCase(question.toString('latin1', questionAt, nameEnd))
    const key = `${isTcp}${question.toString('latin1', 2, questionAt)}${name}${question.toString('latin1', nameEnd)}`
    const shared = this.#pending.get(key)
    if (!shared && this.#pending.size >= questionsMax) return undefined
    const asking = shared ?? this.#askAll(question, isTcp)
    if (!shared) {
      this.#pending.set(key, asking)
      void asking.finally(() => this.#pending.delete(key))
    }
    const reply = await asking
    return reply && replyTo(question, reply, nameEnd)
  }

  async #askAll(question: Buffer, isTcp: boolean): Promise<Buffer | undefined> {
    const { recursors, recursorStrategy } = this.#settings
    const { random } = this.#parts
    const own = Buffer.from(question)
    for (const recursor of recursorStrategy === 'random' ? shuffle([...recursors], random) : recursors) {
      own.writeUInt16BE(random.below(0x1_0000), 0)
      const reply = await this.#exchange(own, recursor, isTcp)
      const code = reply && (reply[3] as number) & 0x0f
      if (reply && code !== rcode.serverFailure && code !== rcode.refused) return reply
    }
    return undefined
  }

  /** Resolves with undefined after a timeout or if the recursor is unreachable. */
  #exchange(question: Buffer, recursor: Address, isTcp: boolean): Promise<Buffer | undefined> {
    const { promise, resolve } = Promise.withResolvers<Buffer | undefined>()
    const take = (reply: Buffer): void => {
      if (answers(reply, question)) resolve(reply)
    }
    const lost = (): void => resolve(undefined)
    const close = isTcp
      ? overTcp(question, recursor, { take, lost })
      : overUdp(question, recursor, { take, lost })
    const cancelTimer = this.#parts.clock.after(this.#settings.recursorTimeoutMs, lost)
    return promise.finally(() => {
      cancelTimer()
      close()
    })
  }
}

interface Exchange {
  readonly take: (reply: Buffer) => void
  readonly lost: () => void
}

function overUdp(question: Buffer, { host, port }: Address, { take, lost }: Exchange): () => void {
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4')
  socket.on('message', take)
  socket.on('error', lost)
  socket.on('connect', () => socket.send(question))
  // Without a callback, because Node.js would also call it after failures.
  if (descriptors.admit(socket, 'recursor')) socket.connect(port, host)
  else lost()
  return () => socket.close()
}

function overTcp(question: Buffer, { host, port }: Address, { take, lost }: Exchange): () => void {
  const socket = connectAddress({ host, port })
  if (!descriptors.admit(socket, 'recursor')) lost()
  let received = Buffer.alloc(0)
  socket.on('data', (chunk: Buffer) => {
    received = Buffer.concat([received, chunk])
    if (received.length >= 2 && received.length >= 2 + uint16(received, 0)) {
      take(received.subarray(2, 2 + uint16(received, 0)))
    }
  })
  socket.on('error', lost)
  socket.on('close', lost)
  const length = Buffer.alloc(2)
  length.writeUInt16BE(question.length)
  socket.write(Buffer.concat([length, question]))
  return () => socket.destroy()
}

/** Whether this is a reply to exactly this query. Anyone can send packets to our port. */
function answers(reply: Buffer, question: Buffer): boolean {
  if (reply.length < questionAt || !((reply[2] as number) & responseFlag)) return false
  if (uint16(reply, 0) !== uint16(question, 0)) return false
  // Some servers omit the question when they refuse.
  if (uint16(reply, 4) === 0) return true
  // Some servers change upper and lower case.
  const end = question.indexOf(0, questionAt) + 5
  const asked = (packet: Buffer): string => inLowerCase(packet.toString('latin1', questionAt, end))
  return asked(reply) === asked(question)
}

/** Restores the ID and the letter case of the query. */
function replyTo(question: Buffer, reply: Buffer, nameEnd: number): Buffer {
  const own = Buffer.from(reply)
  question.copy(own, 0, 0, 2)
  if (uint16(reply, 4) > 0) question.copy(own, questionAt, questionAt, nameEnd)
  return own
}
