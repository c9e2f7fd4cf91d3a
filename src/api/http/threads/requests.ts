/** Runs in the main thread and handles the requests that one HTTP thread relays. */
import { Cancellation } from '../../../base/cancellation.ts'
import { defaultNamespace } from '../../../domain/namespace.ts'
import { holdRequest, memoryOf } from '../../../system/held-requests.ts'
import { keptBytesMax, RepeatableBody } from '../../../ports/repeatable-body.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { isWriteMethod, type ClassifiedHandler, type ClassifiedRequest } from '../../../ports/route.ts'
import { errorReply } from '../../replies.ts'
import type { RouteIndex } from '../../routing/route-index.ts'
import { scopeOf } from '../../routing/scope.ts'
import type { Sender } from './channel.ts'
import type { Leases } from './leases.ts'
import type { RequestMessage, StreamMessage, ToThread } from './messages.ts'
import { Streams } from './streams.ts'

interface RequestParts {
  readonly handler: ClassifiedHandler
  readonly routes: Pick<RouteIndex, 'routeOf'>
  readonly thread: Sender<ToThread>
  readonly leases: Leases | undefined
}

export class Requests {
  readonly #parts: RequestParts
  readonly #streams: Streams
  /** The open requests, until their reply has been sent or their stream has ended. */
  readonly #open = new Map<number, ClassifiedRequest>()
  #isClosed = false

  constructor(parts: RequestParts) {
    this.#parts = parts
    this.#streams = new Streams((message, bytes) => parts.thread.send(message, bytes))
  }

  answer(message: RequestMessage, body: Buffer): void {
    const request = this.#requestOf(message, body)
    this.#open.set(message.id, request)
    // Each thread limits only its own heap, and this one holds the requests of all.
    const held = holdRequest(memoryOf(message))
    if (held instanceof Error) return this.#reply(message, errorReply(held))
    void this.#parts.handler(request).then((reply) => this.#reply(message, reply, held))
  }

  cancel(id: number): void {
    this.#open.get(id)?.cancellation.cancel()
    this.hangUp(id)
  }

  hangUp(id: number): void {
    this.#open.get(id)?.hangUp?.cancel()
  }

  receive(message: StreamMessage, bytes: Buffer): void {
    // The request is forgotten with its stream, perhaps before the thread has seen its connection close.
    if (message.type === 'drop') this.cancel(message.id)
    this.#streams.receive(message, bytes)
  }

  /** The thread is gone, and its clients with it. */
  close(): void {
    this.#isClosed = true
    for (const id of this.#open.keys()) this.cancel(id)
    this.#streams.close()
  }

  #requestOf(message: RequestMessage, body: Buffer): ClassifiedRequest {
    const { id, method, namedNamespace, path, query, headers, caller, slot } = message
    const request = {
      method,
      namespace: defaultNamespace,
      namedNamespace,
      path,
      route: this.#parts.routes.routeOf(message),
      scope: scopeOf(message),
      query,
      headers,
      body,
      cancellation: new Cancellation(),
      hangUp: isWriteMethod(method) ? new Cancellation() : undefined,
      caller,
      lease: slot === undefined ? undefined : this.#parts.leases?.open(slot),
    }
    if (!message.hasStream) return request
    return { ...request, stream: new RepeatableBody(this.#streams.read(id), keptBytesMax) }
  }

  #reply({ id, slot, hasStream }: RequestMessage, reply: ApiReply, endHold?: () => void): void {
    const { thread, leases } = this.#parts
    const { status, headers, body, stream } = reply
    const finish = (): void => {
      this.#open.delete(id)
      endHold?.()
    }
    if (hasStream) this.#streams.drop(id)
    if (stream) this.#streams.offer(id, stream, finish)
    else finish()
    if (this.#isClosed) return this.#streams.close()
    const grant = slot === undefined ? undefined : leases?.grant(slot, reply)
    thread.share({ type: 'reply', id, status, headers, hasStream: stream !== undefined, grant }, body)
  }
}
