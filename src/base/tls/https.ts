/** HTTPS with the rules of `sockets.ts`. */
import type { ClientRequest, IncomingMessage } from 'node:http'
import { Agent, request, type RequestOptions } from 'node:https'
import type { Duplex } from 'node:stream'
import { clientOptions } from './sockets.ts'

export class HttpsAgent extends Agent {
  /** Gets the options of the request and of the agent together. */
  override createConnection(
    options: RequestOptions,
    connected?: (error: Error | null, socket: Duplex) => void,
  ): Duplex | null | undefined {
    return super.createConnection(clientOptions(options), connected)
  }
}

type OnResponse = (response: IncomingMessage) => void

export function requestHttps(
  url: string | URL,
  options: RequestOptions,
  onResponse?: OnResponse,
): ClientRequest {
  return request(url, clientOptions(options), onResponse)
}

/** The options name the server. */
export function requestHttpsAt(options: RequestOptions, onResponse?: OnResponse): ClientRequest {
  return request(clientOptions(options), onResponse)
}
