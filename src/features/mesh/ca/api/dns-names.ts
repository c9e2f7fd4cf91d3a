/**
 * Which DNS names a leaf may have. Browsers and Consul agents trust the roots for hostnames, so `service:write` is
 * not enough: only an ingress gateway gets DNS names, and only those in its config entry. Pure.
 */
import { whyNotForClients } from '../../../../config/tls-names.ts'
import type { Entries } from '../../entries/entry.ts'

/** An entry's host may include a port, and a DNS name a trailing dot. Names in certificates have neither. */
export const hostOf = (name: string): string => name.toLowerCase().replace(/:\d+$/, '').replace(/\.$/, '')

/** Why no leaf may have this name, although an entry may list it as a host. */
export function whyNotInLeaf(name: string, domain: string): string | undefined {
  // This wildcard covers services, not the servers of a datacenter.
  return whyNotForClients(name.replace(/^\*(?=\.ingress\.)/, 'service'), domain)
}

interface Rules {
  readonly entries: Entries
  readonly domain: string
}

/** Returns the rejection reason for the first name that does not belong to the service. */
export function refusalOfNames(
  service: string,
  names: readonly string[],
  { entries, domain }: Rules,
): string | undefined {
  const gateway = entries.get('ingress-gateway', service)
  const services = gateway?.listeners.flatMap((listener) => listener.services) ?? []
  const hosts = new Set(services.flatMap(({ hosts }) => hosts.map(hostOf)))
  const whyNot = (name: string): string | undefined => {
    if (!gateway) return 'only ingress gateways have such names; write an ingress-gateway entry for it'
    // A host that `whyNotInLeaf` rejects is omitted, so that the gateway still gets a leaf for its other hosts.
    if (hosts.has(name)) return undefined
    return name.startsWith('*.ingress.')
      ? whyNotInLeaf(name, domain)
      : 'add it to Hosts in its ingress-gateway entry'
  }
  for (const name of names) {
    const why = whyNot(name)
    if (why !== undefined)
      return `${JSON.stringify(service)} may not have the DNS name ${JSON.stringify(name.slice(0, 256))}: ${why}`
  }
  return undefined
}
