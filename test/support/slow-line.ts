import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'

export interface Line {
  /** Where clients connect, and where they then are: the same port of another host. */
  readonly from: string
  readonly to: string
  readonly port: number
  /** What passes arrives half of this later. Asked each time, but it must not fall: nothing overtakes. */
  readonly roundTripMs: () => number
  /** The whole delay is on the way back, as behind a queue at the server. */
  readonly isOneWay?: boolean
}

/** Lets a server of this machine seem far away. Returns what closes the line, with all connections on it. */
export async function openLine({ from, to, port, roundTripMs, isOneWay }: Line): Promise<() => void> {
  const sockets = new Set<Socket>()
  const carry = (source: Socket, target: Socket, share: number): void => {
    sockets.add(source)
    // Timers of one length fire in the order in which they were set.
    const later = (run: () => void): void => void setTimeout(run, roundTripMs() * share)
    source.on('data', (chunk) => later(() => target.write(chunk)))
    source.on('end', () => later(() => target.end()))
    source.on('error', () => {})
    source.on('close', () => {
      sockets.delete(source)
      later(() => target.destroy())
    })
  }
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (near) => {
    const far = connect({ host: to, port, allowHalfOpen: true, noDelay: true })
    carry(near, far, isOneWay ? 0 : 0.5)
    carry(far, near, isOneWay ? 1 : 0.5)
  })
  server.listen(port, from)
  await once(server, 'listening')
  return () => {
    server.close()
    for (const socket of sockets) socket.destroy()
  }
}
