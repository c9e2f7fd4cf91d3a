/** `lookup` of `node:dns`, which calls getaddrinfo in the thread pool, and the ways around that pool. */
import type { LookupAddress, LookupOptions } from 'node:dns'
import { isIP } from 'node:net'
import type { ResolverProcess } from '../../../../src/net/dial/resolver-process.ts'
import { current, kernel } from '../kernel/kernel.ts'
import { loopback } from './address.ts'

type Answer = (error: NodeJS.ErrnoException | null, found: string | LookupAddress[], family?: number) => void

const hostsFileMs = 0.1

export function lookup(name: string, options: LookupOptions | Answer, answer?: Answer): void {
  if (typeof options === 'function') return lookup(name, {}, options)
  const report = (address: string | undefined): void => {
    if (address === undefined) answer?.(notFound(name), [])
    else if (options.all) answer?.(null, [{ address, family: isIP(address) }])
    else answer?.(null, address, isIP(address))
  }
  if (isIP(name)) return process.nextTick(report, name)
  const { machine, threads } = current()
  const inHostsFile = readHostsFile(name)
  threads.submit({
    isLookup: true,
    start: () => (inHostsFile === undefined ? machine.lookupMs : hostsFileMs),
    report: () => report(inHostsFile ?? machine.network.addressByName.get(name)),
  })
}

export function lookupAsPromise(
  name: string,
  options: LookupOptions = {},
): Promise<LookupAddress | LookupAddress[]> {
  return new Promise((resolve, reject) =>
    lookup(name, options, (error, found, family = 4) => {
      if (error) reject(error)
      else resolve(typeof found === 'string' ? { address: found, family } : found)
    }),
  )
}

function readHostsFile(name: string): string | undefined {
  const { hostName, address } = current().machine
  return name === 'localhost' ? loopback : name === hostName ? address : undefined
}

const processStartMs = 100

/** A child process, whose threads are its own. */
export async function startResolver(): Promise<ResolverProcess> {
  await new Promise<void>((started) => kernel().schedule(current(), processStartMs, started))
  const { promise: exited, resolve: stop } = Promise.withResolvers<void>()
  const ask: ResolverProcess['ask'] = async ({ name }) => {
    const address = readHostsFile(name) ?? (await askNameServer(name))
    if (address === undefined) throw notFound(name)
    return [address]
  }
  return { ask, exited, stop }
}

function askNameServer(name: string): Promise<string | undefined> {
  const { machine } = current()
  return new Promise((resolve) => {
    kernel().schedule(current(), machine.lookupMs, () => resolve(machine.network.addressByName.get(name)))
  })
}

function notFound(hostname: string): Error {
  const error = new Error(`getaddrinfo ENOTFOUND ${hostname}`)
  return Object.assign(error, { code: 'ENOTFOUND', syscall: 'getaddrinfo', hostname })
}
