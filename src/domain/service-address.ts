import { cutLastLineAt } from '../base/text-end.ts'

/** Returns why DNS clients cannot use the address of a service, and what to write instead, or undefined. */
export function addressFault(address: string): string | undefined {
  const host = cutLastLineAt(address.replace(/^[a-z][a-z0-9+.-]*:\/\//i, ''), '/')
    .replace(/^\[(.*)\](:\d+)?$/, '$1')
    .replace(/^([^:]*):\d*$/, '$1')
  if (host === address) return undefined
  const remedy = host === '' ? 'name a host or an IP address' : `write "${host}"`
  return `Service address "${address}" is neither a host name nor an IP address; ${remedy}, and the port in its own field`
}
