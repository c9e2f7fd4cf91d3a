import { BlockList, isIP } from 'node:net'
import { formatIp, parseIp } from '../../base/ip.ts'

/**
 * Returns a function that checks whether an address is in one of these networks (`10.0.0.0/8`).
 * Without networks, every address is allowed.
 */
export function addressFilter(networks: readonly string[]): (host: string) => boolean {
  if (networks.length === 0) return () => true
  // Node's class is meant for blocking, but it only reports whether an address is on the list.
  const list = new BlockList()
  for (const network of networks) {
    const [address = '', prefix] = network.split('/')
    list.addSubnet(address, Number(prefix), familyOf(address))
  }
  return (host) => {
    // A dual-stack socket reports IPv4 addresses as IPv6.
    const plain = formatIp(parseIp(host) ?? Buffer.alloc(0))
    return plain !== undefined && list.check(plain, familyOf(plain))
  }
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 6 ? 'ipv6' : 'ipv4'
}
