import { lookup } from '../../base/dial/lookup.ts'
import { parseAddress, type Address } from '../../base/net/address.ts'

/** Returns every IP address of `host`, `host:port` or `name/host:port`. Rejects if there is none. */
export async function resolveAddress(text: string, defaultPort: number): Promise<Address[]> {
  const parsed = parseAddress(text.slice(text.lastIndexOf('/') + 1), defaultPort)
  if (!parsed) throw new Error('it is not an address of the form host or host:port')
  const found = await lookup(parsed.host)
  return found.map((host) => ({ host, port: parsed.port }))
}
