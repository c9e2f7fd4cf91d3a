/** Distributes checks by rendezvous hashing: when a server joins or leaves, only that server's checks move. Pure. */
import { crc32 } from 'node:zlib'

/** Returns a function that maps a check to its server, or to undefined if there are no servers. */
export function shareAmong(servers: readonly string[]): (key: string) => string | undefined {
  const seeds = servers.map((server) => ({ server, seed: crc32(server) }))
  return (key) => {
    const hash = crc32(key)
    let best: { readonly server: string; readonly score: number } | undefined
    for (const { server, seed } of seeds) {
      const score = mix(hash ^ seed)
      if (!best || score > best.score) best = { server, score }
    }
    return best?.server
  }
}

/** A checksum is linear, so similar names would otherwise get uneven shares. */
function mix(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85ebca6b)
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35)
  return (second ^ (second >>> 16)) >>> 0
}
