/** Finds agents to join through a cloud provider. Each provider's code is loaded when it is first needed. */
import { isIPv6 } from 'node:net'
import { isCloudSearch, readCloudSearch, type CloudName, type CloudSearch } from '../config/clouds.ts'
import { realEnvironment, type CloudContext } from './ask.ts'

/** Returns `HOST` or `HOST:PORT` of each agent. Throws an error with the reason if the provider rejects the request. */
export type FindAddresses = (
  options: CloudSearch['options'],
  cloud: CloudContext,
) => Promise<readonly string[]>

const providers: Readonly<Record<CloudName, () => Promise<{ readonly findAddresses: FindAddresses }>>> = {
  aws: () => import('./aws.ts'),
  azure: () => import('./azure.ts'),
  gce: () => import('./gce.ts'),
  k8s: () => import('./k8s.ts'),
}

/** Replaces each search with its results. A failed search does not affect the other addresses. */
export type FindAll = (
  retryJoin: readonly string[],
  failed: (reason: string) => void,
  cloud?: CloudContext,
) => Promise<readonly string[]>

export const findAll: FindAll = async (retryJoin, failed, cloud = realEnvironment()) => {
  const found = await Promise.all(
    retryJoin.map(async (text) => {
      if (!isCloudSearch(text)) return [text]
      const search = readCloudSearch(text)
      if ('problem' in search) return []
      const { provider, options } = search
      try {
        const { findAddresses } = await providers[provider]()
        const addresses = await findAddresses(options, cloud)
        if (addresses.length === 0) failed(`${provider} has no matching running agent`)
        return addresses.map((address) => (isIPv6(address) ? `[${address}]` : address))
      } catch (error) {
        failed(`${provider}: ${(error as Error).message}`)
        return []
      }
    }),
  )
  return [...new Set(found.flat())]
}
