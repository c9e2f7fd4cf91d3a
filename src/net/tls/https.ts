/** HTTPS with the rules of `sockets.ts`. */
import { Agent, type RequestOptions } from 'node:https'
import type { Duplex } from 'node:stream'
import { clientOptions } from './sockets.ts'

export class HttpsAgent extends Agent {
  /** Receives the merged options of the request and the agent. */
  override createConnection(
    options: RequestOptions,
    connected?: (error: Error | null, socket: Duplex) => void,
  ): Duplex | null | undefined {
    return super.createConnection(clientOptions(options), connected)
  }
}
