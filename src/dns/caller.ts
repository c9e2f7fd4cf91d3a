/** Determines the client of a query: the subnet that a resolver reports, or else the sender. */
import { SocketAddress } from 'node:net'
import { uint16, type Question } from './answer/message.ts'

const ipv4 = 1
/** Size of the subnet option's code, length, family and prefix lengths. */
const headBytes = 8

export function callerOf(packet: Buffer, { subnetAt, subnetBytes }: Question, sender: string): string {
  // Dual-stack sockets report IPv4 addresses as IPv6, and append the interface to link-local addresses.
  if (subnetBytes === 0) return sender.replace(/^::ffff:|%.*/g, '')
  const isV4 = uint16(packet, subnetAt + 4) === ipv4
  const bytes = Buffer.alloc(isV4 ? 4 : 16)
  packet.copy(bytes, 0, subnetAt + headBytes, subnetAt + subnetBytes)
  return addressText(bytes)
}

/** Formats 4 or 16 bytes. */
export function addressText(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join('.')
  const groups = Array.from({ length: 8 }, (_, at) => uint16(bytes, 2 * at).toString(16))
  return new SocketAddress({ family: 'ipv6', address: groups.join(':') }).address
}
