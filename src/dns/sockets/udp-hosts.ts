/** Determines the addresses to listen on over UDP. */
import { isIPv6 } from 'node:net'
import { networkInterfaces } from 'node:os'
import { isAnyAddress, type Address } from '../../base/address.ts'
import type { Clock } from '../../base/clock.ts'
import { serveUdp, type UdpParts } from './udp.ts'

interface Parts extends UdpParts {
  readonly clock: Clock
}

/** Minimum time between checks for new addresses of this host, since any client can trigger one. */
const pauseMs = 1_000

/**
 * A reply must come from the address that was queried. The kernel ensures that for a socket bound to a single
 * address, whereas the wildcard socket needs the slower `wildcard.ts`, which only works on Linux.
 */
export function udpHosts(host: string): string[] {
  if (!isAnyAddress(host)) return [host]
  const own = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses)
  // `::` includes both families. Link-local addresses need the name of an interface, so they are skipped.
  const reached = own.filter((each) => (isIPv6(host) || each.family === 'IPv4') && !each.scopeid)
  return [host, ...new Set(reached.map(({ address }) => address))]
}

export class UdpHosts {
  readonly #parts: Parts
  readonly #address: Address
  /** By host. Undefined if listening failed, which is not retried. */
  readonly #endings = new Map<string, (() => Promise<void>) | undefined>()
  #nextCheckAtMs = Number.POSITIVE_INFINITY
  #checking = Promise.resolve()

  constructor(parts: Parts, address: Address) {
    this.#parts = parts
    this.#address = address
  }

  /** Rejects with `agent.cannot-start` if an address is in use. */
  async open(): Promise<void> {
    await this.#openNew()
    this.#nextCheckAtMs = this.#parts.clock.nowMs() + pauseMs
  }

  async stop(): Promise<void> {
    await this.#checking
    this.#nextCheckAtMs = Number.POSITIVE_INFINITY
    for (const end of this.#endings.values()) await end?.()
  }

  async #openNew(): Promise<void> {
    const { host, port } = this.#address
    for (const each of udpHosts(host).filter((one) => !this.#endings.has(one))) {
      this.#endings.set(each, undefined)
      const parts = isAnyAddress(each) ? this.#withAddressCheck() : this.#parts
      const end = await serveUdp(parts, { host: each, port }, isAnyAddress(host))
      if (end) this.#endings.set(each, end)
      else this.#endings.delete(each)
    }
  }

  /** For the wildcard socket: a packet that arrives there may mean that the host has a new address. */
  #withAddressCheck(): Parts {
    const { responder } = this.#parts
    const answer: typeof responder.answer = (packet, isTcp, sender) => {
      if (this.#parts.clock.nowMs() >= this.#nextCheckAtMs) this.#checking = this.#checkAddresses()
      return responder.answer(packet, isTcp, sender)
    }
    const answerLater: typeof responder.answerLater = (...given) => responder.answerLater(...given)
    return { ...this.#parts, responder: { answer, answerLater } }
  }

  async #checkAddresses(): Promise<void> {
    this.#nextCheckAtMs = Number.POSITIVE_INFINITY
    try {
      await this.open()
    } catch (error) {
      this.#parts.log.warn('cannot answer DNS on a new address of this host', { error })
      this.#nextCheckAtMs = this.#parts.clock.nowMs() + pauseMs
    }
  }
}
