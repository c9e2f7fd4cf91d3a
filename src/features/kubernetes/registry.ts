/** Requests to the registry, through the agent's own API. */
import type { Cancellation } from '../../base/cancellation.ts'
import { ReplyError } from '../../base/reply-error.ts'
import { apiRequest, type ApiHandler, type ApiReply } from '../../ports/request.ts'

export class RegistryRefusal extends ReplyError {
  /** For a transaction: the error reasons, keyed by the position of their operation. */
  readonly operations: ReadonlyMap<number, string>

  constructor(reply: ApiReply) {
    const text = reply.body.toString()
    const isTransaction = reply.status === 409 && text.startsWith('{')
    const { Errors = [] } = isTransaction
      ? (JSON.parse(text) as { Errors?: { OpIndex: number; What: string }[] })
      : {}
    super(reply, Errors[0]?.What)
    this.operations = new Map(Errors.map(({ OpIndex, What }) => [OpIndex, What]))
  }
}

/** Takes `METHOD /path?query`. Throws a `RegistryRefusal` unless the status is 200, or 404 for a read. */
export type AskRegistry = (line: string, body?: unknown) => Promise<ApiReply>

export function asking(api: ApiHandler, cancellation?: Cancellation): AskRegistry {
  return async (line, body) => {
    const [method = '', target = ''] = line.split(' ')
    const request = apiRequest(method, target, body)
    const forget = cancellation?.onCancel(() => request.cancellation.cancel())
    const reply = await api(request).finally(forget)
    if (reply.status === 200 || (reply.status === 404 && method === 'GET')) return reply
    throw new RegistryRefusal(reply)
  }
}

export const jsonIn = <T>({ body }: ApiReply): T => JSON.parse(body.toString()) as T
