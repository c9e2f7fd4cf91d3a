/**
 * The addresses of Linux interfaces that are up but have no carrier, such as docker0 while no container runs. Programs
 * can listen on them. Go lists them, and `os.networkInterfaces` does not.
 */
import { formatIp } from '../base/ip.ts'
import { loadInterfaceCalls } from './node-internals/libc.ts'
import { processLocal } from '../base/process-local.ts'

export interface IdleAddress {
  /** Name of the interface. */
  readonly on: string
  readonly ip: string
  /** Length of the network prefix. */
  readonly bits: number
}

type Calls = ReturnType<typeof loadInterfaceCalls>

/** Offsets in `struct ifaddrs` on 64-bit systems. */
const field = { next: 0, name: 8, flags: 16, address: 24, netmask: 32 }
const flag = { up: 0x1, running: 0x40 }
/** Where `sockaddr_in` and `sockaddr_in6` have their IP address, by address family. */
const layouts: Readonly<Record<number, { readonly offset: bigint; readonly bytes: number }>> = {
  2: { offset: 4n, bytes: 4 },
  10: { offset: 8n, bytes: 16 },
}
const tentativeFlag = 0x40

/** Loaded at the first use, because `node:ffi` prints a warning in applications that embed an agent. */
const library = processLocal((): { loaded?: { readonly calls: Calls | undefined } } => ({}))

function load(): Calls | undefined {
  try {
    return process.platform === 'linux' && process.arch.endsWith('64') ? loadInterfaceCalls() : undefined
  } catch {
    return undefined // This Node.js cannot call C functions. Templates then warn of what they miss.
  }
}

/** `ipv6Table` is the text of `/proc/net/if_inet6`. */
export function idleAddresses(ipv6Table: string): IdleAddress[] {
  const { calls } = (library.loaded ??= { calls: load() })
  const list = Buffer.alloc(8)
  if (calls?.functions.getifaddrs(list) !== 0) return []
  const { functions, memory } = calls
  const first = list.readBigUInt64LE()
  const found: IdleAddress[] = []
  try {
    for (let entry = first; entry !== 0n; entry = memory.getUint64(entry, field.next)) {
      const address = readIfIdle(entry, memory)
      if (address) found.push(address)
    }
  } finally {
    functions.freeifaddrs(first)
  }
  const unusable = unusableIpv6(ipv6Table)
  return found.filter(({ ip }) => !unusable.has(ip))
}

function readIfIdle(entry: bigint, memory: Calls['memory']): IdleAddress | undefined {
  const isIdle = (memory.getUint32(entry, field.flags) & (flag.up | flag.running)) === flag.up
  const address = memory.getUint64(entry, field.address)
  const netmask = memory.getUint64(entry, field.netmask)
  const layout = isIdle && address !== 0n && netmask !== 0n && layouts[memory.getUint16(address)]
  if (!layout) return undefined
  const mask = memory.toBuffer(netmask + layout.offset, layout.bytes)
  return {
    on: memory.toString(memory.getUint64(entry, field.name)) ?? '',
    ip: formatIp(memory.toBuffer(address + layout.offset, layout.bytes)) as string,
    bits: mask.reduce((bits, byte) => bits + Math.clz32(~(byte << 24)), 0),
  }
}

/**
 * Nothing can listen on a tentative address, and without a carrier it stays tentative. A link-local one needs a zone.
 * Lines have the form `ADDRESS INDEX PREFIX SCOPE FLAGS NAME`, in hexadecimal.
 */
export function unusableIpv6(table: string): Set<string | undefined> {
  const rows = table.split('\n').map((line) => line.split(' '))
  const unusable = rows.filter(
    ([, , , scope = '00', flags = '00']) => scope === '20' || Number.parseInt(flags, 16) & tentativeFlag,
  )
  return new Set(unusable.map(([address = '']) => formatIp(Buffer.from(address, 'hex'))))
}
