/**
 * In Consul, `0.0.0.0` includes IPv6, so programs that resolve `localhost` to `::1` reach it. Here it includes only that
 * one IPv6 address, because any other could open the port past a firewall that filters only IPv4.
 */
import type { Logger } from '../base/logger.ts'
import { formatAddress, type Address } from '../base/address.ts'

const host = '::1'

export const includesIpv6Loopback = (place: Address): boolean => place.host === '0.0.0.0'

/** Call after opening `places`. A host may lack IPv6, and nobody has asked for `::1`, so a failure stops nothing. */
export async function alsoOnIpv6Loopback<Place extends Address>(
  places: readonly Place[],
  open: (place: Place) => Promise<unknown>,
  log: Pick<Logger, 'info'>,
): Promise<void> {
  const isListed = ({ port }: Address): boolean =>
    places.some((each) => each.host === host && each.port === port)
  for (const place of places.filter((each) => includesIpv6Loopback(each) && !isListed(each))) {
    const twin = { ...place, host }
    await open(twin).catch(({ message }: Error) =>
      log.info(`only IPv4 reaches ${formatAddress(place)}`, { reason: message }),
    )
  }
}
