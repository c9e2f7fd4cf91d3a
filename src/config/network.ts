/** IP addresses as numbers, in their networks. Pure. */
import { formatIp as ipText, parseIpAsWritten } from '../base/ip.ts'

export interface Network {
  readonly address: bigint
  /** Length of an address in bits: 32 for IPv4, 128 for IPv6. */
  readonly width: 32 | 128
  /** Length of the network prefix. */
  readonly bits: number
}

/** Parses `10.0.0.4`, `10.0.0.4/8` or the same in IPv6. Throws an error for other text. */
export function networkOf(text: string, bits?: number): Network {
  const [ip = '', given] = text.split('/')
  const bytes = parseIpAsWritten(ip)
  if (!bytes) throw new Error(`"${ip}" is not an IP address`)
  const address = BigInt(`0x${bytes.toString('hex')}`)
  const width = bytes.length === 4 ? 32 : 128
  return { address, width, bits: given === undefined ? (bits ?? width) : Number(given) }
}

/** The address without its prefix length, in canonical form. */
export function formatIp({ address, width }: Pick<Network, 'address' | 'width'>): string {
  return ipText(Buffer.from(address.toString(16).padStart(width / 4, '0'), 'hex')) as string
}

/** The bits for the hosts of a network. */
export const hostMask = ({ width, bits }: Pick<Network, 'width' | 'bits'>): bigint =>
  (1n << BigInt(width - bits)) - 1n

export function contains(network: Network, other: Network): boolean {
  return (
    network.width === other.width &&
    (network.address | hostMask(network)) === (other.address | hostMask(network))
  )
}
