/** Decides whether a registration that a server receives is about another host, and finds that host's address. */
import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import { lookupTarget } from '../../agent/local/probes/dial.ts'
import { taggedAddressesOf } from '../../agent/membership/tagged-addresses.ts'
import { normalIp } from '../../api/caller-address.ts'
import type { Clock } from '../../base/clock.ts'
import { withTimeout } from '../../base/timeout.ts'
import { compareText } from '../../base/order.ts'
import type { AgentConfig } from '../../config/config.ts'
import type { AddressGuard } from '../../ports/local-services.ts'
import { guardOf } from './guard.ts'

/** The maximum time that a registration waits for a DNS lookup. */
const lookupMsMax = 3_000

/** Loopback addresses are this server's own, unless the whole cluster runs on them. */
export function ownAddresses(config: AgentConfig): AddressGuard {
  const isLoopback = guardOf(['127.0.0.0/8', '::1/128'])
  const interfaces = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? [])
  const own = new Set(
    [
      ...Object.values(taggedAddressesOf(config)),
      ...interfaces.filter(({ internal }) => !internal).map(({ address }) => address),
    ].map(normalIp),
  )
  const hasLoopback = !isLoopback(config.advertiseHost)
  return (address) => own.has(address) || (hasLoopback && isLoopback(address))
}

/** Chooses the host's address among those that its name resolves to. Undefined if the registration stays with this server. */
export function chooseHost(
  addresses: readonly string[],
  { guard, isOwn }: { readonly guard: AddressGuard; readonly isOwn: AddressGuard },
): string | undefined {
  if (addresses.some((address) => isOwn(address))) return undefined
  // DNS servers rotate their answers, so sort them to make every server choose the same address.
  return addresses
    .toSorted((a, b) => isIP(a) - isIP(b) || compareText(a, b))
    .find((address) => guard(address))
}

/** Resolves with an empty list if the name has no address, or the name server does not respond. */
export async function resolveHost(host: string, clock: Clock): Promise<readonly string[]> {
  const literal = normalIp(host)
  if (literal !== undefined) return [literal]
  if (!/^[\w.-]{1,253}$/.test(host)) return []
  const found = await withTimeout(clock, lookupMsMax, lookupTarget(host)).catch(() => undefined)
  return found?.flatMap((address) => normalIp(address) ?? []) ?? []
}
