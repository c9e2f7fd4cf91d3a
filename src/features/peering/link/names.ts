/** One host name may stand for several servers of a peer. */
import { isIP } from 'node:net'
import type { Clock } from '../../../base/clock.ts'
import type { Lookup } from '../../../net/dial/lookup.ts'
import { formatAddress, parseAddress, type Address } from '../../../base/address.ts'
import { withTimeout } from '../../../base/timeout.ts'
import { addressesMax } from '../core/token.ts'

const lookupMs = 5_000

/**
 * Yields `addresses`, and then each address of the names that have several. Dialing a name reaches the first server
 * that accepts, and with a resolver that keeps its order, that can be the same follower for ever.
 */
export async function* withResolvedNames(
  addresses: Iterable<string>,
  { lookup, clock }: { readonly lookup: Lookup; readonly clock: Clock },
): AsyncGenerator<string> {
  const given = new Set(addresses)
  yield* given
  const resolved = new Set<string>()
  for (const address of given) {
    const { host, port } = parseAddress(address, 0) as Address
    if (isIP(host)) continue
    // The attempt at the name itself has reported a failed lookup.
    const found = (await withTimeout(clock, lookupMs, lookup(host)).catch(() => undefined)) ?? []
    if (found.length < 2) continue
    for (const each of found.map((ip) => formatAddress({ host: ip, port }))) {
      if (given.has(each) || resolved.has(each) || resolved.size >= addressesMax) continue
      resolved.add(each)
      yield each
    }
  }
}
