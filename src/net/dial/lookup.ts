/** Finds the addresses of a host name. A lookup does not wait for those of other names. See DESIGN.md. */
import { ADDRCONFIG } from 'node:dns'
import { lookup as getaddrinfo } from 'node:dns/promises'
import { isIP, isIPv4 } from 'node:net'
import { threadsOf } from '../../system/files/thread-share.ts'
import type { Logger } from '../../base/logger.ts'
import { processLocal } from '../../base/process-local.ts'
import { LookupQueue } from './lookup-queue.ts'
import { startResolver } from './resolver-process.ts'
import type { LookupQuestion } from './serve-lookups.ts'

export type Addresses = readonly [string, ...string[]]
export type Lookup = (host: string) => Promise<Addresses>

/**
 * Uses the same hint as `net.connect`, so that a host without IPv6 does not wait for IPv6 addresses. The hint ignores the loopback
 * interface, so on an IPv6-only host it would hide 127.0.0.1.
 */
const hintsFor = (name: string): number =>
  process.platform === 'win32' || /^localhost\.?$/i.test(name) ? 0 : ADDRCONFIG

const own = processLocal(() => ({ running: 0 }))

/** Whether a thread of this process is in `getaddrinfo`, which cannot be cancelled. */
export const isLookingUp = (): boolean => own.running > 0

async function ask({ name, hints }: LookupQuestion): Promise<readonly string[]> {
  own.running += 1
  try {
    const found = await getaddrinfo(name, { all: true, hints })
    return found.map(({ address }) => address)
  } finally {
    own.running -= 1
  }
}

const reporting = processLocal(() => ({ logs: new Set<Logger>() }))

/** Returns a function that stops the logging. */
export function logResolverFailures(log: Logger): () => void {
  const { logs } = reporting
  logs.add(log)
  return () => void logs.delete(log)
}

function onFailure(error: unknown): void {
  for (const log of reporting.logs)
    log.warn('slow name lookups may delay others; check the limits on threads and memory, such as TasksMax', {
      error,
    })
}

/** libuv would queue further lookups itself, and could not hand them to another process. */
const queue = processLocal(
  () => new LookupQueue({ ask, capacity: threadsOf(1 / 2), start: startResolver, onFailure }),
)

/** Returns the addresses in order of preference. Rejects with the error of `getaddrinfo`, such as `ENOTFOUND`. */
export const lookup: Lookup = async (host) =>
  isIP(host) ? [host] : ((await queue.find({ name: host, hints: hintsFor(host) })) as Addresses)

/** For callers that can use only one address. */
export async function lookupOne(host: string, find: Lookup = lookup): Promise<string> {
  const found = await find(host)
  return found.find((address) => isIPv4(address)) ?? found[0]
}
