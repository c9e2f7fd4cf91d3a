import { BlockList, isIPv4 } from 'node:net'

const loopback = new BlockList()
loopback.addSubnet('127.0.0.0', 8)
loopback.addAddress('::1', 'ipv6')

/** Only reachable from the same host. */
export const isLoopback = (ip: string): boolean => loopback.check(ip, isIPv4(ip) ? 'ipv4' : 'ipv6')
