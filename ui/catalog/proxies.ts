/** Proxies and gateways in lists of services. */
import type { Searchable } from '../parts/filters.tsx'
import { say } from '../parts/language.tsx'
import type { Listed } from './listed.ts'

/** Empty for an ordinary service. */
export function kindText(kind: string = ''): string {
  if (kind === 'connect-proxy') return say('proxy')
  if (kind === 'ingress-gateway') return say('ingressGateway')
  if (kind === 'api-gateway') return say('apiGateway')
  if (kind === 'mesh-gateway') return say('meshGateway')
  return kind === 'terminating-gateway' ? say('terminatingGateway') : kind
}

/**
 * A search also finds a service through its proxies.
 * @param found from `useInstanceSearch`
 */
export const searchableServices = (found: ReadonlySet<string>): Searchable<Listed> => ({
  textOf: ({ Name, Kind, Tags, Nodes, proxies }) =>
    [Name, kindText(Kind), ...(Tags ?? []), ...(Nodes ?? []), ...proxies.map((proxy) => proxy.Name)].join(
      ' ',
    ),
  isFound: ({ Name, proxies }) => found.has(Name) || proxies.some((proxy) => found.has(proxy.Name)),
})
