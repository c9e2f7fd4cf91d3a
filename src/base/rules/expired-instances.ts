/** What agents and cluster services agree on about an instance that was deregistered because its TTL had expired. */
import { formatIp, parseIp } from '../net/ip.ts'

/** For this long, a heartbeat restores the instance. */
export const restorableMs = 86_400_000

interface Listening {
  readonly name: string
  readonly address: string
  readonly port: number
}

/** A registration with the same endpoint replaces the instance. Undefined without a port, since many instances may have none. */
export function endpointOf({ name, address, port }: Listening, nodeAddress: string): string | undefined {
  return port === 0 ? undefined : `${port} ${address || nodeAddress} ${name}`
}

/** Every process on a host can send from these, or through a Unix socket. */
const unspecific = new Set(['', '127.0.0.1', '::1'])

/** Returns the sender of an instance's last heartbeat if that is its own address. Senders are in canonical form. */
export function ownSenderOf(address: string, lastSender = ''): string | undefined {
  const ip = parseIp(address)
  return ip && formatIp(ip) === lastSender && !unspecific.has(lastSender) ? lastSender : undefined
}

/**
 * Some clients send a heartbeat first, and register only if it fails. After a move to another address, that heartbeat would restore the dead
 * one, and keep it alive. Behind NAT or a load balancer, the sender changes without a move, so only an `ownSender` is compared.
 */
export function isSuccessor(sender: string, ownSender: string | undefined): boolean {
  if (ownSender === undefined || unspecific.has(sender)) return false
  return sender !== ownSender && sender.includes(':') === ownSender.includes(':')
}
