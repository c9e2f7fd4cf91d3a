/** Opens one call to a server of a peer. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { dial } from '../../../net/dial/connect.ts'
import { parseAddress, type Address } from '../../../base/address.ts'
import { Channel } from '../protocol/channel.ts'
import { PeerError } from '../protocol/peer-error.ts'
import { openCall } from '../transport/grpc.ts'
import type { CallTarget } from '../transport/transport.ts'

const connectMs = 5_000

/** The delay between two rounds is a quarter of the outage so far, so an election at the peer costs little extra. */
export const roundDelayMs = (outageMs: number): number => Math.min(5_000, Math.max(100, outageMs / 4))

export interface Attempt {
  readonly address: string
  readonly clock: Clock
  readonly life: Cancellation
}

/** Rejects with a `PeerError`. */
export type Connect = (target: CallTarget, attempt: Attempt) => Promise<Channel>

export async function connect(target: CallTarget, { address, clock, life }: Attempt): Promise<Channel> {
  const attempt = new Cancellation()
  const giveUp = (): void =>
    attempt.cancel(new PeerError('unreachable', `no answer within ${connectMs / 1_000} s`))
  const cancelTimer = clock.after(connectMs, giveUp)
  const forget = life.onCancel(giveUp)
  const { signal } = attempt
  try {
    const destination = { ...(parseAddress(address, 0) as Address), noDelay: true }
    const socket = await dial(destination, { signal }).catch((error: NodeJS.ErrnoException) => {
      if (error instanceof PeerError) throw error
      const kind = error.code === 'ECONNREFUSED' ? 'closed-port' : 'unreachable'
      throw new PeerError(kind, `cannot connect (${error.code ?? error.message})`)
    })
    socket.on('error', () => {})
    const call = await openCall(socket, target, signal).catch((error: unknown) => {
      socket.destroy()
      throw error
    })
    return new Channel(call)
  } finally {
    cancelTimer()
    forget()
  }
}
