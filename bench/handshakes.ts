/** Load of one request for each TLS connection. `wrk` would resume its sessions, where a server lets it. */
import { text } from 'node:stream/consumers'
import { connect, createSecureContext } from 'node:tls'
import type { Load, SliceRequest } from './load.ts'
import { median } from './median.ts'

const timeoutMs = 10_000

export async function handshakes({ url, connections, requests }: SliceRequest): Promise<Load> {
  const { hostname: host, port, pathname, search } = new URL(url)
  // One group, so that all servers do the same work. Like `wrk`, it does not verify their certificates.
  const tls = { secureContext: createSecureContext({ ecdhCurve: 'X25519' }), rejectUnauthorized: false }
  const ask = (): Promise<string> => {
    const socket = connect({ host, port: Number(port), ...tls })
    socket.setNoDelay().setTimeout(timeoutMs, () => socket.destroy(new Error('no answer')))
    socket.write(`GET ${pathname}${search} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`)
    return text(socket)
  }
  const beganMs = performance.now()
  const timesMs: number[] = []
  let failed = 0
  let sent = 0
  const repeat = async (): Promise<void> => {
    while (sent++ < requests) {
      const askedMs = performance.now()
      const answer = await ask().catch(() => '')
      if (answer.startsWith('HTTP/1.1 200')) timesMs.push(performance.now() - askedMs)
      else failed++
    }
  }
  await Promise.all(Array.from({ length: connections }, repeat))
  return {
    requests: timesMs.length,
    perSecond: (1_000 * timesMs.length) / (performance.now() - beganMs),
    medianMs: median(timesMs),
    p99Ms: timesMs.toSorted((a, b) => a - b)[Math.floor(0.99 * timesMs.length)] ?? Number.NaN,
    failed,
  }
}
