import { lookup } from '../../net/dial/lookup.ts'
import { parseAddress, type Address } from '../../base/address.ts'

/** Without EDNS, Consul's DNS interface and ours answer with this many randomly chosen addresses. */
const sampleSize = 3
const rounds = { max: 30, withoutNews: 4 }

/** Returns every IP address of `host`, `host:port` or `name/host:port`. Rejects if there is none. */
export async function resolveAddress(text: string, defaultPort: number): Promise<Address[]> {
  const parsed = parseAddress(text.slice(text.lastIndexOf('/') + 1), defaultPort)
  if (!parsed) throw new Error('it is not an address of the form host or host:port')
  return (await lookupAll(parsed.host)).map((host) => ({ host, port: parsed.port }))
}

/** Repeats the lookup while it keeps returning new addresses. */
export async function lookupAll(
  name: string,
  ask: (name: string) => Promise<readonly string[]> = lookup,
): Promise<string[]> {
  const found = new Set(await ask(name))
  let left = found.size === sampleSize ? 1 : 0
  for (let round = 1; left > 0 && round < rounds.max; round++) {
    const known = found.size
    for (const address of await ask(name).catch(() => [])) found.add(address)
    left = found.size > known ? rounds.withoutNews : left - 1
  }
  return [...found]
}
