/** A web server on loopback that stands in for the receiver of a webhook. */
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'

export interface Received {
  readonly url: URL
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

export class Receiver {
  readonly requests: Received[] = []
  /** Undefined leaves the request without an answer. */
  answer: (
    request: Received,
  ) => readonly [status: number, body: string, headers?: OutgoingHttpHeaders] | undefined = () => [200, 'ok']
  readonly #server = createServer((request, response) => {
    const take = (body: string): void => {
      const received = { url: new URL(request.url ?? '', this.origin), headers: request.headers, body }
      this.requests.push(received)
      const answer = this.answer(received)
      if (answer) response.writeHead(answer[0], answer[2]).end(answer[1])
    }
    text(request).then(take, () => response.destroy())
  })

  static async start(): Promise<Receiver> {
    const receiver = new Receiver()
    await once(receiver.#server.listen(0, '127.0.0.1'), 'listening')
    return receiver
  }

  get origin(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  bodies<Body>(): Body[] {
    return this.requests.map(({ body }) => JSON.parse(body) as Body)
  }

  stop(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }
}
