/** Finds the addresses of a host name. A lookup does not wait for those of other names. See DESIGN.md. */
import { ADDRCONFIG } from 'node:dns'
import { lookup as getaddrinfo } from 'node:dns/promises'
import { isIP, isIPv4 } from 'node:net'
import { ThreadShare } from '../files/thread-share.ts'
import { processLocal } from '../system/process-local.ts'
import { lookupDirectly } from './direct-lookup.ts'

export type Addresses = readonly [string, ...string[]]
export type Lookup = (host: string) => Promise<Addresses>

interface Sources {
  readonly system: (name: string) => Promise<readonly string[]>
  readonly direct: (name: string) => Promise<readonly string[]>
}

/** The lookup of one name, which all its callers share. */
interface InFlight {
  readonly system: Promise<readonly string[]>
  direct: Promise<readonly string[]> | undefined
  callers: number
}

const directAfterMs = 300
const namesMax = 16_384

export class Lookups {
  readonly #sources: Sources
  /** libuv has the same limit, but cannot drop a queued lookup that is no longer needed. */
  readonly #threads = new ThreadShare(1 / 2)
  readonly #inFlight = new Map<string, InFlight>()

  constructor(sources: Sources) {
    this.#sources = sources
  }

  async find(name: string): Promise<Addresses> {
    const shared = this.#inFlight.get(name) ?? this.#start(name)
    const { promise, resolve, reject } = Promise.withResolvers<readonly string[]>()
    const askDirectly = async (): Promise<void> => {
      const found = await (shared.direct ??= this.#sources.direct(name).catch(() => []))
      if (found.length > 0) resolve(found)
      // A later caller tries again.
      shared.direct = undefined
    }
    shared.callers += 1
    shared.system.then(resolve, reject)
    const timer = setTimeout(() => void askDirectly(), directAfterMs)
    try {
      return (await promise) as Addresses
    } finally {
      clearTimeout(timer)
      shared.callers -= 1
    }
  }

  #start(name: string): InFlight {
    if (this.#inFlight.size >= namesMax)
      throw new Error(`lookup ${name}: ${namesMax} other lookups are in flight`)
    const askSystem = async (): Promise<readonly string[]> => {
      try {
        return this.#inFlight.get(name)?.callers === 0 ? [] : await this.#sources.system(name)
      } finally {
        this.#inFlight.delete(name)
      }
    }
    const started: InFlight = {
      system: Promise.resolve().then(() => this.#threads.run(askSystem)),
      direct: undefined,
      callers: 0,
    }
    this.#inFlight.set(name, started)
    return started
  }
}

/**
 * Uses the same hint as `net.connect`, so that a host without IPv6 does not wait for IPv6 addresses. The hint ignores the loopback
 * interface, so on an IPv6-only host it would hide 127.0.0.1.
 */
async function system(name: string): Promise<readonly string[]> {
  const hints = process.platform === 'win32' || /^localhost\.?$/i.test(name) ? 0 : ADDRCONFIG
  const found = await getaddrinfo(name, { all: true, hints })
  return found.map(({ address }) => address)
}

const lookups = processLocal(() => new Lookups({ system, direct: lookupDirectly }))

/** Returns the addresses in order of preference. Rejects with the error of `getaddrinfo`, such as `ENOTFOUND`. */
export const lookup: Lookup = async (host) => (isIP(host) ? [host] : lookups.find(host))

/** For callers that can use only one address. */
export async function lookupOne(host: string, find: Lookup = lookup): Promise<string> {
  const found = await find(host)
  return found.find((address) => isIPv4(address)) ?? found[0]
}
