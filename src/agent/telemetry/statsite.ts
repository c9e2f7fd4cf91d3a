/** Sends metrics to a statsite daemon: the statsd format over a persistent connection. */
import type { Socket } from 'node:net'
import { Cancellation } from '../../base/cancellation.ts'
import { dial } from '../../net/dial/connect.ts'
import type { Address } from '../../base/address.ts'
import type { MetricReport } from '../../ports/metrics.ts'
import { statsdLines } from './statsd.ts'

/** While this much is unread, nothing new is sent to the daemon. */
const unreadBytesMax = 1_048_576

/** Metrics are lost while the daemon is down; the next interval tries again. */
export class StatsiteSender {
  readonly #address: Address
  readonly #closing = new Cancellation()
  #socket: Promise<Socket | undefined> | undefined

  constructor(address: Address) {
    this.#address = address
  }

  send(report: MetricReport): void {
    const text = [...statsdLines(report)].map((line) => `${line}\n`).join('')
    this.#socket ??= this.#connect()
    void this.#socket.then(
      (socket) => socket && socket.writableLength <= unreadBytesMax && socket.write(text),
    )
  }

  close(): void {
    this.#closing.cancel()
    void this.#socket?.then((socket) => socket?.end())
  }

  async #connect(): Promise<Socket | undefined> {
    const forget = (): undefined => (this.#socket = undefined)
    const socket = await dial(this.#address, this.#closing).catch(forget)
    // Every error is followed by a 'close' event.
    return socket
      ?.on('error', () => {})
      .on('close', forget)
      .unref()
  }
}
