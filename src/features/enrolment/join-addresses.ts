import { formatAddress } from '../../base/address.ts'
import { isCloudSearch } from '../../config/clouds.ts'
import { resolveAddress } from '../../gossip/index.ts'

/** Where the hosts in `retry_join` would have their server ports. Entries that cannot be resolved are left out. */
export async function serverPortsOf(
  retryJoin: readonly string[],
  ports: readonly number[],
): Promise<string[]> {
  const entries = retryJoin.some(isCloudSearch)
    ? await (await import('../../cloud/discover.ts')).findAll(retryJoin, () => {})
    : retryJoin
  const found = await Promise.all(entries.map((entry) => resolveAddress(entry, 0).catch(() => [])))
  return found.flat().flatMap(({ host }) => ports.map((port) => formatAddress({ host, port })))
}
